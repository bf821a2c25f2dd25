import type { GroupReplica } from '@ledgermq/broker';
import { markJob, type HistoryRecorder } from '@ledgermq/checker';
import type { MessageExt, WorkerContext } from '@ledgermq/client';
import { createWorker } from '@ledgermq/client/ports';
import { INTERVALS } from '../operator/senders.ts';
import type { SimWorld } from '../world/sim-world.ts';
import type { Session } from '../world/terminal.ts';
import { idOf, type Archive } from './archive.ts';
import { Instance } from './instance.ts';
import { ITEMISERS, ITEMS, LEASE_MS, ORDERS } from './names.ts';

const CONTENTS = ['a', 'b', 'c', 'd'];
const OUTPUTS_MAX = 5;
const CRASH_CHANCE = 0.15;
const RESTART_MS = 300;

/** A worker whose outputs differ in order, number and content at each attempt. It often crashes while they are on their way. */
export class Itemiser {
  readonly instance: Instance;
  readonly #world: SimWorld;
  readonly #history: HistoryRecorder;
  readonly #handled = new Set<string>();

  constructor(world: SimWorld, history: HistoryRecorder) {
    this.#world = world;
    this.#history = history;
    this.instance = new Instance(world, ITEMISERS, (session) =>
      createWorker(ITEMISERS, { ...session.options, ...INTERVALS, leaseTime: LEASE_MS }, session.client)
        .subscribe(ORDERS, (message, context) => this.#handle(session, message, context))
        .start({ timeout: Infinity }),
    );
  }

  /** Whether each order has been handled and acknowledged. */
  hasFinished(archive: Archive, replicas: readonly GroupReplica[]): boolean {
    const queues = replicas.flatMap(({ tables }) => [...tables.leases.queuesOf(ITEMISERS)]);
    return (
      queues.every(({ rows }) => rows.count === 0) &&
      archive.idsIn(ORDERS).every((id) => this.#handled.has(id))
    );
  }

  #handle({ life: { random } }: Session, message: MessageExt, { emit }: WorkerContext): void {
    const world = this.#world;
    const id = idOf(message);
    const contents = Array.from({ length: random.between(1, OUTPUTS_MAX) }, () => random.pick(CONTENTS));
    for (const content of contents) emit({ topic: ITEMS, body: id, tags: content, shardingKey: content });
    markJob(this.#history, 'handled', { group: ITEMISERS, id, at: world.now });
    markJob(this.#history, 'emitted', { topic: ITEMS, id, at: world.now, contents });
    if (!this.#handled.has(id) && random.chance(CRASH_CHANCE))
      world.after(random.real() * 4 * world.parameters.latencyMs, () => this.instance.crash(RESTART_MS));
    this.#handled.add(id);
  }
}
