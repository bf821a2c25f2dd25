import { untilBeat, type Clock, type Logger, type TimerHandle } from '@ledgermq/platform';
import { RESUME_SHARE } from '@ledgermq/settings';
import type { Disk } from '@ledgermq/store';

export interface DiskGuardConfig {
  /** Sends are rejected if less space is free. The reserve is for entries in progress, elections and checkpoints. */
  readonly diskReserveBytes: number;
  /** Interval between two checks, ms. */
  readonly diskCheckMs: number;
  /**
   * Sends are also rejected if more than this percentage of the disk is used (RocketMQ: `diskSpaceWarningLevelRatio`).
   */
  readonly diskSpaceWarningLevelRatio: number;
}

export const diskGuardDefaults: DiskGuardConfig = Object.freeze({
  diskReserveBytes: 512 * 1024 * 1024,
  diskCheckMs: 1_000,
  diskSpaceWarningLevelRatio: 90,
});

/**
 * Free space on the disk:
 * - `ample`: no restrictions
 * - `low`: less than the reserve is free, or the usage ratio is exceeded. A master rejects sends, but accepts
 * what finishes work or frees space. Followers accept all entries.
 * - `scarce`: less than half of the reserve is free. The log accepts no data, to keep the rest for votes and
 * checkpoints.
 * - `exhausted`: less than an eighth of the reserve is free. No checkpoint is started, because it could fail.
 */
export type DiskRoom = 'ample' | 'low' | 'scarce' | 'exhausted';

/** Whether the log accepts no data with this much room. */
export function refusesEntries(room: DiskRoom): boolean {
  return room === 'scarce' || room === 'exhausted';
}

const LOG_SHARE = 1 / 2;
const CHECKPOINT_SHARE = 1 / 8;
/** The disk is also checked whenever the log has grown by this share of the reserve. */
const GROWTH_SHARE = 1 / 16;

export interface DiskGuardPorts {
  readonly disk: Pick<Disk, 'freeBytes' | 'totalBytes'>;
  readonly directory: string;
  readonly clock: Pick<Clock, 'now' | 'setTimer' | 'clearTimer'>;
  readonly logger: Logger;
  readonly onChange: (room: DiskRoom) => void;
}

/**
 * Checks the free disk space of a replica, so that a master rejects sends with a definite error before writing to the
 * log fails. It accepts sends again when there is enough space.
 */
export class DiskGuard {
  readonly #config: DiskGuardConfig;
  readonly #ports: DiskGuardPorts;
  #timer: TimerHandle | null = null;
  #room: DiskRoom = 'ample';
  #lastFree = Number.MAX_SAFE_INTEGER;
  #lastTotal = 0;
  #checkedAtAddress = 0;

  constructor(config: DiskGuardConfig, ports: DiskGuardPorts) {
    this.#config = config;
    this.#ports = ports;
  }

  get room(): DiskRoom {
    return this.#room;
  }

  /** 0 before the first check. */
  get totalBytes(): number {
    return this.#lastTotal;
  }

  /** Fraction of the disk that is in use, 0 to 1. */
  get usedRatio(): number {
    return this.#lastTotal === 0 ? 0 : 1 - this.#lastFree / this.#lastTotal;
  }

  start(): void {
    this.look();
    const { clock } = this.#ports;
    this.#timer = clock.setTimer(untilBeat(clock, this.#config.diskCheckMs), () => this.start());
  }

  stop(): void {
    if (this.#timer !== null) this.#ports.clock.clearTimer(this.#timer);
    this.#timer = null;
  }

  /** To be called as the log grows: the reserve of a small disk can be used up between two regular checks. */
  logReached(address: number): void {
    const step = this.#config.diskReserveBytes * GROWTH_SHARE;
    if (step === 0 || Math.abs(address - this.#checkedAtAddress) < step) return;
    this.#checkedAtAddress = address;
    this.look();
  }

  /** Checks now; for callers that are about to write a lot. */
  look(): DiskRoom {
    const { logger, onChange } = this.#ports;
    const free = this.#freeBytes();
    const room = this.#roomOf(free);
    if (room !== this.#room) {
      const wasAmple = this.#room === 'ample';
      this.#room = room;
      if (room === 'ample') logger.warn('disk has space again, accepting sends', { free });
      else if (wasAmple) logger.warn('disk nearly full, rejecting sends', { free, room });
      else logger.warn('free disk space changed', { free, room });
      onChange(room);
    }
    return room;
  }

  #roomOf(free: number): DiskRoom {
    const { diskReserveBytes, diskSpaceWarningLevelRatio } = this.#config;
    const byRatio = (this.#lastTotal * (100 - diskSpaceWarningLevelRatio)) / 100;
    const limits: readonly (readonly [DiskRoom, number])[] = [
      ['exhausted', diskReserveBytes * CHECKPOINT_SHARE],
      ['scarce', diskReserveBytes * LOG_SHARE],
      ['low', Math.max(diskReserveBytes, byRatio)],
    ];
    const now = limits.findIndex(([room]) => room === this.#room);
    for (const [at, [room, limit]] of limits.entries()) {
      // Limits that are currently exceeded need some additional space.
      const undercut = now !== -1 && at >= now;
      if (free < limit * (undercut ? RESUME_SHARE : 1)) return room;
    }
    return 'ample';
  }

  /** If the file system reports an error, the last values stay valid. A failing disk will be detected by the log. */
  #freeBytes(): number {
    const { disk, directory, logger } = this.#ports;
    try {
      this.#lastFree = disk.freeBytes(directory);
      this.#lastTotal = disk.totalBytes(directory);
    } catch (error) {
      logger.warn('cannot determine the free disk space', { error: String(error) });
    }
    return this.#lastFree;
  }
}
