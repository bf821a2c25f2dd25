import { ledgermq } from '#generated/command.js';
import type { SubscriptionGroupConfig, DataVersion, RetryPolicy } from '@ledgermq/protocol';
import { attributesWithinLimits, nameWithinLimits, normalizeAttributes } from './attributes.ts';
import { ChangedRows } from './changed-rows.ts';
import { CreatorCounts } from './creator-counts.ts';
import { initialDataVersion, nextDataVersion } from './data-version.ts';
import { machineLimits } from './machine-limits.ts';
import { readInt64 } from './proto-int64.ts';
import { rowPrefix, type StateChangeList, type StateChanges } from './state-row.ts';

export type { SubscriptionGroupConfig };

export type SubscriptionGroupChange = 'changed' | 'unchanged' | 'invalid' | 'limit-exceeded';

/** Origin and use of a group. */
export interface GroupHistory {
  /** Network address of the client that caused the creation; empty if unknown. */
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

export interface GroupCreation {
  /** True for creation on first use: an existing group is not changed. */
  readonly autoCreate: boolean;
  readonly timestamp: number;
  readonly creator?: string;
}

/** Rows encoded for a checkpoint in one event-loop iteration. */
const ROWS_PER_TURN = 1_000;

/** All consumer groups. Only the state machine modifies them. */
export class SubscriptionGroupTable {
  readonly #byName = new Map<string, GroupEntry>();
  readonly #creators = new CreatorCounts();
  readonly #rows = new ChangedRows((name, changes) => this.#writeRow(name, changes));
  #dataVersion: DataVersion = initialDataVersion;
  /** Number of groups that are not deleted. */
  #size = 0;
  #time = 0;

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

  /** Number of groups created on behalf of this client address. */
  createdBy(address: string): number {
    return this.#creators.of(address);
  }

  /** @param incarnation of the group if it is new */
  put(group: SubscriptionGroupConfig, creation: GroupCreation, incarnation = 0): SubscriptionGroupChange {
    const { groupName } = group;
    const { autoCreate, timestamp } = creation;
    if (!nameWithinLimits(groupName) || !attributesWithinLimits(group.attributes)) return 'invalid';
    const known = this.#byName.get(groupName);
    const lives = known !== undefined && !known.history.deleted;
    if (lives && autoCreate) return 'unchanged';
    if (!lives && this.#size >= machineLimits.subscriptionGroupsMax) return 'limit-exceeded';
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
  passTime(elapsedMs: number, used: readonly string[]): void {
    this.#time += elapsedMs;
    for (const name of used) {
      const entry = this.#byName.get(name);
      if (entry === undefined || entry.history.deleted) continue;
      this.#rows.willChange(name);
      this.#byName.set(name, { ...entry, history: { ...entry.history, usedAt: this.#time } });
    }
  }

  /**
   * Claims all changes so far for a checkpoint, which reads them with `nextChanges`. Returns false if there are none.
   */
  takeChanges(): boolean {
    return this.#rows.take();
  }

  /** The next changes that the last `takeChanges` claimed, as of that call; null if none are left. */
  nextChanges(): StateChanges | null {
    return this.#rows.next(ROWS_PER_TURN);
  }

  /** Removes everything before the rows of a snapshot are restored. */
  reset(): void {
    this.#byName.clear();
    this.#creators.clear();
    this.#rows.clear();
    this.#dataVersion = initialDataVersion;
    this.#size = 0;
    this.#time = 0;
  }

  restore(version: DataVersion, time: number): void {
    this.#dataVersion = version;
    this.#time = time;
  }

  restoreRow(value: Uint8Array): void {
    const row = ledgermq.machine.SubscriptionGroupConfig.decode(value);
    const { creator, declared, usedAt, deleted } = row.history ?? {};
    const history = {
      creator: creator ?? '',
      declared: declared ?? false,
      usedAt: readInt64(usedAt),
      deleted: deleted ?? false,
    };
    this.#set({ config: readSubscriptionGroup(row), history, incarnation: readInt64(row.incarnation) });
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
    this.#rows.willChange(name);
    this.#dataVersion = nextDataVersion(this.#dataVersion, timestamp);
  }

  #writeRow(name: string, changes: StateChangeList): void {
    const group = this.#byName.get(name);
    const key = rowPrefix.subscriptionGroup + name;
    if (group === undefined) {
      changes.delete(key);
    } else {
      const { config, history, incarnation } = group;
      changes.put(
        key,
        ledgermq.machine.SubscriptionGroupConfig.encode({
          ...subscriptionGroupToProto(config),
          history,
          ...(incarnation > 0 ? { incarnation } : {}),
        }).finish(),
      );
    }
  }
}

export function subscriptionGroupToProto(
  group: SubscriptionGroupConfig,
): ledgermq.machine.SubscriptionGroupConfig.$Properties {
  const { retryPolicy: policy } = group;
  return {
    ...group,
    retryPolicy: policy?.type === 'CUSTOMIZED' ? { ...policy, next: [...policy.next] } : policy,
  };
}

/** Fills in the defaults that protobuf omits. */
export function readSubscriptionGroup(
  proto: ledgermq.machine.SubscriptionGroupConfig.$Properties | null | undefined,
): SubscriptionGroupConfig {
  return {
    groupName: proto?.groupName ?? '',
    consumeEnable: proto?.consumeEnable ?? false,
    consumeFromMinEnable: proto?.consumeFromMinEnable ?? false,
    consumeBroadcastEnable: proto?.consumeBroadcastEnable ?? false,
    consumeMessageOrderly: proto?.consumeMessageOrderly ?? false,
    retryQueueNums: proto?.retryQueueNums ?? 0,
    retryMaxTimes: proto?.retryMaxTimes ?? 0,
    retryPolicy: proto?.retryPolicy ? readRetryPolicy(proto.retryPolicy) : null,
    brokerId: proto?.brokerId ?? 0,
    whichBrokerWhenConsumeSlowly: proto?.whichBrokerWhenConsumeSlowly ?? 0,
    notifyConsumerIdsChangedEnable: proto?.notifyConsumerIdsChangedEnable ?? false,
    groupSysFlag: proto?.groupSysFlag ?? 0,
    consumeTimeoutMinute: proto?.consumeTimeoutMinute ?? 0,
    attributes: normalizeAttributes(proto?.attributes),
  };
}

function readRetryPolicy(proto: ledgermq.machine.RetryPolicy.$Properties): RetryPolicy {
  const { type, next, initial, max, multiplier } = proto;
  return type === 'EXPONENTIAL'
    ? { type, initial: initial ?? 0, max: max ?? 0, multiplier: multiplier ?? 0 }
    : { type: 'CUSTOMIZED', next: next ?? [] };
}
