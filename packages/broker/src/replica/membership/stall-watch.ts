import type { Clock, Logger } from '@ledgermq/platform';
import { isStalled, type OwnProgress } from '@ledgermq/protocol';
import type { LogIndex, RaftConfig, RaftDriver } from '@ledgermq/raft';

/** The shortest time between two samples. */
const SAMPLE_MS = 200;
/** Ticks are at most this much late, unless this process has stalled. Its own stall is held against no replica. */
const LATE_MS_MAX = 1_000;
/** An idle disk shows no new durations, so slow syncs are forgotten after this time. */
const SLOW_MEMORY_MS = 60_000;

export type StallWatchConfig = Pick<RaftConfig, 'tickMs' | 'slowSyncMs' | 'slowSyncCount'>;

export interface StallWatchPorts {
  readonly consensus: Pick<
    RaftDriver,
    'status' | 'metrics' | 'syncRunningMs' | 'leaderSilent' | 'heardRecently' | 'snapshotTransfers'
  >;
  /** The highest commit index that a master has reported. */
  readonly groupCommitIndex: () => LogIndex;
  readonly clock: Pick<Clock, 'monotonic'>;
  readonly logger: Logger;
}

/** For how long a position has not advanced although it should. */
interface Wait {
  readonly position: number;
  readonly ms: number;
}

/** Measures for how long this replica and, on a master, its followers have been behind without progress. See `copyFaultOf`. */
export class StallWatch {
  readonly #config: StallWatchConfig;
  readonly #ports: StallWatchPorts;
  #sampledAt = -Infinity;
  #disk: Wait | undefined;
  #entries: Wait | undefined;
  #followers = new Map<string, Wait>();
  #awaitsSnapshot = false;
  #lastSync = { number: 0, ms: 0, seenAt: 0, slowInRow: 0 };

  constructor(config: StallWatchConfig, ports: StallWatchPorts) {
    this.#config = config;
    this.#ports = ports;
  }

  own(): Required<OwnProgress> {
    const { ms, seenAt, slowInRow } = this.#lastSync;
    const isSlow = slowInRow >= this.#config.slowSyncCount && this.#sampledAt - seenAt < SLOW_MEMORY_MS;
    const diskStalledMs = this.#disk?.ms ?? 0;
    return {
      stalledMs: Math.max(diskStalledMs, this.#entries?.ms ?? 0),
      diskStalledMs,
      slowSyncMs: isSlow ? Math.round(ms) : 0,
      awaitsSnapshot: this.#awaitsSnapshot,
    };
  }

  /** For how long a follower has lacked entries without acknowledging one; 0 unless this replica is leader. */
  stalledMsOf(member: string): number {
    return this.#followers.get(member)?.ms ?? 0;
  }

  /** Must be called after each tick. */
  tick(): void {
    const now = this.#ports.clock.monotonic();
    if (now - this.#sampledAt < SAMPLE_MS) return;
    const passedMs = Math.round(Math.min(now - this.#sampledAt, this.#config.tickMs + LATE_MS_MAX));
    this.#sampledAt = now;
    this.#sampleDisk(passedMs);
    this.#sampleReplication(passedMs);
  }

  /** With ASYNC_FLUSH, indexes advance without the disk, so only the syncs show durable progress. */
  #sampleDisk(passedMs: number): void {
    const { consensus, logger } = this.#ports;
    const { syncs, syncMsLast } = consensus.metrics();
    const before = this.#disk;
    this.#disk = consensus.syncRunningMs > 0 ? continued(before, syncs, passedMs) : undefined;
    if (hasStalled(before, this.#disk))
      logger.error('the disk hangs, so this replica stores nothing', { ms: this.#disk?.ms ?? 0 });
    else if (hasStalled(this.#disk, before)) logger.warn('the disk responds again', { ms: before?.ms ?? 0 });
    if (syncs === this.#lastSync.number) return;
    const slowInRow = syncMsLast > this.#config.slowSyncMs ? this.#lastSync.slowInRow + 1 : 0;
    this.#lastSync = { number: syncs, ms: syncMsLast, seenAt: this.#sampledAt, slowInRow };
  }

  /** Loading a snapshot shows no progress, however well it goes, so that time does not count. */
  #sampleReplication(passedMs: number): void {
    const { consensus, groupCommitIndex, logger } = this.#ports;
    const { id, leader, lastIndex, progress } = consensus.status();
    const follows = leader !== null && leader !== id && !consensus.leaderSilent;
    const isBehind = follows && groupCommitIndex() > lastIndex;
    this.#awaitsSnapshot = isBehind && consensus.snapshotTransfers().length > 0;
    this.#entries =
      isBehind && !this.#awaitsSnapshot ? continued(this.#entries, lastIndex, passedMs) : undefined;
    const before = this.#followers;
    this.#followers = new Map();
    for (const [member, { match, state }] of Object.entries(progress)) {
      if (member === id || match >= lastIndex || state === 'snapshot') continue;
      const wait = continued(before.get(member), match, passedMs);
      this.#followers.set(member, wait);
      // A member that is down is no news: its lost connection was logged.
      if (hasStalled(before.get(member), wait) && consensus.heardRecently(member))
        logger.warn('a member is behind and makes no progress', { member, lag: lastIndex - match });
    }
  }
}

function continued(wait: Wait | undefined, position: number, passedMs: number): Wait {
  return { position, ms: wait === undefined || position > wait.position ? 0 : wait.ms + passedMs };
}

function hasStalled(before: Wait | undefined, after: Wait | undefined): boolean {
  return !isStalled(before?.ms) && isStalled(after?.ms);
}
