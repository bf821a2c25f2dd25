import { Turns, type Clock, type Logger, type TimerHandle } from '@ledgermq/platform';
import type { LogIndex, SnapshotMeta } from '@ledgermq/raft';
import { QueueUnits, type Disk, type ConsumeQueueStore } from '@ledgermq/store';
import { BackupHolds, type HoldWish } from './backup-holds.ts';
import {
  cleaningMode,
  dropPoints,
  expiredBefore,
  relocationPoint,
  reservedMs,
  retentionRuleDefaults,
  rulesOnDisk,
  type CleaningMode,
  type DropInput,
  type RetentionRules,
} from './retention-policy.ts';
import type { SlowestWallClock } from './slowest-wall-clock.ts';
import type { Census } from './waiting-census.ts';
import type { Faults } from '../../metrics/faults.ts';

export interface LogRetentionConfig extends RetentionRules {
  /** Time between two runs, ms. */
  readonly cleanResourceInterval: number;
  /** Time before the first run unless the disk is too full for sends, ms. */
  readonly firstCleanDelay: number;
}

export const logRetentionDefaults: LogRetentionConfig = Object.freeze({
  ...retentionRuleDefaults,
  cleanResourceInterval: 10_000,
  firstCleanDelay: 60_000,
});

export interface LogRetentionPorts {
  readonly log: {
    firstIndex(): LogIndex;
    startAddress(): number;
    endAddress(): number;
    dropBefore(index: LogIndex, snapshotIndex: LogIndex): Promise<LogIndex>;
  };
  readonly snapshots: {
    list(): readonly SnapshotMeta[];
    prune(firstIndex: LogIndex, spare: boolean): Promise<void>;
  };
  /** The current ConsumeQueue. Installing a snapshot replaces the object. */
  readonly consumeQueues: () => ConsumeQueueStore;
  /**
   * Log address of the first message that is still needed, because it is delayed or belongs to an open transaction; the
   * end of the applied log if there is none.
   */
  readonly neededFrom: () => number;
  /** The same for leased messages; see `LeasedLog.first`. Default: there are none. */
  readonly leasedFrom?: () => Promise<number>;
  /** Resolves when the entries applied so far are on disk. */
  readonly appliedDurable: () => Promise<void>;
  /** Measures the waiting messages between these addresses of snapshots; null if the state was replaced meanwhile. */
  readonly census: (addresses: readonly number[]) => Promise<Census | null>;
  /** Index of the last entry covered by a durable checkpoint. Later entries are still needed for recovery. */
  readonly checkpointIndex: () => LogIndex;
  /** Called when the beginning of the log was deleted. */
  readonly onDropped: () => void;
  /** Whether the disk is too full for sends. */
  readonly refusesSends: () => boolean;
  /** Takes the snapshot that is missing if the last one failed, or if the interval was longer then. */
  readonly takeOverdueSnapshot: () => void;
  readonly disk: Pick<Disk, 'freeBytes' | 'totalBytes'>;
  readonly directory: string;
  /** Converts a time to the local hour, 0 to 23. */
  readonly localHour: (now: number) => number;
  /** See `restoredSince`. Default: the group was never restored. */
  readonly restoredSince?: (time: number) => boolean;
  /** Determines the age of messages. */
  readonly slowestWall: Pick<SlowestWallClock, 'now'>;
  readonly clock: Pick<Clock, 'now' | 'monotonic' | 'immediate' | 'setTimer' | 'clearTimer'>;
  readonly logger: Logger;
  readonly faults: Faults;
}

/** Queues checked in one event-loop iteration. */
const QUEUES_PER_TURN = 256;
/** Runs between the regular ones, while a relocation is awaited. */
const FOLLOW_UP_MS = 200;
const FOLLOW_UPS_MAX = 25;

/**
 * Deletes the oldest part of the log according to the retention rules, regularly and after each snapshot. It deletes
 * only up to a snapshot. So the state can always be rebuilt from that snapshot and the log, and a follower that needs
 * deleted entries gets the snapshot instead. As in RocketMQ, unconsumed messages are deleted too.
 *
 * Delayed, leased and open half messages are kept: the part of the log that contains one is deleted only after the
 * master has stored it again at the end of the log. A member that gets the oldest snapshot has only the log after it,
 * so no such message may precede that snapshot either. Each run asks the state anew where they are: an address that was
 * remembered may belong to entries that a promotion has discarded since.
 */
export class LogRetention {
  readonly #config: LogRetentionConfig;
  readonly #ports: LogRetentionPorts;
  readonly #units: QueueUnits = new QueueUnits(1);
  readonly #holds: BackupHolds;
  #timer: TimerHandle | null = null;
  #running: Promise<void> | null = null;
  /** Log address up to which the first offsets of all queues have been updated. */
  #raisedTo = -1;
  #heldUpTo = 0;
  #deletingTo = 0;
  /** On a nearly full disk: the address up to which messages are being relocated, step by step; otherwise 0. */
  #movingTo = 0;
  #followUpTimer: TimerHandle | null = null;
  /** Since the last deletion. */
  #followUps = 0;
  #atAnyHour = false;
  #stopped = false;

  constructor(config: LogRetentionConfig, ports: LogRetentionPorts) {
    this.#config = config;
    this.#ports = ports;
    this.#holds = new BackupHolds(ports.clock);
  }

  start(): void {
    this.#schedule(this.#config.firstCleanDelay);
  }

  /**
   * Log address up to which this member would delete its log if the messages that wait there were relocated; 0 if no
   * message blocks deletion, or if relocating would free too little.
   */
  get heldUpTo(): number {
    return this.#heldUpTo;
  }

  /** A message before this address is deleted, or may be by the current run even if it is taken now. */
  get deletingTo(): number {
    return Math.max(this.#deletingTo, this.#ports.log.startAddress());
  }

  /**
   * Deletes what the rules allow. Concurrent calls share one run. Never rejects: errors are logged and the next run
   * tries again.
   */
  enforce(): Promise<void> {
    this.#running ??= this.#enforce()
      .catch((error: unknown) => {
        this.#ports.faults.report('retention', 'cannot delete old log segments, retrying later', error);
      })
      .finally(() => {
        this.#running = null;
        this.#deletingTo = 0;
        this.#followUp();
      });
    return this.#running;
  }

  /** Deletes expired messages now, whatever the hour. Never rejects. */
  async deleteExpired(): Promise<void> {
    await this.#running;
    this.#atAnyHour = true;
    await this.enforce();
    this.#atAnyHour = false;
  }

  /** See `BackupHolds.change`. Resolves when no deletion is under way any more, so the log then begins where it will stay. */
  async hold(wish: HoldWish): Promise<boolean> {
    const isAccepted = this.#holds.change(wish);
    await this.#running;
    // The next backup may come before the next regular run.
    if (wish.release && this.#holds.hasDeferred) await this.enforce();
    return isAccepted;
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    if (this.#timer !== null) this.#ports.clock.clearTimer(this.#timer);
    this.#timer = null;
    this.#followUp();
    await this.#running;
  }

  /** Until a step is deleted its messages take twice their space, so that does not wait for the next regular run. */
  #followUp(): void {
    const { clock } = this.#ports;
    if (this.#followUpTimer !== null) clock.clearTimer(this.#followUpTimer);
    this.#followUpTimer = null;
    if (this.#stopped || this.#movingTo === 0 || this.#followUps >= FOLLOW_UPS_MAX) return;
    this.#followUps += 1;
    this.#followUpTimer = clock.setTimer(FOLLOW_UP_MS, () => {
      if (this.#isForced()) void this.enforce();
    });
  }

  #isForced(): boolean {
    try {
      return this.#mode() === 'forced';
    } catch {
      // The next regular run meets the same error of the disk, and reports it.
      return false;
    }
  }

  #schedule(untilRunMs: number): void {
    const { cleanResourceInterval } = this.#config;
    const ms = Math.min(untilRunMs, cleanResourceInterval);
    this.#timer = this.#ports.clock.setTimer(ms, () => {
      if (this.#stopped) return;
      this.#schedule(untilRunMs - ms || cleanResourceInterval);
      const isFull = this.#ports.refusesSends();
      // Without sends the log does not reach the position of the next snapshot.
      if (isFull) this.#ports.takeOverdueSnapshot();
      if (isFull || ms === untilRunMs) void this.enforce();
    });
  }

  async #enforce(): Promise<void> {
    const { log, snapshots } = this.#ports;
    if (this.#stopped) return;
    // After a crash or an installed snapshot, queues may still start before the log does.
    if (this.#raisedTo !== log.startAddress()) await this.#raiseMinOffsets();
    const mode = this.#mode();
    const input = await this.#dropInput(mode);
    const movingTo = this.#movingTo;
    this.#movingTo = 0;
    this.#heldUpTo = input === null ? 0 : await this.#drop(input, movingTo);
    if (!this.#stopped) await snapshots.prune(log.firstIndex(), mode !== 'forced');
  }

  /** Deletes as much as the rules and the waiting messages allow. Returns the new `heldUpTo`. */
  async #drop(input: Required<DropInput>, movingTo: number): Promise<number> {
    const { log, logger } = this.#ports;
    const { snapshots, mode, waiting } = input;
    const points = dropPoints(this.#rulesOnDisk(), input);
    const last = points.at(-1);
    if (last === undefined) return 0;
    const before = log.firstIndex();
    this.#deletingTo = last.position.address;
    const leasedFrom = (await this.#ports.leasedFrom?.()) ?? Infinity;
    // A snapshot may have been installed meanwhile.
    if (this.#stopped || log.firstIndex() !== before) return 0;
    const neededFrom = Math.min(this.#ports.neededFrom(), leasedFrom);
    const isFree = ({ position }: SnapshotMeta): boolean => position.address <= neededFrom;
    const lastFree = snapshots.findLast(isFree);
    const free = points.filter(isFree);
    // If a message waits before each of the points, the last earlier snapshot is used.
    if (free.length === 0 && lastFree !== undefined) free.push(lastFree);
    // The entries that relocated or delivered the messages must outlive a power failure, as the old copies would have.
    if (free.length > 0) await this.#ports.appliedDurable();
    for (const { position } of free) {
      if (this.#stopped || this.#waitsForBackup()) return 0;
      const first = await log.dropBefore(position.index + 1, position.index);
      if (first === before) continue;
      logger.info('deleted old log segments', { firstIndex: first, address: log.startAddress() });
      this.#ports.onDropped();
      await this.#raiseMinOffsets();
      this.#followUps = 0;
      if (mode === 'forced' && position.address >= movingTo) return 0;
      break;
    }
    const candidates = snapshots
      .filter((point) => !isFree(point) && point.position.index <= last.position.index)
      .map(({ position }) => position.address);
    const freeTo = lastFree?.position.address ?? log.startAddress();
    const point = relocationPoint({ freeTo, candidates, mode, waiting });
    if (mode !== 'forced' || point === 0) return point;
    // There may be no room for copies of all, so each step is deleted before the next one is moved.
    this.#movingTo = point;
    return candidates[0] ?? point;
  }

  /** Room for sends matters more than a backup. */
  #waitsForBackup(): boolean {
    if (!this.#holds.defers() || this.#ports.refusesSends()) return false;
    const { diskSpaceCleanForciblyRatio, diskSpaceWarningLevelRatio } = this.#rulesOnDisk();
    return this.#usedPercent() <= Math.min(diskSpaceCleanForciblyRatio, diskSpaceWarningLevelRatio);
  }

  #mode(): CleaningMode {
    const { clock, localHour, refusesSends } = this.#ports;
    const now = clock.now();
    const hour = this.#atAnyHour ? this.#config.deleteWhen[0] : localHour(now);
    return cleaningMode(this.#rulesOnDisk(), hour ?? localHour(now), this.#usedPercent(), refusesSends());
  }

  /** Null if nothing is to be deleted. */
  async #dropInput(mode: CleaningMode): Promise<Required<DropInput> | null> {
    const { log, snapshots, checkpointIndex } = this.#ports;
    const slowest = this.#ports.slowestWall.now(reservedMs(this.#config));
    const within = snapshots
      .list()
      .filter(({ position: { index } }) => index >= log.firstIndex() && index <= checkpointIndex());
    const [oldest] = within;
    if (oldest === undefined) return null;
    const expiredAddress = await this.#expiredAddress(mode, slowest, oldest.position.address);
    const input = { snapshots: within, endAddress: log.endAddress(), mode, expiredAddress };
    // Waiting messages only make the rules keep more, and measuring them takes time.
    if (dropPoints(this.#rulesOnDisk(), input).length === 0) return null;
    const census = await this.#ports.census(within.map(({ position }) => position.address));
    if (census === null || this.#stopped) return null;
    const measured = within.filter(({ position }) => census.addresses.includes(position.address));
    return { ...input, snapshots: measured, endAddress: census.endAddress, waiting: census };
  }

  #rulesOnDisk(): RetentionRules {
    const { disk, directory } = this.#ports;
    return rulesOnDisk(this.#config, disk.totalBytes(directory));
  }

  #usedPercent(): number {
    const { disk, directory } = this.#ports;
    const total = disk.totalBytes(directory);
    return ((total - disk.freeBytes(directory)) / total) * 100;
  }

  /**
   * Returns the log address below which all messages have expired. Returns 0 if it is below `atLeast`, because then
   * nothing can be deleted; a single queue can end the search early.
   */
  async #expiredAddress(mode: CleaningMode, now: number, atLeast: number): Promise<number> {
    if (mode === 'size') return 0;
    const before = expiredBefore(this.#config, now);
    if (this.#ports.restoredSince?.(before) === true) return 0;
    let lowest = this.#ports.log.endAddress();
    const complete = await this.#forQueues((index, number) => {
      const first = index.findByTime(number, before, 'LOWER');
      if (index.read(number, first, 1, this.#units) === 1) {
        lowest = Math.min(lowest, this.#units.addresses[0] as number);
      }
      return lowest >= atLeast;
    });
    return complete ? lowest : 0;
  }

  /** Moves the first offset of each queue to its first message that is still in the log. */
  async #raiseMinOffsets(): Promise<void> {
    const startAddress = this.#ports.log.startAddress();
    const complete = await this.#forQueues((index, number) => {
      const first = index.findByAddress(number, startAddress);
      if (first > index.minOffset(number)) index.setMinOffset(number, first);
      return true;
    });
    if (complete) this.#raisedTo = startAddress;
  }

  /**
   * Visits the queues in several event-loop iterations. Returns false if `visit` did, or if the state was replaced in
   * the meantime.
   */
  async #forQueues(visit: (index: ConsumeQueueStore, number: number) => boolean): Promise<boolean> {
    const { consumeQueues, clock } = this.#ports;
    const index = consumeQueues();
    const turns = new Turns(clock);
    for (let number = 0; number < index.queueCount; number += 1) {
      if (number % QUEUES_PER_TURN === QUEUES_PER_TURN - 1 || turns.isOver) {
        await turns.next();
        // A snapshot was installed. The first offsets of its queues match its log.
        if (this.#stopped || consumeQueues() !== index) return false;
      }
      if (!visit(index, number)) return false;
    }
    return true;
  }
}
