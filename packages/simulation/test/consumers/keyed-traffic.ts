import { keepKeyOrder, planQueueChange, type Step } from '@ledgermq/admin';
import { Administration, Cluster } from '@ledgermq/client/internal';
import { createProducer } from '@ledgermq/client/ports';
import { TOPIC, type Applications } from './applications.ts';

export const KEYS = 12;

/** Two producers that take turns at the same keys, and send all keys at once, so that frames have several. Bodies are "KEY:NUMBER". */
export class KeyedTraffic {
  readonly failures: string[] = [];
  rounds = 0;
  /** The longest time that a round has taken, ms. */
  slowestMs = 0;
  readonly #apps: Applications;
  #state: 'sending' | 'ending' | 'ended' = 'sending';

  constructor(apps: Applications, pauseMs: number = 100) {
    this.#apps = apps;
    apps.launch(({ options, ports, sleep }) => {
      // One learns new routes at once, the other hardly ever.
      const producers = [1_000, 300_000].map((pollNameServerInterval, i) =>
        createProducer('shop', { ...options, instanceName: `p${i}`, pollNameServerInterval }, ports),
      );
      const start = async (): Promise<void> => {
        for (; this.#state === 'sending'; this.rounds += 1) {
          const startedAt = apps.now;
          const sends = Array.from({ length: KEYS }, (_, key) =>
            producers[this.rounds % 2]!.send({
              topic: TOPIC,
              shardingKey: `k${key}`,
              body: `k${key}:${this.rounds}`,
            }),
          );
          for (const one of await Promise.allSettled(sends))
            if (one.status === 'rejected') this.failures.push(String(one.reason));
          this.slowestMs = Math.max(this.slowestMs, apps.now - startedAt);
          await sleep(pauseMs);
        }
        this.#state = 'ended';
      };
      return { start, stop: () => Promise.resolve() };
    });
  }

  /** Resolves with the number of messages. */
  async end(): Promise<number> {
    this.#state = 'ending';
    await this.#apps.until('the sends end', () => this.#state === 'ended');
    return this.rounds * KEYS;
  }
}

/** The bodies that do not follow their predecessor. */
export function outOfOrder(bodies: readonly string[]): string[] {
  const last = new Map<string, number>();
  return bodies.filter((body) => {
    const [key = '', number] = body.split(':');
    const expected = (last.get(key) ?? -1) + 1;
    last.set(key, Number(number));
    return Number(number) !== expected;
  });
}

export async function operate<Result>(
  apps: Applications,
  task: (admin: Administration) => Promise<Result>,
): Promise<Result> {
  let result: Promise<Result> | undefined;
  const host = await apps.start(({ options, ports }) => {
    result = task(new Administration(new Cluster([options.namesrvAddr], ports)));
    return { start: async () => void (await Promise.allSettled([result!])), stop: () => Promise.resolve() };
  });
  host.kill('kill');
  return result!;
}

export async function run(steps: readonly Step[]): Promise<void> {
  for (const step of steps) await step.run(() => undefined);
}

/** The steps that give the broker groups these numbers of queues, with one for each group between the first and the last. */
export async function resizing(admin: Administration, counts: readonly number[]): Promise<readonly Step[]> {
  const before = await admin.topics.require(TOPIC);
  const names = await admin.cluster.brokers();
  const after = counts.map((count, i) => ({
    brokerName: names[i]!,
    config: { ...before[0]!.config, readQueueNums: count, writeQueueNums: count },
  }));
  const write = after.map((place) => ({ description: 'write', run: () => admin.topics.put([place]) }));
  return (await planQueueChange(admin, { topic: TOPIC, before, after, write })).steps;
}

export function resize(apps: Applications, ...counts: number[]): Promise<void> {
  return operate(apps, async (admin) => run(await resizing(admin, counts)));
}

/** As a retirement of the first broker group without any grace period, or its cancellation. */
export function setClosed(apps: Applications, closed: boolean): Promise<void> {
  return operate(apps, async (admin) => {
    const brokers = await admin.cluster.brokers();
    const order = await keepKeyOrder(admin, [{ topic: TOPIC, brokers }]);
    await run(
      order.around([{ description: 'close', run: () => admin.brokers.setClosed(brokers[0]!, closed) }]),
    );
  });
}
