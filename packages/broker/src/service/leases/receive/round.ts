import { machineLimits } from '../../../machine/machine-limits.ts';
import type { GroupQueue } from '../../../machine/tables/leases/leased-queue.ts';
import type { GroupPort } from '../../../replica/group-port.ts';
import type { KeyCache } from '../../keys/key-cache.ts';
import type { KeyHold } from '../../keys/key-holds.ts';
import type { Allowance } from '../limits/delivery-limits.ts';
import type { LapsedLeases } from '../settle/lapsed-leases.ts';
import type { CopySubscriptions } from '../subscriptions/copy-subscriptions.ts';
import type { GroupSubscription } from '../subscriptions/group-subscription.ts';
import type { PlannedMove } from './backlog-mover.ts';
import type { ReceiveReader } from './receive-reader.ts';

/** The messages and bytes that one round reads at most, which takes a few milliseconds. */
const MESSAGES_MAX = 4_096;
const BYTES_MAX = 4 * 1024 * 1024;
const FULL = 'has too many unacknowledged messages';

/** The state that all queues of one `DispatchRound` share: what the round is given, what it may use, and what it has found. */
export interface Round {
  readonly inputs: RoundInputs;
  readonly budget: RoundBudget;
  readonly results: RoundResults;
}

/** The facts and services that a round is given. No field changes while the round lasts. */
export interface RoundInputs {
  readonly replica: GroupPort;
  readonly reader: ReceiveReader;
  readonly keys: KeyCache;
  readonly lapsed: LapsedLeases;
  /** The subscription in the topic. A queue of the retry topic has another; see `QueueView.subscription`. */
  readonly subscription: GroupSubscription;
  readonly copySubscriptions: CopySubscriptions;
  readonly group: string;
  /** The topic that the receives have asked for. */
  readonly topic: string;
  /** The strictest `Order` that the topic, the group or a live member asks for. */
  readonly order: number;
  /** The keys that wait for messages from before they moved to other queues. Null without an order, or if no such message is left. */
  readonly hold: KeyHold | null;
  /** What the group's concurrency and rate allow at the start of the round. Null if the group has no limits in the topic. */
  readonly allowance: Allowance | null;
  /** The start of the round by the group clock, ms. */
  readonly now: number;
  /** The number of this round in its `ReceiveQueue`, by which the queues take turns at being first. */
  readonly turn: number;
  /** Starts to move a message that has had its last attempt to the dead letters. */
  readonly exhausted: (groupQueue: GroupQueue, offset: number, lease: number) => void;
}

/** What a round may still use: work in this event-loop iteration, room in the lease table, and deliveries within the group's limits. */
export class RoundBudget {
  /** Messages that the group's concurrency and rate still allow. */
  allowed: number;
  /** Rows and cursors that the lease table still accepts from this group. */
  room: number;
  /** The limit from which `room` follows, as a clause for a refusal. */
  roomLimit: string;
  readonly #group: string;
  #byteRoom: number;
  #messages = 0;
  #bytes = 0;

  /**
   * @param nodeRoom the further leases that `nodeLeasesMax` allows
   * @param byteRoom the size of the further messages that the group may keep from retention
   */
  constructor({ replica, group, allowance }: RoundInputs, nodeRoom: number, byteRoom: number) {
    const { leases } = replica.tables;
    const groupRoom = machineLimits.groupLeasesMax - leases.countOf(group);
    this.allowed = allowance?.count ?? Infinity;
    this.room = Math.min(groupRoom, machineLimits.leasesMax - leases.count, nodeRoom);
    if (this.room === groupRoom) this.roomLimit = `group [${group}] ${FULL} (groupLeasesMax)`;
    else if (this.room === nodeRoom) this.roomLimit = `this node ${FULL} (nodeLeasesMax)`;
    else this.roomLimit = `this broker group ${FULL} (leasesMax)`;
    this.#group = group;
    this.#byteRoom = byteRoom;
    this.#checkBytes();
  }

  /** Whether the round has read enough for one event-loop iteration. */
  get spent(): boolean {
    return this.#messages >= MESSAGES_MAX || this.#bytes >= BYTES_MAX;
  }

  /** Counts work. Filtering and searching count as the number of messages that could be dispatched in the same time. */
  spend(messages: number, bytes: number): void {
    this.#messages += messages;
    this.#bytes += bytes;
  }

  /** Ends the work of this round, so that another round follows at once. */
  spendAll(): void {
    this.spend(MESSAGES_MAX, 0);
  }

  /** Counts a new row or cursor, and the bytes that it keeps from retention. */
  useRoom(bytes: number): void {
    this.room -= 1;
    this.#byteRoom -= bytes;
    this.#checkBytes();
  }

  #checkBytes(): void {
    if (this.#byteRoom > 0) return;
    this.room = 0;
    this.roomLimit = `the unacknowledged messages of group [${this.#group}] take too much disk space (heldBytesMax)`;
  }
}

/** What a round has found besides the messages in its plans. `ReceiveQueue` acts on these results when the round ends. */
export class RoundResults {
  /** The earliest time at which a further message may be available, by the group clock. */
  nextVisibleAt: number = Infinity;
  /** Whether some messages have to be read from disk first. */
  cold = false;
  /** The limit that has held back messages, as a clause for a refusal. Null if no limit has. */
  limit: string | null = null;
  /** Whether `WAITING_ROWS_MAX` has held back messages. That passes by itself, so no receive is refused. */
  crowded = false;
  /** Changes of filter backlogs, at most one for each queue. They are proposed after the receives. */
  readonly moves: PlannedMove[] = [];
  /** The rows to remove without a delivery, by queue. */
  readonly discarded: Map<GroupQueue, { offsets: number[]; leases: number[] }> = new Map();
  readonly #now: number;

  /** @param now the start of the round by the group clock */
  constructor(now: number) {
    this.#now = now;
  }

  /** Asks for another round at a time of the group clock at which a message may be available. */
  lookAgainAt(time: number): void {
    if (time > this.#now && time < this.nextVisibleAt) this.nextVisibleAt = time;
  }

  /** Marks a row for removal. Its message has succeeded, or was never attempted and is no longer wanted. */
  unwanted(groupQueue: GroupQueue, offset: number, lease: number): void {
    const rows = this.discarded.get(groupQueue) ?? { offsets: [], leases: [] };
    rows.offsets.push(offset);
    rows.leases.push(lease);
    this.discarded.set(groupQueue, rows);
  }

  /** Adopts the pending disk read and the wake-up time of a trial round. */
  include(trial: RoundResults): void {
    this.cold ||= trial.cold;
    this.nextVisibleAt = Math.min(this.nextVisibleAt, trial.nextVisibleAt);
  }
}
