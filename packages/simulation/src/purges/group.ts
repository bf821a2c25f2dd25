import { createPushConsumer, createWorker } from '@ledgermq/client/ports';
import { sleep } from '@ledgermq/platform';
import type { Run } from '../run/run.ts';
import { Terminal, type Session } from '../world/terminal.ts';
import { TOPICS, type Attempts, type Job, type JobOrder } from './jobs.ts';

const POLL_MS = 200;
/** A consumer finds its queues and stores where it starts within this time. */
const START_MS = 2_000;

/** A consumer group of one process that reads all `TOPICS`, and may stop and return. */
export class Group {
  readonly name: 'leasing' | 'pulling';
  /** By the id of the job. */
  readonly attempts: Map<number, Attempts> = new Map();
  /** Whether handlers keep the jobs that ask for it. */
  holds = false;
  readonly #run: Run;
  readonly #terminal: Terminal;
  #stops = false;

  constructor(run: Run, name: Group['name']) {
    this.name = name;
    this.#run = run;
    this.#terminal = new Terminal(run.world, name);
  }

  get isRunning(): boolean {
    return this.#terminal.isBusy;
  }

  hasFinished({ id }: Job): boolean {
    return this.attempts.get(id)?.isFinished === true;
  }

  async start(): Promise<void> {
    if (this.isRunning) return;
    let hasStarted = false;
    this.#terminal.serve(async (session) => {
      const consumer = await this.#consume(session);
      hasStarted = true;
      while (!this.#stops) await sleep(session.client.clock, POLL_MS);
      await consumer.shutdown();
      this.#stops = false;
    });
    await this.#run.until(`${this.name} has started`, () => hasStarted);
    await this.#run.pass(START_MS);
  }

  async stop(): Promise<void> {
    this.#stops = this.isRunning;
    await this.#run.until(`${this.name} has shut down`, () => !this.#stops);
    if (this.isRunning) this.#terminal.host.kill('kill');
  }

  #consume({ options, client }: Session): Promise<{ shutdown(): Promise<unknown> }> {
    const handle = async ({
      body,
    }: {
      readonly body: Buffer;
    }): Promise<{ retryAfter: number } | undefined> => {
      const { id, retryMs, isHeld = false } = JSON.parse(body.toString()) as JobOrder & { id: number };
      const attempts = this.attempts.get(id) ?? { startedAt: [], isFinished: false };
      this.attempts.set(id, attempts);
      const isFirst = attempts.startedAt.push(this.#run.world.now) === 1;
      while (isFirst && isHeld && this.holds) await sleep(client.clock, POLL_MS);
      if (isFirst && retryMs !== undefined) return { retryAfter: retryMs };
      attempts.isFinished = true;
      return undefined;
    };
    const settings = { ...options, consumeFromWhere: 'CONSUME_FROM_FIRST_OFFSET' } as const;
    if (this.name === 'pulling') {
      const consumer = createPushConsumer(this.name, settings, client);
      for (const topic of TOPICS) consumer.subscribe(topic, handle);
      return consumer.start();
    }
    const worker = createWorker(this.name, settings, client);
    for (const topic of TOPICS) worker.subscribe(topic, { order: 'key' }, handle);
    return worker.start();
  }
}
