import { crc32 } from 'node:zlib';
import { markJob, type HistoryRecorder } from '@ledgermq/checker';
import type { MessageExt, MessageInit, WorkerContext } from '@ledgermq/client';
import { createWorker } from '@ledgermq/client/ports';
import { sleep } from '@ledgermq/platform';
import { INTERVALS, kindOf } from '../operator/senders.ts';
import type { SimWorld } from '../world/sim-world.ts';
import type { Session } from '../world/terminal.ts';
import { idOf, type Archive } from './archive.ts';
import { Instance } from './instance.ts';
import {
  COURIERS,
  INVOICES,
  LEASE_MS,
  lettersOf,
  LEVELS,
  PARCELS,
  RETRIES,
  STAGES,
  type Stage,
} from './names.ts';

/**
 * The workers of all stages. A handler emits first, and may then fail: once in each stage for a `flaky` message, and always in one stage for a
 * `doomed` one.
 */
export class Pipeline {
  readonly workers: ReadonlyMap<Stage, readonly Instance[]>;
  /** By stage, the machine whose handler was called last. */
  readonly lastWorker: Map<Stage, string> = new Map();
  /** The successes, as "group id". */
  readonly #handled = new Set<string>();
  readonly #failed = new Set<string>();
  readonly #world: SimWorld;
  readonly #history: HistoryRecorder;

  constructor(world: SimWorld, history: HistoryRecorder) {
    this.#history = history;
    this.#world = world;
    const workersOf = (stage: Stage): Instance[] =>
      Array.from(
        { length: stage.workers },
        (_, at) => new Instance(world, `${stage.group}-${at + 1}`, (session) => this.#work(session, stage)),
      );
    this.workers = new Map(STAGES.map((stage) => [stage, workersOf(stage)]));
  }

  get instances(): Instance[] {
    return [...this.workers.values()].flat();
  }

  /** Whether each input has been handled or is a dead letter. */
  hasFinished(archive: Archive): boolean {
    return STAGES.every((stage) => {
      const letters = new Set(archive.idsIn(lettersOf(stage)));
      return archive
        .idsIn(stage.input)
        .every((id) => letters.has(id) || this.#handled.has(`${stage.group} ${id}`));
    });
  }

  #work(session: Session, stage: Stage): Promise<unknown> {
    const options = { ...session.options, ...INTERVALS, leaseTime: LEASE_MS, maxReconsumeTimes: RETRIES };
    return createWorker(stage.group, options, session.client)
      .subscribe(stage.input, { order: stage.order }, (message, context) =>
        this.#handle(session, stage, message, context),
      )
      .start({ timeout: Infinity });
  }

  async #handle(
    { life: { clock, random, process } }: Session,
    stage: Stage,
    message: MessageExt,
    { emit }: WorkerContext,
  ): Promise<{ retryAfter: number } | null> {
    const id = idOf(message);
    const call = `${stage.group} ${id}`;
    const emitted = stage.outputs.map((topic) => outputOf(topic, id, message.shardingKey));
    for (const output of emitted) emit(output);
    if (isDoomedIn(stage, id)) markJob(this.#history, 'doomed', { group: stage.group, id });
    this.lastWorker.set(stage, process.host);
    const workMs = random.pick(stage === COURIERS ? [0, 100, 300, 1_200] : [0, 0, 20, 300]);
    if (workMs > 0) await sleep(clock, workMs);
    if (isDoomedIn(stage, id) || (kindOf(id) === 'flaky' && !this.#failed.has(call))) {
      this.#failed.add(call);
      return { retryAfter: random.pick([1, 300]) };
    }
    this.#handled.add(call);
    const outputs = emitted.map(({ topic, priority, delayTimeMs }) => ({
      topic,
      priority,
      delayMs: delayTimeMs,
    }));
    markJob(this.#history, 'handled', { group: stage.group, id, at: this.#world.now, outputs });
    return null;
  }
}

function isDoomedIn(stage: Stage, id: string): boolean {
  return kindOf(id) === 'doomed' && STAGES[crc32(id) % STAGES.length] === stage;
}

/** The same for every delivery of an input. */
function outputOf(topic: string, id: string, shardingKey: string | undefined): MessageInit {
  const oneIn = (count: number, salt: string): number => (crc32(`${id} ${salt} ${id}`) >>> 8) % count;
  if (topic === INVOICES) return { topic, body: id, shardingKey };
  if (topic !== PARCELS) return { topic, body: id };
  return {
    topic,
    body: id,
    priority: oneIn(LEVELS, 'level'),
    delayTimeMs: oneIn(4, 'delay') === 0 ? 2_000 : undefined,
    deduplicationKey: oneIn(5, 'key') === 0 ? id : undefined,
  };
}
