import { ledgermq } from '#generated/command.js';
import { retryTopicOf, type DataVersion, type SubscriptionGroupConfig } from '@ledgermq/protocol';
import { attributesWithinLimits, nameWithinLimits } from '../attributes.ts';
import { ChangedNames } from './changed-names.ts';
import { readGroupConfig, type Creation } from '../command.ts';
import type { ConsumerOffsetTable } from './consumer-offsets.ts';
import { CreatorCounts } from './creator-counts.ts';
import { initialDataVersion, nextDataVersion } from './data-version.ts';
import { hasExpired } from './group-expiry.ts';
import type { Encodable, Plain } from '../proto-fields.ts';
import {
  changedIf,
  RowTable,
  type CommandReply,
  type Commands,
  type DecodedRow,
  type Pausing,
  type MachineRow,
  type MachineRowFields,
} from '../table.ts';
import { LimitTable } from './table-limits.ts';
import type { TopicTable } from './topics.ts';

export type { SubscriptionGroupConfig };

/** Origin and use of a group. */
export interface GroupHistory {
  /** User ("User:NAME") or network address of the client that caused the creation; empty if unknown. */
  readonly creator: string;
  /** Created or changed by an administrator, so that it never expires. */
  readonly declared: boolean;
  /** Group time of the last use. */
  readonly usedAt: number;
  /** Whether the group is deleted and only its consumer offsets are left. */
  readonly deleted: boolean;
}

interface GroupEntry {
  readonly config: SubscriptionGroupConfig;
  readonly history: GroupHistory;
  /** See `Incarnations`. */
  readonly incarnation: number;
}

type Row = ledgermq.machine.SubscriptionGroupConfig;
type GroupCommand =
  | 'putSubscriptionGroup'
  | 'deleteSubscriptionGroup'
  | 'passGroupTime'
  | 'expireSubscriptionGroups';

interface Needs {
  readonly topics: TopicTable;
  readonly offsets: ConsumerOffsetTable;
  readonly leases: { deleteGroup(name: string): void; deleteTopic(name: string): void };
}

/** For rows of releases that kept no history: created on first use, and not used since. */
const NO_HISTORY: GroupHistory = { creator: '', declared: false, usedAt: 0, deleted: false };

/** All consumer groups. */
export class SubscriptionGroupTable extends RowTable<Row> {
  /** The groups that were created, configured or deleted. */
  readonly changes: ChangedNames = new ChangedNames();
  readonly #limits: LimitTable;
  #byName = new Map<string, GroupEntry>();
  #creators = new CreatorCounts();
  #dataVersion: DataVersion = initialDataVersion;
  /** Number of groups that are not deleted. */
  #size = 0;
  #time = 0;

  readonly commands: Commands<GroupCommand, Needs> = {
    putSubscriptionGroup: {
      apply: (command, _, { incarnation }) => this.put(command.group, command, incarnation),
    },
    deleteSubscriptionGroup: {
      apply: ({ groupName, cleanOffset, timestamp }, tables) =>
        this.#deleteWithData(groupName, cleanOffset, timestamp, tables),
    },
    passGroupTime: {
      apply: ({ elapsedMs, used }) => this.passTime(elapsedMs, used),
    },
    expireSubscriptionGroups: {
      apply: (command, tables) => {
        const expired = command.names.filter((name) => hasExpired(name, command, this, tables.offsets));
        for (const name of expired) this.#deleteWithData(name, true, command.timestamp, tables);
        return changedIf(expired.length > 0);
      },
    },
  };

  constructor(limits: LimitTable = new LimitTable()) {
    super('group/', ledgermq.machine.SubscriptionGroupConfig, 1_000);
    this.#limits = limits;
  }

  get(name: string): SubscriptionGroupConfig | undefined {
    const entry = this.#byName.get(name);
    return entry === undefined || entry.history.deleted ? undefined : entry.config;
  }

  *all(): IterableIterator<SubscriptionGroupConfig> {
    for (const { config, history } of this.#byName.values()) if (!history.deleted) yield config;
  }

  incarnationOf(name: string): number | undefined {
    const entry = this.#byName.get(name);
    return entry === undefined || entry.history.deleted ? undefined : entry.incarnation;
  }

  /** Also returns the history of deleted groups whose offsets are left. */
  history(name: string): GroupHistory | undefined {
    return this.#byName.get(name)?.history;
  }

  *histories(): IterableIterator<readonly [string, GroupHistory]> {
    for (const [name, { history }] of this.#byName) yield [name, history];
  }

  get size(): number {
    return this.#size;
  }

  get dataVersion(): DataVersion {
    return this.#dataVersion;
  }

  /** Group time: how long the broker group has had a master, ms. */
  get time(): number {
    return this.#time;
  }

  /** Number of groups created on behalf of this user or client address. */
  createdBy(creator: string): number {
    return this.#creators.of(creator);
  }

  /** @param incarnation of the group if it is new */
  put(group: SubscriptionGroupConfig, creation: Creation, incarnation = 0): CommandReply {
    const { groupName } = group;
    const { autoCreate, timestamp } = creation;
    if (!nameWithinLimits(groupName) || !attributesWithinLimits(group.attributes)) return 'invalid';
    const known = this.#byName.get(groupName);
    const lives = known !== undefined && !known.history.deleted;
    if (lives && autoCreate) return 'unchanged';
    if (!lives && this.#size >= this.#limits.current.subscriptionGroupsMax) return 'limit-exceeded';
    this.#changing(groupName, timestamp);
    const creator = lives ? known.history.creator : (creation.creator ?? '');
    this.#set({
      config: group,
      history: { creator, declared: !autoCreate, usedAt: this.#time, deleted: false },
      incarnation: lives ? known.incarnation : incarnation,
    });
    return 'changed';
  }

  /** @param offsetsLeft whether the group's offsets are kept; then its time of last use is kept as well */
  delete(name: string, offsetsLeft: boolean, timestamp: number): boolean {
    const known = this.#byName.get(name);
    if (known === undefined) return false;
    const lived = !known.history.deleted;
    if (!lived && offsetsLeft) return false;
    this.#changing(name, timestamp);
    this.#remove(name);
    if (offsetsLeft) {
      const history = { creator: '', declared: false, usedAt: this.#time, deleted: true };
      this.#set({ ...known, history });
    }
    return lived;
  }

  /** Advances group time and records which groups were in use. */
  passTime(elapsedMs: number, used: readonly string[]): CommandReply {
    this.#time += elapsedMs;
    for (const name of used) {
      const entry = this.#byName.get(name);
      if (entry === undefined || entry.history.deleted) continue;
      this.willChange(name);
      this.#byName.set(name, { ...entry, history: { ...entry.history, usedAt: this.#time } });
    }
    return 'changed';
  }

  machineRow(): MachineRowFields {
    return { subscriptionGroups: this.#dataVersion, groupTime: this.#time };
  }

  restored(row: MachineRow): void {
    this.#dataVersion = { ...initialDataVersion, ...row.subscriptionGroups };
    this.changes.replaced();
    this.#time = row.groupTime;
  }

  override *prepareRestore(rows: readonly DecodedRow<Row>[]): Pausing<() => void> {
    const next = yield* this.fill(new SubscriptionGroupTable(), rows);
    return () => {
      this.reset();
      this.#byName = next.#byName;
      this.#creators = next.#creators;
      this.#size = next.#size;
    };
  }

  protected rowOf(name: string): Encodable<Row> | undefined {
    const entry = this.#byName.get(name);
    return entry && { ...entry.config, history: entry.history, incarnation: entry.incarnation };
  }

  protected addRow(row: Plain<Row>): void {
    this.#set({
      config: readGroupConfig(row),
      history: row.history ?? NO_HISTORY,
      incarnation: row.incarnation,
    });
  }

  protected clear(): void {
    this.#byName.clear();
    this.#creators.clear();
    this.#size = 0;
  }

  /** `cleanOffset` also deletes the group's retry topic. The dead letter topic is kept, because operators read it. */
  #deleteWithData(
    name: string,
    cleanOffset: boolean,
    timestamp: number,
    { topics, offsets, leases }: Needs,
  ): CommandReply {
    const hadOffsets = offsets.topicCount(name) > 0;
    leases.deleteGroup(name);
    if (cleanOffset) {
      leases.deleteTopic(retryTopicOf(name));
      offsets.deleteGroup(name);
      topics.delete(retryTopicOf(name), timestamp, offsets);
    }
    const lived = this.delete(name, hadOffsets && !cleanOffset, timestamp);
    return changedIf(lived || (cleanOffset && hadOffsets));
  }

  #set(entry: GroupEntry): void {
    const { groupName } = entry.config;
    this.#remove(groupName);
    this.#byName.set(groupName, entry);
    if (entry.history.deleted) return;
    this.#size += 1;
    this.#creators.add(entry.history.creator);
  }

  #remove(name: string): void {
    const entry = this.#byName.get(name);
    this.#byName.delete(name);
    if (entry === undefined || entry.history.deleted) return;
    this.#size -= 1;
    this.#creators.remove(entry.history.creator);
  }

  #changing(name: string, timestamp: number): void {
    this.willChange(name);
    this.#dataVersion = nextDataVersion(this.#dataVersion, timestamp);
    this.changes.add(name);
  }
}
