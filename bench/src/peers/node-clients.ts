import { Consumer, Worker, type MessageExt } from '@ledgermq/client';
import { execFileSync } from 'node:child_process';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { runSendLoad } from '../cluster-load.ts';
import { mavenProject } from '../java/processes.ts';
import type { LoadWindow } from '../load.ts';
import type { Client } from './clients.ts';
import { BACKLOG, BODY_BYTES, CONCURRENCY, TOPICS, type Load, type Outcome, type Timing } from './loads.ts';

/** Its package.json has the version of BullMQ. */
const LIBRARIES = mavenProject('clients');
const PATIENCE_MS = 60_000;
/** Of one pass over a backlog of jobs. BullMQ deletes what it has processed, so each of its passes stores one. */
const JOBS = { leadInMessages: 1_000, ofBullMQ: 15_000 };

/** The part of BullMQ that is used. */
interface BullMQ {
  readonly Queue: new (
    name: string,
    options: object,
  ) => {
    add(name: string, data: string): Promise<unknown>;
    addBulk(jobs: readonly object[]): Promise<unknown>;
    obliterate(options: object): Promise<void>;
    close(): Promise<void>;
  };
  readonly Worker: new (name: string, handle: Handler, options: object) => { close(): Promise<void> };
}

type Handler = () => Promise<void> | undefined;

function variants(load: Load): readonly string[] {
  const isKnown =
    load.action === 'send' ? load.batch === 1 : load.action === 'backlog' || load.action === 'jobs';
  return isKnown && load.syncMs === undefined && !('pullBatchSize' in load) ? ['defaults'] : [];
}

/** `@ledgermq/client` with its default options, in this process. Its sends and backlogs are those of Turns.java. */
export const ownClient: Client = {
  name: '@ledgermq/client',
  pid: process.pid,
  variants,
  async turn(namesrvAddr, load, _variant, { leadInMs, ms }, window) {
    if (load.action !== 'send') return repeated(ms, () => readBacklog(namesrvAddr, load, ms, window));
    const { acknowledged, messagesPerSecond, failed } = await runSendLoad({
      ...{ namesrvAddr, topic: TOPICS.send, inFlight: load.inFlight, bodyBytes: BODY_BYTES },
      ...{ warmupMs: leadInMs, durationMs: ms, batch: true, window },
    });
    return { messages: acknowledged, seconds: acknowledged / messagesPerSecond, failed };
  },
};

/** In this process. Completed jobs are deleted; by default they would stay in the memory of Redis. */
export const bullClient: Client = {
  name: 'BullMQ',
  pid: process.pid,
  variants: (load) => (load.action === 'backlog' ? [] : variants(load)),
  async turn(address, load, _variant, timing, window) {
    const bull = createRequire(join(LIBRARIES, 'package.json'))('bullmq') as BullMQ;
    const [host, port] = address.split(':');
    const options = { connection: { host, port: Number(port) } };
    const queue = new bull.Queue('bench', { ...options, defaultJobOptions: { removeOnComplete: true } });
    const data = 'x'.repeat(BODY_BYTES);
    try {
      if (load.action === 'send')
        return await keepSending(() => queue.add('job', data), load.inFlight, timing, window);
      for (let stored = 0; stored < JOBS.ofBullMQ; stored += 1_000)
        await queue.addBulk(Array.from({ length: 1_000 }, () => ({ name: 'job', data })));
      const pass = new Pass(load, JOBS.ofBullMQ, timing.ms, window);
      const worker = new bull.Worker('bench', pass.handle, { ...options, concurrency: CONCURRENCY });
      return await pass.outcome.finally(() => worker.close());
    } finally {
      await queue.obliterate({ force: true });
      await queue.close();
    }
  },
};

/** @throws Error */
export function downloadBullMQ(): void {
  execFileSync('npm', ['install', '--no-package-lock', '--no-audit', '--no-fund', '--silent'], {
    cwd: LIBRARIES,
    stdio: 'inherit',
  });
}

/** Counts what a handler gets, from the end of the lead-in until the time or the messages are over. */
class Pass {
  readonly outcome: Promise<Outcome>;
  handle: Handler = () => undefined;

  constructor(load: Load, messages: number, ms: number, window: LoadWindow) {
    const { leadInMessages } = load.action === 'jobs' ? JOBS : BACKLOG;
    const handlerMs = load.action === 'jobs' ? load.handlerMs : 0;
    let received = 0;
    let openedAt = 0;
    let timer: NodeJS.Timeout | undefined;
    this.outcome = new Promise<void>((resolve, reject) => {
      timer = setTimeout(() => reject(new Error('the backlog does not arrive')), PATIENCE_MS);
      this.handle = () => {
        if (++received === messages) resolve();
        if (received === leadInMessages) {
          window.open();
          openedAt = performance.now();
          clearTimeout(timer);
          timer = setTimeout(resolve, ms);
        }
        return handlerMs === 0 ? undefined : delay(handlerMs);
      };
    }).then(() => {
      const seconds = (performance.now() - openedAt) / 1000;
      clearTimeout(timer);
      window.close();
      return { messages: received - leadInMessages, seconds, failed: 0 };
    });
  }
}

async function repeated(ms: number, pass: () => Promise<Outcome>): Promise<Outcome> {
  let [messages, seconds] = [0, 0];
  // A pass that its timer has ended may be a moment short.
  while (seconds * 1000 < 0.9 * ms) {
    const one = await pass();
    messages += one.messages;
    seconds += one.seconds;
  }
  return { messages, seconds, failed: 0 };
}

async function readBacklog(
  namesrvAddr: string,
  load: Load,
  ms: number,
  window: LoadWindow,
): Promise<Outcome> {
  const group = `reader${process.hrtime.bigint()}`;
  const options = { namesrvAddr, consumeFromWhere: 'CONSUME_FROM_FIRST_OFFSET' } as const;
  const pass = new Pass(load, BACKLOG.messages, ms, window);
  // The other clients decode every body too.
  const handle = ({ body }: MessageExt): ReturnType<Handler> => (body.length > 0 ? pass.handle() : undefined);
  await using reader =
    load.action === 'jobs'
      ? new Worker(group, { ...options, concurrency: CONCURRENCY }).subscribe(TOPICS.jobs, handle)
      : new Consumer(group, options).subscribe(TOPICS.backlog, handle);
  const [outcome] = await Promise.all([pass.outcome, reader.start()]);
  return outcome;
}

async function keepSending(
  send: () => Promise<unknown>,
  inFlight: number,
  { leadInMs, ms }: Timing,
  window: LoadWindow,
): Promise<Outcome> {
  let messages = 0;
  let isOver = false;
  const sender = async (): Promise<void> => {
    for (; !isOver; messages += 1) await send();
  };
  const measure = async (): Promise<Outcome> => {
    await delay(leadInMs);
    window.open();
    const [before, openedAt] = [messages, performance.now()];
    await delay(ms);
    isOver = true;
    window.close();
    return { messages: messages - before, seconds: (performance.now() - openedAt) / 1000, failed: 0 };
  };
  const [outcome] = await Promise.all([measure(), ...Array.from({ length: inFlight }, sender)]);
  return outcome;
}
