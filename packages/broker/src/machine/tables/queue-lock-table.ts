import { ledgermq } from '#generated/command.js';
import { nameWithinLimits } from '../attributes.ts';
import type { CommandOf } from '../command.ts';
import { machineLimits } from '../machine-limits.ts';
import type { Encodable, Plain } from '../proto-fields.ts';
import type { QueueLockChange } from '../queue-lock-change.ts';
import {
  changedIf,
  pairKey,
  RowTable,
  splitPairKey,
  type CommandReply,
  type Commands,
  type DecodedRow,
  type Pausing,
} from '../table.ts';
import { LimitTable } from './table-limits.ts';

/** The locks of administrative tasks are stored under this name, which no consumer group can have. */
export const TASK_LOCK_GROUP = '(tasks)';

/** A queue that one member of a group may consume. */
export interface LockedQueue {
  readonly group: string;
  readonly topic: string;
  readonly queueId: number;
  readonly clientId: string;
}

type Row = ledgermq.machine.QueueLockRow;

interface Holder {
  readonly clientId: string;
  readonly ageMs: number;
}

/**
 * The clients that may consume queues in order, to the extent that the next master needs to know. The master decides who gets a
 * lock and when it ends; see `QueueLocks`.
 */
export class QueueLockTable extends RowTable<Row> {
  /** By group, topic and queue id. */
  #groups = new Map<string, Map<string, Map<number, Holder>>>();
  #count = 0;
  readonly #limits: LimitTable;

  readonly commands: Commands<QueueLockChange['type'] | 'ageLocks'> = {
    ageLocks: { apply: (command) => changedIf(this.age(command)) },
    lockQueues: { apply: (change) => this.apply(change) },
    unlockQueues: { apply: (change) => this.apply(change) },
  };

  constructor(limits: LimitTable = new LimitTable()) {
    super('lock/', ledgermq.machine.QueueLockRow);
    this.#limits = limits;
  }

  /** Number of locked queues, counted per group. */
  get count(): number {
    return this.#count;
  }

  holderOf(group: string, topic: string, queueId: number): string | undefined {
    return this.#groups.get(group)?.get(topic)?.get(queueId)?.clientId;
  }

  /** The lock has not been renewed for at least this time, ms. */
  ageOf(group: string, topic: string, queueId: number): number {
    return this.#groups.get(group)?.get(topic)?.get(queueId)?.ageMs ?? 0;
  }

  /** The locks of one group. */
  *of(group: string): IterableIterator<LockedQueue> {
    for (const [topic, clients] of this.#groups.get(group) ?? []) {
      for (const [queueId, { clientId }] of clients) yield { group, topic, queueId, clientId };
    }
  }

  *all(): IterableIterator<LockedQueue> {
    for (const group of this.#groups.keys()) yield* this.of(group);
  }

  /** Stores or removes all locks of the change, or nothing. */
  apply(change: QueueLockChange): CommandReply {
    if (change.type === 'unlockQueues') return changedIf(this.#unlock(change));
    if (!isValid(change)) return 'invalid';
    const { group, clientId, queues } = change;
    const free = queues.flatMap(({ topic, queueIds }) =>
      queueIds.filter((queueId) => this.holderOf(group, topic, queueId) === undefined),
    );
    if (free.length > 0 && this.#count + free.length > this.#limits.current.lockedQueuesMax)
      return 'limit-exceeded';
    let changed = false;
    for (const { topic, queueIds } of queues) {
      for (const queueId of queueIds) {
        if (this.holderOf(group, topic, queueId) === clientId && this.ageOf(group, topic, queueId) === 0)
          continue;
        this.willChange(pairKey(group, topic));
        this.#put({ group, topic, queueId, clientId }, 0);
        changed = true;
      }
    }
    return changedIf(changed);
  }

  /** Ignores queues that the client no longer holds. Returns whether it holds any. */
  age({ group, clientId, queues, ageMs }: Omit<CommandOf<'ageLocks'>, 'type'>): boolean {
    let changed = false;
    for (const { topic, queueIds } of queues) {
      for (const queueId of queueIds) {
        if (this.holderOf(group, topic, queueId) !== clientId) continue;
        this.willChange(pairKey(group, topic));
        this.#put({ group, topic, queueId, clientId }, ageMs);
        changed = true;
      }
    }
    return changed;
  }

  override *prepareRestore(rows: readonly DecodedRow<Row>[]): Pausing<() => void> {
    const next = yield* this.fill(new QueueLockTable(), rows);
    return () => {
      this.reset();
      this.#groups = next.#groups;
      this.#count = next.#count;
    };
  }

  protected rowOf(key: string): Encodable<Row> | undefined {
    const [group, topic] = splitPairKey(key);
    const clients = this.#groups.get(group)?.get(topic);
    if (clients === undefined) return undefined;
    const clientIds = Array.from(clients.values(), ({ clientId }) => clientId);
    const ages = Array.from(clients.values(), ({ ageMs }) => ageMs);
    return { group, topic, queueIds: [...clients.keys()], clientIds, ages: ages.some(Boolean) ? ages : [] };
  }

  protected addRow({ group, topic, queueIds, clientIds, ages }: Plain<Row>): void {
    queueIds.forEach((queueId, position) =>
      this.#put({ group, topic, queueId, clientId: clientIds[position] ?? '' }, ages[position] ?? 0),
    );
  }

  protected clear(): void {
    this.#groups.clear();
    this.#count = 0;
  }

  #put({ group, topic, queueId, clientId }: LockedQueue, ageMs: number): void {
    const topics = this.#groups.get(group) ?? new Map<string, Map<number, Holder>>();
    const clients = topics.get(topic) ?? new Map<number, Holder>();
    if (!clients.has(queueId)) this.#count += 1;
    this.#groups.set(group, topics.set(topic, clients.set(queueId, { clientId, ageMs })));
  }

  /** Ignores queues that another client has locked meanwhile. */
  #unlock({ group, clientId, queues }: QueueLockChange): boolean {
    const before = this.#count;
    const topics = this.#groups.get(group);
    for (const { topic, queueIds } of queues) {
      const clients = topics?.get(topic);
      for (const queueId of queueIds) {
        if (clients?.get(queueId)?.clientId !== clientId) continue;
        this.willChange(pairKey(group, topic));
        clients.delete(queueId);
        this.#count -= 1;
      }
      if (clients?.size === 0) topics?.delete(topic);
    }
    if (topics?.size === 0) this.#groups.delete(group);
    return this.#count < before;
  }
}

function isValid({ group, clientId, queues }: QueueLockChange): boolean {
  return (
    nameWithinLimits(group) &&
    clientId !== '' &&
    Buffer.byteLength(clientId) <= machineLimits.clientIdBytesMax &&
    queues.every(
      ({ topic, queueIds }) =>
        nameWithinLimits(topic) &&
        queueIds.every((queueId) => queueId >= 0 && queueId < machineLimits.topicQueuesMax),
    )
  );
}
