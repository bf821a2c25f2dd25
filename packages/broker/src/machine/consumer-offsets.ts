import { ledgermq } from '#generated/command.js';
import { nameWithinLimits } from './attributes.ts';
import { machineLimits } from './machine-limits.ts';
import { readInt64 } from './proto-int64.ts';
import { ChangedOffsetRows, offsetRowKey, QueueOffsets } from './offset-rows.ts';
import type { StateChangeList, StateChanges } from './state-row.ts';

/** The next queue offset that `group` will consume from this queue. */
export interface ConsumerOffset {
  readonly group: string;
  readonly topic: string;
  readonly queueId: number;
  readonly offset: number;
  /** Wall clock of the master that proposed the commit, ms. From cluster version 3 on. */
  readonly timestamp?: number;
}

export type OffsetChange = 'changed' | 'unchanged' | 'invalid' | 'limit-exceeded';

/** The next offset of a queue; 0 for a queue without messages. */
type QueueEnd = (topic: string, queueId: number) => number;

/** Rows encoded for a checkpoint in one event-loop iteration. */
const ROWS_PER_TURN = 2_000;

/** Committed consumer offsets. Only the state machine modifies them. */
export class ConsumerOffsetTable {
  readonly #groups = new Map<string, Map<string, QueueOffsets>>();
  /** Groups by topic: topics may be deleted in the thousands, and there may be tens of thousands of groups. */
  readonly #byTopic = new Map<string, Set<string>>();
  readonly #rows = new ChangedOffsetRows((group, topic) => this.#groups.get(group)?.get(topic));
  /** Topics deleted since the last checkpoint, each with the groups whose rows were deleted with it. */
  #deletedTopics: { readonly topic: string; readonly groups: readonly string[] }[] = [];
  #rowCount = 0;
  readonly #endOf: QueueEnd;
  /**
   * Offsets that were beyond the end of their queue when they were committed, by row and queue. Not part of the
   * replicated state.
   */
  readonly #beyondEnd = new Map<string, ConsumerOffset>();
  /** Queues whose last commit was forced, by row. Not part of the replicated state. */
  readonly #forced = new WeakMap<QueueOffsets, Set<number>>();

  constructor(endOf: QueueEnd) {
    this.#endOf = endOf;
  }

  get(group: string, topic: string, queueId: number): number | undefined {
    return this.#groups.get(group)?.get(topic)?.get(queueId);
  }

  /** See `QueueOffsets.startedAt`; undefined if the group has no offset in the topic. */
  startedAt(group: string, topic: string): number | undefined {
    return this.#groups.get(group)?.get(topic)?.startedAt;
  }

  /** Whether the last commit was forced, as a reset is. False for an offset that was restored from a checkpoint or snapshot. */
  wasForced(group: string, topic: string, queueId: number): boolean {
    const row = this.#groups.get(group)?.get(topic);
    return row !== undefined && this.#forced.get(row)?.has(queueId) === true;
  }

  /** Number of queues of the topic in which the group has committed an offset. */
  queueCount(group: string, topic: string): number {
    return this.#groups.get(group)?.get(topic)?.size ?? 0;
  }

  /** Committed offsets by queue. */
  queuesOf(group: string, topic: string): Iterable<readonly [queueId: number, offset: number]> {
    return this.#groups.get(group)?.get(topic) ?? [];
  }

  /** All offsets, in the order of the first commit. */
  *all(): IterableIterator<ConsumerOffset> {
    for (const [group, topics] of this.#groups) {
      for (const [topic, offsets] of topics) {
        for (const [queueId, offset] of offsets) yield { group, topic, queueId, offset };
      }
    }
  }

  /** Groups with committed offsets. */
  groups(): IterableIterator<string> {
    return this.#groups.keys();
  }

  /** Groups that have committed an offset in any queue of the topic. */
  groupsOf(topic: string): Iterable<string> {
    return this.#byTopic.get(topic) ?? [];
  }

  /** Number of topics for which the group has committed an offset. */
  topicCount(group: string): number {
    return this.#groups.get(group)?.size ?? 0;
  }

  /** Topics for which the group has committed an offset. */
  topicsOf(group: string): string[] {
    return [...(this.#groups.get(group)?.keys() ?? [])];
  }

  /**
   * Offsets beyond the end of their queue, each with the end as its corrected offset. Masters reject such commits, but
   * earlier versions accepted them. The group would miss all messages up to that offset.
   */
  beyondEnd(): ConsumerOffset[] {
    const found: ConsumerOffset[] = [];
    for (const [key, { group, topic, queueId }] of this.#beyondEnd) {
      const end = this.#endOf(topic, queueId);
      if ((this.get(group, topic, queueId) ?? 0) > end) found.push({ group, topic, queueId, offset: end });
      else this.#beyondEnd.delete(key);
    }
    return found;
  }

  /** Number of (group, topic) pairs with committed offsets. */
  get rowCount(): number {
    return this.#rowCount;
  }

  /**
   * Stores an offset. Without `force`, a smaller offset than the stored one is ignored: it is a late commit, and would
   * deliver messages again.
   */
  commit(commit: ConsumerOffset, force: boolean): OffsetChange {
    const { group, topic, queueId, offset } = commit;
    if (!isValid(commit)) return 'invalid';
    const known = this.#groups.get(group)?.get(topic);
    if (known === undefined && this.#rowCount >= machineLimits.offsetRowsMax) return 'limit-exceeded';
    const old = known?.get(queueId);
    if (old === offset || (old !== undefined && old > offset && !force)) {
      if (force && known !== undefined) this.#noteForce(known, queueId, true);
      return 'unchanged';
    }
    this.#rows.willChange(group, topic);
    const row = known ?? this.#addRow(group, topic, commit.timestamp ?? 0);
    row.set(queueId, offset);
    this.#noteForce(row, queueId, force);
    this.#compareWithEnd(commit);
    return 'changed';
  }

  deleteTopic(topic: string): void {
    const groups = [...(this.#byTopic.get(topic) ?? [])];
    this.#byTopic.delete(topic);
    for (const group of groups) {
      this.#rows.keep(group, topic);
      const topics = this.#groups.get(group);
      topics?.delete(topic);
      if (topics?.size === 0) this.#groups.delete(group);
    }
    this.#rowCount -= groups.length;
    if (groups.length > 0) this.#deletedTopics.push({ topic, groups });
  }

  deleteGroup(group: string): void {
    const topics = this.#groups.get(group);
    for (const topic of [...(topics?.keys() ?? [])]) {
      this.#rows.willChange(group, topic);
      topics?.delete(topic);
      this.#forgetGroup(topic, group);
      this.#rowCount -= 1;
    }
    this.#groups.delete(group);
  }

  /** Adds the first changes since the last call to `changes`; `nextChanges` returns the rest. */
  takeChanges(changes: StateChangeList): void {
    for (const { topic, groups } of this.#deletedTopics) {
      for (const group of groups) {
        // A row that also changed in another way is returned by `nextChanges`.
        if (!this.#rows.has(group, topic)) changes.delete(offsetRowKey(group, topic));
      }
    }
    this.#deletedTopics = [];
    this.#rows.take();
  }

  /** The next changes that the last `takeChanges` claimed, as of that call; null if none are left. */
  nextChanges(): StateChanges | null {
    return this.#rows.next(ROWS_PER_TURN);
  }

  /** Removes everything before the rows of a snapshot are restored. */
  reset(): void {
    this.#groups.clear();
    this.#byTopic.clear();
    this.#rows.clear();
    this.#beyondEnd.clear();
    this.#deletedTopics = [];
    this.#rowCount = 0;
  }

  restoreRow(value: Uint8Array): void {
    const row = ledgermq.machine.OffsetRow.decode(value);
    const offsets = this.#addRow(row.group ?? '', row.topic ?? '', readInt64(row.startedAt));
    (row.queueIds ?? []).forEach((queueId, position) => {
      offsets.set(queueId, readInt64(row.offsets?.[position]));
    });
  }

  /** Called when all rows of a snapshot and the queues are restored. */
  restored(): void {
    for (const offset of this.all()) this.#compareWithEnd(offset);
  }

  #noteForce(row: QueueOffsets, queueId: number, force: boolean): void {
    const queues = this.#forced.get(row);
    if (force) this.#forced.set(row, (queues ?? new Set<number>()).add(queueId));
    else queues?.delete(queueId);
  }

  #compareWithEnd(commit: ConsumerOffset): void {
    const { group, topic, queueId, offset } = commit;
    if (offset > this.#endOf(topic, queueId))
      this.#beyondEnd.set(`${offsetRowKey(group, topic)}/${queueId}`, commit);
  }

  #addRow(group: string, topic: string, startedAt: number): QueueOffsets {
    const topics = this.#groups.get(group) ?? new Map<string, QueueOffsets>();
    this.#groups.set(group, topics);
    const offsets = new QueueOffsets(startedAt);
    topics.set(topic, offsets);
    const groups = this.#byTopic.get(topic);
    if (groups === undefined) this.#byTopic.set(topic, new Set([group]));
    else groups.add(group);
    this.#rowCount += 1;
    return offsets;
  }

  #forgetGroup(topic: string, group: string): void {
    const groups = this.#byTopic.get(topic);
    groups?.delete(group);
    if (groups?.size === 0) this.#byTopic.delete(topic);
  }
}

function isValid(commit: ConsumerOffset): boolean {
  return (
    commit.offset >= 0 &&
    commit.queueId < machineLimits.topicQueuesMax &&
    nameWithinLimits(commit.group) &&
    nameWithinLimits(commit.topic)
  );
}
