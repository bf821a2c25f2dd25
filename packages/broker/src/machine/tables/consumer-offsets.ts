import { ledgermq } from '#generated/command.js';
import { isSystemGroup } from '@ledgermq/protocol';
import { nameWithinLimits } from '../attributes.ts';
import type { CommandOf, ConsumerOffset, OffsetCommit } from '../command.ts';
import { NO_ORIGIN, stillExists, type Incarnations } from '../incarnation.ts';
import type { KeyEpochTable } from './key-epochs.ts';
import { machineLimits } from '../machine-limits.ts';
import { withMissed, type MissedCount } from './missed-counts.ts';
import { addJump, jumpOf, type QueueJumps, type StoredJump } from './offset-jumps.ts';
import type { Encodable, Plain } from '../proto-fields.ts';
import {
  changedIf,
  pairKey,
  RESTORED_PER_TURN,
  RowTable,
  type StateChanges,
  splitPairKey,
  type CommandReply,
  type Commands,
  type DecodedRow,
  type Pausing,
} from '../table.ts';
import { LimitTable } from './table-limits.ts';

export type { ConsumerOffset };

type Row = ledgermq.machine.OffsetRow;

interface Needs {
  readonly topics: Incarnations;
  readonly groups: Incarnations;
  readonly leases: {
    of(group: string, topic: string, queueId: number): { readonly next: number } | undefined;
    offsetStored(commit: ConsumerOffset, force: boolean, offsets: ConsumerOffsetTable): void;
    deleteQueuesIn(group: string, topic: string): void;
  };
}

/** Rows of deleted topics that a checkpoint removes in one event-loop iteration. */
const PURGED_PER_TURN = 2_000;

/**
 * The groups with offsets in one topic. There may be tens of thousands, so deleting the topic only hides their rows. The next
 * checkpoint claims them and removes them in small batches.
 */
class TopicGroups extends Set<string> {
  readonly topic: string;
  state: 'live' | 'deleted' | 'claimed' = 'live';

  constructor(topic: string) {
    super();
    this.topic = topic;
  }
}

/** Next offset of each queue, for one group and topic. */
class QueueOffsets extends Map<number, number> {
  readonly key: string;
  readonly of: TopicGroups;
  /** Wall-clock time of the group's first commit in the topic, ms; 0 if that was before cluster version 3. */
  readonly startedAt: number;
  /** Most groups have none. */
  jumps: QueueJumps | null = null;
  /** By queue id. Most groups have none. */
  missed: Map<number, MissedCount> | null = null;
  /** By queue id; see `PassRejected` in command.proto. Most groups have none. */
  rejectedTo: Map<number, number> | null = null;

  constructor(key: string, of: TopicGroups, startedAt: number) {
    super();
    this.key = key;
    this.of = of;
    this.startedAt = startedAt;
  }
}

/** The next offset of a queue; 0 for a queue without messages. */
type QueueEnd = (topic: string, queueId: number) => number;

/** Committed consumer offsets. */
export class ConsumerOffsetTable extends RowTable<Row> {
  /** Includes hidden rows. */
  #groups = new Map<string, Map<string, QueueOffsets>>();
  /** Groups by topic: topics may be deleted in the thousands, and there may be tens of thousands of groups. */
  #byTopic = new Map<string, TopicGroups>();
  /** The deleted topics that have hidden rows, oldest first. */
  readonly #deleted = new Set<TopicGroups>();
  #rowCount = 0;
  /** The topics that groups have left since the last `takeLeft`. */
  readonly #left: string[] = [];
  readonly #endOf: QueueEnd;
  readonly #limits: LimitTable;
  /**
   * Offsets that were beyond the end of their queue when they were committed, by row and queue. Not part of the
   * replicated state.
   */
  readonly #beyondEnd = new Map<string, ConsumerOffset>();
  /** Queues whose last commit was forced, by row. Not part of the replicated state. */
  readonly #forced = new WeakMap<QueueOffsets, Set<number>>();

  readonly commands: Commands<
    'commitOffsets' | 'deleteOffsets' | 'countMissed' | 'passRejected',
    Needs & { keyEpochs: Pick<KeyEpochTable, 'offsetReset'> }
  > = {
    deleteOffsets: {
      apply: ({ group, topic }, { leases, keyEpochs }, { incarnation }) => {
        if (this.#row(group, topic) === undefined) return 'unchanged';
        // A later consumer may read the earlier epochs again.
        keyEpochs.offsetReset(group, topic, incarnation);
        leases.deleteQueuesIn(group, topic);
        this.#remove(group, topic);
        return 'changed';
      },
    },
    commitOffsets: {
      apply: ({ commits, force }, tables, { incarnation }) => {
        let reply: CommandReply = 'unchanged';
        for (const commit of commits) {
          const jumps = force || commit.mayFollowConsumption === true;
          const leasedTo = jumps ? tables.leases.of(commit.group, commit.topic, commit.queueId)?.next : 0;
          const change = isCurrent(commit, tables) ? this.commit(commit, force, leasedTo) : 'invalid';
          if (change !== 'unchanged') reply = change;
          if (change === 'changed' || change === 'unchanged') tables.leases.offsetStored(commit, force, this);
          if (force && commit.by !== undefined)
            tables.keyEpochs.offsetReset(commit.group, commit.topic, incarnation);
        }
        return reply;
      },
    },
    countMissed: {
      apply: (command, { topics }) =>
        changedIf(
          topics.incarnationOf(command.topic) === command.topicIncarnation && this.#countMissed(command),
        ),
    },
    passRejected: {
      apply: (command, { topics }) =>
        changedIf(topics.incarnationOf(command.topic) === command.topicIncarnation && this.#pass(command)),
    },
  };

  constructor(endOf: QueueEnd, limits: LimitTable = new LimitTable()) {
    super('offset/', ledgermq.machine.OffsetRow);
    this.#endOf = endOf;
    this.#limits = limits;
  }

  /** The next queue offset that the group will consume; undefined if it never committed one. */
  get(group: string, topic: string, queueId: number): number | undefined {
    return this.#row(group, topic)?.get(queueId);
  }

  /** See `QueueOffsets.startedAt`; undefined if the group has no offset in the topic. */
  startedAt(group: string, topic: string): number | undefined {
    return this.#row(group, topic)?.startedAt;
  }

  /** The last jumps of a group in a queue, oldest first. They explain why it has not received a message. */
  jumpsOf(group: string, topic: string, queueId: number): readonly StoredJump[] {
    return this.#row(group, topic)?.jumps?.get(queueId) ?? [];
  }

  /** Undefined if nothing was counted in this queue. */
  missedIn(group: string, topic: string, queueId: number): MissedCount | undefined {
    return this.#row(group, topic)?.missed?.get(queueId);
  }

  /** The group's filters have rejected the messages from its offset up to this one; 0 if that is not known of any. */
  rejectedTo(group: string, topic: string, queueId: number): number {
    return this.#row(group, topic)?.rejectedTo?.get(queueId) ?? 0;
  }

  /** Whether the last commit was forced, as a reset is. False for an offset that was restored from a checkpoint or snapshot. */
  wasForced(group: string, topic: string, queueId: number): boolean {
    const row = this.#row(group, topic);
    return row !== undefined && this.#forced.get(row)?.has(queueId) === true;
  }

  /** Number of queues of the topic in which the group has committed an offset. */
  queueCount(group: string, topic: string): number {
    return this.#row(group, topic)?.size ?? 0;
  }

  /** Committed offsets by queue. */
  queuesOf(group: string, topic: string): Iterable<readonly [queueId: number, offset: number]> {
    return this.#row(group, topic) ?? [];
  }

  /** All offsets, in the order of the first commit. */
  *all(): IterableIterator<ConsumerOffset> {
    for (const [group, topics] of this.#groups) {
      for (const [topic, offsets] of topics) {
        if (offsets.of.state !== 'live') continue;
        for (const [queueId, offset] of offsets) yield { group, topic, queueId, offset };
      }
    }
  }

  /** Groups with committed offsets. */
  *groups(): IterableIterator<string> {
    for (const [group, rows] of this.#groups) {
      for (const { of } of rows.values()) {
        if (of.state !== 'live') continue;
        yield group;
        break;
      }
    }
  }

  /** Groups that have committed an offset in any queue of the topic. */
  groupsOf(topic: string): Iterable<string> {
    return this.#byTopic.get(topic) ?? [];
  }

  /** Number of topics for which the group has committed an offset. */
  topicCount(group: string): number {
    return this.#deleted.size === 0 ? (this.#groups.get(group)?.size ?? 0) : this.topicsOf(group).length;
  }

  /** Topics for which the group has committed an offset. */
  topicsOf(group: string): string[] {
    const topics: string[] = [];
    for (const { of } of this.#groups.get(group)?.values() ?? [])
      if (of.state === 'live') topics.push(of.topic);
    return topics;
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
   *
   * @param leasedTo see `jumpOf`
   */
  commit(commit: ConsumerOffset, force: boolean, leasedTo: number = 0): CommandReply {
    const { group, topic, queueId, offset } = commit;
    if (!isValid(commit)) return 'invalid';
    const known = this.#row(group, topic);
    if (known === undefined && this.#rowCount >= this.#limits.current.offsetRowsMax) return 'limit-exceeded';
    const old = known?.get(queueId);
    if (known?.rejectedTo && (force || offset >= (known.rejectedTo.get(queueId) ?? Infinity))) {
      this.willChange(known.key);
      known.rejectedTo.delete(queueId);
    }
    // Behind an unfinished message, a reset takes a group back without changing its offset.
    const repeatsLeased = force && commit.keepsLeases === true && leasedTo > offset;
    if ((old === offset && !repeatsLeased) || (old !== undefined && old > offset && !force)) {
      if (force && known !== undefined) this.#noteForce(known, queueId, true);
      return 'unchanged';
    }
    // A hidden row may be in the way.
    if (known === undefined) this.#remove(group, topic);
    const key = known?.key ?? pairKey(group, topic);
    this.willChange(key);
    const row = known ?? this.#add(group, topic, key, commit.timestamp ?? 0);
    row.set(queueId, offset);
    const jump = jumpOf(commit, force, old, leasedTo);
    if (jump !== null) addJump((row.jumps ??= new Map()), jump);
    this.#noteForce(row, queueId, force);
    this.#compareWithEnd(commit);
    return 'changed';
  }

  deleteTopic(topic: string): void {
    const groups = this.#byTopic.get(topic);
    if (groups === undefined) return;
    groups.state = 'deleted';
    this.#byTopic.delete(topic);
    this.#deleted.add(groups);
    this.#rowCount -= groups.size;
  }

  deleteGroup(group: string): void {
    for (const topic of this.topicsOf(group)) this.#remove(group, topic);
  }

  /** The topics in which the offsets of an application's group were deleted since the last call; null if there are none. */
  takeLeft(): string[] | null {
    return this.#left.length === 0 ? null : this.#left.splice(0);
  }

  override takeChanges(): void {
    super.takeChanges();
    for (const groups of this.#deleted) groups.state = 'claimed';
  }

  /** No row is encoded until the claimed hidden ones are gone; the changes are empty meanwhile. */
  override nextChanges(): StateChanges | null {
    let left = PURGED_PER_TURN;
    for (const groups of this.#deleted) {
      if (groups.state !== 'claimed') break;
      for (const group of groups) {
        if (left === 0) return { puts: [], deletes: [] };
        left -= 1;
        this.#remove(group, groups.topic);
      }
    }
    return super.nextChanges();
  }

  *inspectRestored(): Pausing {
    let done = 0;
    for (const offset of this.all()) {
      this.#compareWithEnd(offset);
      done += 1;
      if (done % RESTORED_PER_TURN === 0) yield;
    }
  }

  override *prepareRestore(rows: readonly DecodedRow<Row>[]): Pausing<() => void> {
    const next = yield* this.fill(new ConsumerOffsetTable(this.#endOf), rows);
    return () => {
      this.reset();
      this.#groups = next.#groups;
      this.#byTopic = next.#byTopic;
      this.#rowCount = next.#rowCount;
    };
  }

  protected rowOf(key: string): Encodable<Row> | undefined {
    const [group, topic] = splitPairKey(key);
    const row = this.#groups.get(group)?.get(topic);
    if (row === undefined) return undefined;
    const jumps = [...(row.jumps?.values() ?? [])].flat();
    const rejectedTo = row.rejectedTo?.size
      ? Array.from(row.keys(), (id) => row.rejectedTo?.get(id) ?? 0)
      : [];
    return {
      group,
      topic,
      queueIds: [...row.keys()],
      offsets: [...row.values()],
      startedAt: row.startedAt,
      jumps,
      missed: [...(row.missed?.values() ?? [])],
      rejectedTo,
    };
  }

  protected addRow({
    group,
    topic,
    queueIds,
    offsets,
    startedAt,
    jumps,
    missed,
    rejectedTo,
  }: Plain<Row>): void {
    const row = this.#add(group, topic, pairKey(group, topic), startedAt);
    queueIds.forEach((queueId, position) => row.set(queueId, offsets[position] ?? 0));
    for (const jump of jumps) addJump((row.jumps ??= new Map()), jump);
    for (const count of missed) (row.missed ??= new Map()).set(count.queueId, count);
    for (const [at, to] of rejectedTo.entries())
      if (to > 0) (row.rejectedTo ??= new Map()).set(queueIds[at] ?? 0, to);
  }

  protected clear(): void {
    this.#groups.clear();
    this.#byTopic.clear();
    this.#deleted.clear();
    this.#beyondEnd.clear();
    this.#rowCount = 0;
  }

  #countMissed(command: CommandOf<'countMissed'>): boolean {
    const { group, topic, queueId } = command;
    const row = this.#row(group, topic);
    const count = row?.has(queueId) === true ? withMissed(row.missed?.get(queueId), command) : null;
    if (row === undefined || count === null) return false;
    this.willChange(row.key);
    (row.missed ??= new Map()).set(queueId, count);
    return true;
  }

  #pass({ group, topic, queueId, from, to }: CommandOf<'passRejected'>): boolean {
    const row = this.#row(group, topic);
    if (row?.get(queueId) !== from || to <= (row.rejectedTo?.get(queueId) ?? from)) return false;
    this.willChange(row.key);
    (row.rejectedTo ??= new Map()).set(queueId, to);
    return true;
  }

  #noteForce(row: QueueOffsets, queueId: number, force: boolean): void {
    const queues = this.#forced.get(row);
    if (force) this.#forced.set(row, (queues ?? new Set<number>()).add(queueId));
    else queues?.delete(queueId);
  }

  #compareWithEnd(commit: ConsumerOffset): void {
    const { group, topic, queueId, offset } = commit;
    if (offset > this.#endOf(topic, queueId))
      this.#beyondEnd.set(`${pairKey(group, topic)}/${queueId}`, commit);
  }

  #row(group: string, topic: string): QueueOffsets | undefined {
    const row = this.#groups.get(group)?.get(topic);
    return row?.of.state === 'live' ? row : undefined;
  }

  #add(group: string, topic: string, key: string, startedAt: number): QueueOffsets {
    const groups = this.#byTopic.get(topic) ?? new TopicGroups(topic);
    const row = new QueueOffsets(key, groups, startedAt);
    this.#groups.set(group, (this.#groups.get(group) ?? new Map<string, QueueOffsets>()).set(topic, row));
    this.#byTopic.set(topic, groups.add(group));
    this.#rowCount += 1;
    return row;
  }

  /** Removes a row, hidden or not, if there is one. */
  #remove(group: string, topic: string): void {
    const topics = this.#groups.get(group);
    const row = topics?.get(topic);
    if (topics === undefined || row === undefined) return;
    const { key, of: groups } = row;
    if (groups.state === 'claimed') this.claim(key);
    else this.willChange(key);
    if (topics.size === 1) this.#groups.delete(group);
    else topics.delete(topic);
    groups.delete(group);
    if (groups.state === 'live') this.#rowCount -= 1;
    if (groups.state === 'live' && !isSystemGroup(group)) this.#left.push(topic);
    if (groups.size > 0) return;
    if (groups.state === 'live') this.#byTopic.delete(topic);
    else this.#deleted.delete(groups);
  }
}

/**
 * The topic or the group may have been deleted after the commit was proposed. Storing the offset would make a group skip
 * messages that it has not consumed.
 */
function isCurrent(commit: OffsetCommit, { topics, groups }: Needs): boolean {
  const { topic, group, topicIncarnation = NO_ORIGIN, groupIncarnation } = commit;
  return (
    stillExists(topics, topic, topicIncarnation) &&
    (groupIncarnation === undefined || stillExists(groups, group, groupIncarnation))
  );
}

function isValid(commit: ConsumerOffset): boolean {
  return (
    commit.offset >= 0 &&
    commit.queueId < machineLimits.topicQueuesMax &&
    nameWithinLimits(commit.group) &&
    nameWithinLimits(commit.topic)
  );
}
