import type { Period } from '@ledgermq/checker';
import { RemotingConnectException, type DefaultMQProducer, type SubscribeOptions } from '@ledgermq/client';
import { createAdmin, createProducer, createWorker } from '@ledgermq/client/ports';
import { sleep } from '@ledgermq/platform';
import type { Program, ProgramHost } from '../machines/program-host.ts';
import type { ClientPorts } from '../workload/client-ports.ts';
import { clientPortsOf } from '../workload/client-process.ts';
import { JobLedger, type Job, type OpenCall, type SentJob } from '../workload/job-ledger.ts';
import type { SimWorld } from './sim-world.ts';

export interface TeamOptions {
  /** Of the consumer group and of its topic. */
  readonly name: string;
  readonly retries: number;
  readonly workers: number;
  /** Whether most jobs have a sharding key. */
  readonly hasKeys: boolean;
  readonly subscription: SubscribeOptions;
  /** See `SentJob.isOrderedByTag`. */
  readonly isOrderedByTag?: boolean;
}

export const LEASE_MS = 30_000;
const RESTART_MS = 300;
/** A master ends the leases of a closed connection within this time. */
export const RELEASE_MS = 1_000;
/** The longest back-off of a suspect with up to three failures. */
const BACK_OFF_MS = 2_000;
/** Failures whose cause may pass count after a minute, by a clock that may be fast. Until then a job rests for these times. */
const GRACE_MS = 55_000;
const GRACE_PAUSES_MS = [5_000, 16_000, 40_000];
const FIRST_RETRY_MS = 3_000;
const QUEUES = 2;
const KEYS = 6;
/** Mean time between two ordinary jobs, ms. */
const GAP_MS = 400;
const HEALTHY: Job = {
  key: null,
  tag: 'a',
  workMs: 0,
  failures: 0,
  retryMs: 0,
  crashes: false,
  blocks: false,
  misspells: false,
};

/** A consumer group of production workers, each on its own machine, and an application that sends them jobs at a steady rate. */
export class WorkerTeam {
  readonly options: TeamOptions;
  readonly deadLetterTopic: string;
  readonly ledger: JobLedger = new JobLedger();
  readonly workers: readonly ProgramHost[];
  readonly application: ProgramHost;
  /** From each crash of a worker until its messages are released. */
  readonly crashes: Period[] = [];
  /** When the event loop of a worker stood still, whose request may have leased jobs meanwhile, or jobs had to wait for another filter. */
  readonly blocks: Period[] = [];
  /** Whether every handler fails, because the cluster for its results is down. */
  isCutOff = false;
  /** For the workers that start from now on. */
  subscription: SubscribeOptions;
  /** The tags of the ordinary jobs, and whether they must keep their order. No tags: none are sent. */
  traffic: { readonly tags: readonly string[]; readonly ordered: boolean } = { tags: [], ordered: false };
  readonly #world: SimWorld;
  /** The times at which each job has failed for a cause that may pass. */
  readonly #excusedAt = new Map<SentJob, number[]>();
  #client: { readonly ports: ClientPorts; readonly producer: DefaultMQProducer } | null = null;

  constructor(world: SimWorld, options: TeamOptions) {
    const { name, workers, subscription } = options;
    this.#world = world;
    this.options = options;
    this.deadLetterTopic = `%DLQ%${name}`;
    this.subscription = subscription;
    this.application = world.addApplication(`${name}-sender`, (ports) => this.#application(ports));
    this.workers = Array.from({ length: workers }, (_, at) =>
      world.addApplication(`${name}-${at + 1}`, (ports) => this.#worker(ports, at)),
    );
  }

  send(job: Partial<Job>, count = 1): void {
    const { jobs } = this.ledger;
    const { name: topic, isOrderedByTag = false } = this.options;
    const rules = { ordered: this.traffic.ordered, isOrderedByTag };
    const added = Array.from({ length: count }, (_, at): SentJob => {
      const id = `${topic}-job-${jobs.size + at}`;
      return { ...HEALTHY, ...job, ...rules, id, stored: null, calls: [], deadAt: null };
    });
    for (const one of added) jobs.set(one.id, one);
    this.#inApplication((_, producer) =>
      Promise.all(
        added.map(async (one) => {
          const { queueOffset, messageQueue } = await producer.send({
            topic,
            body: one.id,
            tags: one.tag,
            shardingKey: one.key ?? undefined,
          });
          one.stored = { queueId: messageQueue.queueId, queueOffset, at: this.#world.now };
        }),
      ),
    );
  }

  /** Resets the group to the messages of the last `ms`, and then sets `ledger.reset`. */
  rewind(ms: number): void {
    const { name } = this.options;
    this.#inApplication(async (ports) => {
      await using admin = createAdmin(optionsOf(ports), clientPortsOf(ports));
      const from = this.#world.now;
      const moved = await admin.resetOffsets(name, name, new Date(ports.clock.now() - ms), { skip: true });
      const offsets = new Map(moved.map(({ messageQueue, offset }) => [messageQueue.queueId, offset]));
      this.ledger.reset = { from, to: this.#world.now, offsets };
    });
  }

  #inApplication(work: (ports: ClientPorts, producer: DefaultMQProducer) => Promise<unknown>): void {
    if (this.#client === null) throw new Error(`${this.application.id} has not started`);
    const { ports, producer } = this.#client;
    ports.clock.setTimer(0, () => void work(ports, producer));
  }

  #application(ports: ClientPorts): Program {
    const { name } = this.options;
    const producer = createProducer(
      name,
      { ...optionsOf(ports), retryDeadline: 60_000 },
      clientPortsOf(ports),
    );
    this.#client = { ports, producer };
    void this.#sendSteadily(ports);
    return {
      async start() {
        await using admin = createAdmin(optionsOf(ports), clientPortsOf(ports));
        await admin.ensureTopic(name, { queues: QUEUES });
      },
      stop: () => producer.shutdown(),
    };
  }

  async #sendSteadily({ clock, random, draining }: ClientPorts): Promise<void> {
    const { hasKeys, retries } = this.options;
    for (; !draining(); await sleep(clock, random.exponential(GAP_MS))) {
      if (this.traffic.tags.length === 0) continue;
      this.send({
        key: hasKeys && random.chance(0.8) ? `key-${random.nextInt(KEYS)}` : null,
        tag: random.pick(this.traffic.tags),
        workMs: random.pick([0, 0, 0, 5, 300]),
        failures: retries > 0 && random.chance(0.05) ? 1 : 0,
        retryMs: random.pick([1, 1_000]),
      });
    }
  }

  #worker(ports: ClientPorts, at: number): Program {
    const { name, retries } = this.options;
    const world = this.#world;
    const options = { ...optionsOf(ports), leaseTime: LEASE_MS, maxReconsumeTimes: retries };
    const worker = createWorker(name, options, clientPortsOf(ports));
    const running = new Set<OpenCall>();
    const { subscription } = this;
    ports.onEnd(() => {
      for (const call of running) Object.assign(call, { endedAt: world.now, restMs: BACK_OFF_MS });
    });
    worker.subscribe(name, subscription, async ({ body }, { emit }) => {
      const job = this.ledger.jobs.get(body.toString()) as SentJob;
      if (subscription.selector === 'a' && job.tag !== 'a')
        ports.report('filter-ignored', `${ports.id} got ${job.id}`);
      const fails = job.calls.filter(({ outcome }) => outcome === 'failed').length < job.failures;
      const call: OpenCall = { startedAt: world.now, endedAt: Infinity, outcome: 'interrupted', restMs: 0 };
      job.calls.push(call);
      if (this.isCutOff || job.misspells) {
        const times = [...(this.#excusedAt.get(job) ?? []), world.now];
        this.#excusedAt.set(job, times);
        call.endedAt = world.now;
        call.restMs = GRACE_PAUSES_MS[times.length - 1] ?? FIRST_RETRY_MS;
        if (world.now - Math.min(...times) >= GRACE_MS) call.outcome = 'failed';
        if (job.misspells) return emit({ topic: 'misspelt', body, shardingKey: job.id });
        throw new RemotingConnectException('no replica responds', { outcome: 'unavailable' });
      }
      running.add(call);
      if (job.blocks) this.#block(this.workers[at] as ProgramHost, job.workMs);
      if (job.workMs > 0) await sleep(ports.clock, job.workMs);
      call.outcome = fails ? 'failed' : 'consumed';
      if (fails && job.crashes) return this.crash(this.workers[at] as ProgramHost);
      running.delete(call);
      call.endedAt = world.now;
      call.restMs = fails ? job.retryMs : 0;
      return fails ? { retryAfter: job.retryMs } : null;
    });
    return { start: () => worker.start({ timeout: Infinity }), stop: () => worker.shutdown() };
  }

  #block(host: ProgramHost, ms: number): void {
    const world = this.#world;
    world.count('worker blocked');
    this.blocks.push({ from: world.now, to: world.now + ms });
    world.after(0, () => host.pause());
    world.after(ms, () => host.resume());
  }

  /** Kills a worker and starts it again. */
  crash(host: ProgramHost): Promise<never> {
    const world = this.#world;
    world.count('worker crashed');
    this.crashes.push({ from: world.now, to: world.now + RELEASE_MS });
    world.after(0, () => host.kill('kill'));
    world.after(RESTART_MS, () => host.start());
    return new Promise(() => undefined);
  }
}

function optionsOf({ id, life, topology }: ClientPorts): {
  namesrvAddr: readonly string[];
  instanceName: string;
  logger: false;
} {
  return { namesrvAddr: topology.namesrvAddresses, instanceName: `${id}-${life}`, logger: false };
}
