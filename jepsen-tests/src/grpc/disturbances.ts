import type { Anomaly, FinalLog } from '@ledgermq/checker';
import { holdsWithin } from '@ledgermq/harness';
import { masterOf, waitForCatchUp, waitForMasters } from '@ledgermq/harness/cluster';
import { randomInt } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import { summaryOf } from '../history/traffic.ts';
import { finalLogs } from '../interop/stored-payloads.ts';
import type { Application, Arrival } from './application.ts';
import type { Arrangement } from './arrangement.ts';
import { SdkTraffic } from './sdk-traffic.ts';
import type { Sdk } from './sdks.ts';

/** What one SDK has seen during a disturbance. Each list is empty in a good run. */
export interface LoadResult {
  readonly sdk: Sdk;
  readonly sent: number;
  readonly longestCallMs: number;
  readonly problems: Readonly<Record<string, readonly string[]>>;
  readonly anomalies: readonly Anomaly[];
}

export interface Disturbance {
  /** What has happened, for the report. */
  readonly title: string;
  /** Whether consumed messages are still stored afterwards. */
  readonly keepsMessages: boolean;
  run(arrangement: Arrangement, loads: Loads): Promise<void>;
}

/** What a disturbance can ask of the programs that work meanwhile. */
export interface Loads {
  /** Lets them work slowly until this promise is settled. */
  restDuring(wait: Promise<void>): Promise<void>;
  /** Prints what they have seen so far. Missing messages are known only at the end. */
  reportSoFar(what: string): void;
}

/** Longer than any failover, so that a message that comes twice was handed out wrongly. */
const INVISIBLE_SECONDS = 30;
const SENDS_PER_ROUND = 4;
const PAUSE_MS = 20;
const PAUSES_PER_REST = 50;
const PUSH_MS_MAX = 30_000;
const EXAMPLES_MAX = 3;

/** One program that sends, receives and acknowledges in turn, and has a push consumer in another group. */
class Load {
  readonly #application: Application;
  readonly #topic: string;
  readonly #traffic: SdkTraffic;
  readonly #failures: string[] = [];
  readonly #stalls: string[] = [];
  #received = 0;
  #longestCallMs = 0;
  readonly sdk: Sdk;
  isResting = false;

  constructor(sdk: Sdk, application: Application, topic: string) {
    this.sdk = sdk;
    this.#application = application;
    this.#topic = topic;
    this.#traffic = new SdkTraffic(topic);
  }

  async start(): Promise<void> {
    const [application, topic] = [this.#application, this.#topic];
    await application.run('producer', topic);
    await application.run('simple', `${topic}-simple`, topic, 'TAG', '*');
    if (application.has('push')) await application.run('push', `${topic}-push`, topic, 'TAG', '*');
  }

  async run(stop: AbortSignal): Promise<void> {
    for (let number = 0; !stop.aborted; await this.#pause()) {
      for (let i = 0; i < SENDS_PER_ROUND; i += 1) {
        const body = `m${(number += 1)}`;
        const messageGroup = i === 0 ? `key-${number % 7}` : '';
        const send = this.#application.run('send', this.#topic, body, 'tag', messageGroup, '');
        this.#traffic.sent(body, messageGroup, (await this.#call(send)) !== null);
      }
      await this.#drain();
    }
    await this.#drain();
    // What has come back wrongly would be there by now.
    await this.#application.receive(INVISIBLE_SECONDS);
    if (!this.#application.has('push')) return;
    const isPushed = (): boolean =>
      this.#application.of('pushed', this.#topic).length >= this.#traffic.acknowledged;
    // What is missing is reported.
    await holdsWithin(PUSH_MS_MAX, isPushed);
  }

  /** Messages are still on their way, so only repeated deliveries count. */
  resultSoFar(): LoadResult {
    const result = this.#judge([], false);
    return { ...result, anomalies: result.anomalies.filter(({ type }) => type === 'redelivered') };
  }

  async result({ cluster }: Arrangement, { keepsMessages }: Disturbance): Promise<LoadResult> {
    return this.#judge(await finalLogs(cluster, this.#topic), keepsMessages);
  }

  #judge(stored: readonly FinalLog[], keepsMessages: boolean): LoadResult {
    const consumed = {
      simple: this.#bodies('received'),
      ...(this.#application.has('push') && { push: this.#bodies('pushed') }),
    };
    return {
      sdk: this.sdk,
      sent: this.#traffic.acknowledged,
      longestCallMs: this.#longestCallMs,
      problems: { 'failed calls': this.#failures, 'empty receives while a message was due': this.#stalls },
      anomalies: this.#traffic.anomalies({ consumed, stored, keepsMessages, isOrdered: false }),
    };
  }

  #bodies(by: Arrival['by']): string[] {
    return this.#application.of(by, this.#topic).map(({ body }) => body);
  }

  async #pause(): Promise<void> {
    await delay(PAUSE_MS);
    for (let pauses = 1; this.isResting && pauses < PAUSES_PER_REST; pauses += 1) await delay(PAUSE_MS);
  }

  async #drain(): Promise<void> {
    while (this.#received < this.#traffic.acknowledged) {
      const arrivals = (await this.#call(this.#application.receive(INVISIBLE_SECONDS))) ?? [];
      if (arrivals.length === 0) {
        this.#stalls.push(`after ${this.#received} of ${this.#traffic.acknowledged} messages`);
        return;
      }
      this.#received += arrivals.length;
      for (const { body } of arrivals) await this.#call(this.#application.run('ack', body));
    }
  }

  /** Null if it fails. */
  async #call<Result>(call: Promise<Result>): Promise<Result | null> {
    const startedAt = performance.now();
    try {
      return await call;
    } catch (error) {
      this.#failures.push((error as Error).message);
      return null;
    } finally {
      this.#longestCallMs = Math.max(this.#longestCallMs, performance.now() - startedAt);
    }
  }
}

/** Kills the master of one broker group after the other with SIGKILL, and starts it again. The load is at its peak during the failover. */
export function masterKills(kills: number): Disturbance {
  const run = async ({ cluster }: Arrangement, loads: Loads): Promise<void> => {
    for (let kill = 0; kill < kills; kill += 1) {
      await delay(randomInt(300, 700));
      const { groups } = cluster.layout;
      const victim = await masterOf(cluster, groups[kill % groups.length]?.brokerName ?? '');
      await cluster.killNode(victim);
      await waitForMasters(cluster);
      await loads.restDuring(cluster.startNode(victim).then(() => waitForCatchUp(cluster)));
      if ((kill + 1) % 10 === 0) loads.reportSoFar(`${kill + 1} of ${kills} masters killed`);
    }
  };
  return { title: `${kills} masters killed`, keepsMessages: true, run };
}

/** The grace exceeds the time after which a gateway asks for a route in use again. */
export const RETIREMENT: Disturbance = {
  title: 'a broker group retired',
  keepsMessages: false,
  async run(arrangement) {
    await delay(2_000);
    await arrangement.ledgermq('brokers', 'retire', 'broker-b', '--grace', '8s', '--yes');
    await delay(8_000);
  },
};

/** Lets all SDKs work during a disturbance. */
export async function runUnderLoad(
  arrangement: Arrangement,
  sdks: readonly Sdk[],
  disturbance: Disturbance,
): Promise<LoadResult[]> {
  const applications = sdks.map((sdk) => arrangement.start(sdk));
  const stop = new AbortController();
  try {
    const loads: Load[] = [];
    for (const [i, application] of applications.entries()) {
      const sdk = sdks[i] as Sdk;
      const load = new Load(sdk, application, await arrangement.topic(`load-${sdk.name}`, 'MIXED'));
      await load.start();
      loads.push(load);
    }
    await Promise.all([
      disturbance.run(arrangement, controlOf(loads)).finally(() => stop.abort()),
      ...loads.map((load) => load.run(stop.signal)),
    ]);
    return await Promise.all(loads.map((load) => load.result(arrangement, disturbance)));
  } finally {
    stop.abort();
    await Promise.all(applications.map((application) => application[Symbol.asyncDispose]()));
  }
}

/** What went wrong, with examples; null if nothing did. */
export function problemOf({ sent, problems, anomalies }: LoadResult): string | null {
  if (sent === 0) return 'nothing was sent';
  const found = Object.entries(problems)
    .filter(([, cases]) => cases.length > 0)
    .map(([kind, cases]) => `${cases.length} ${kind} (${cases.slice(0, EXAMPLES_MAX).join('; ')})`)
    .concat(summaryOf(anomalies) ?? []);
  return found.length === 0 ? null : found.join(', ');
}

function controlOf(loads: readonly Load[]): Loads {
  return {
    async restDuring(wait) {
      for (const load of loads) load.isResting = true;
      await wait;
      for (const load of loads) load.isResting = false;
    },
    reportSoFar(what) {
      const verdicts = loads
        .map((load) => load.resultSoFar())
        .map((result) => `${result.sdk.name} ${result.sent} sent, ${problemOf(result) ?? 'ok'}`);
      console.log(`${what}: ${verdicts.join('; ')}`);
    },
  };
}
