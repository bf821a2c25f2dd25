import { successors, type TransferPorts } from './successors.ts';
import type { LeaderView } from '../core/status.ts';

/** Why a leader should give up leadership. */
export type TransferReason = 'disk-full' | 'slow-syncs' | 'hanging-sync' | 'data-missing' | 'no-commits';

/**
 * Transfers leadership away from a member with a full or slow disk, to the most up-to-date voter. Retries after an
 * increasing delay, with another member if possible, because proposals are rejected during a transfer.
 */
export class DiskFaultTransfer {
  readonly #ports: TransferPorts;
  #nextAt = 0;
  #pauseMs = 0;
  #lastTarget: string | null = null;
  #count = 0;

  constructor(ports: TransferPorts) {
    this.#ports = ports;
  }

  /** Transfers started. */
  get count(): number {
    return this.#count;
  }

  /**
   * Called every few ticks while `reason` applies. The leader `view` must have no transfer in progress. Returns whether a transfer to one
   * of `candidates` has started.
   */
  consider(view: LeaderView, reason: TransferReason, candidates: readonly string[]): boolean {
    const { config, clock, logger } = this.#ports;
    const now = clock.monotonic();
    if (now < this.#nextAt) return false;
    const to = this.#target(view, candidates);
    if (to === null) return false;
    // The disk has been healthy for a while since the last transfer, so the delay starts over.
    const calm = now - this.#nextAt > config.transferRetryMsMax;
    const doubled = Math.min(this.#pauseMs * 2, config.transferRetryMsMax);
    this.#pauseMs = calm ? config.transferRetryMsMin : Math.max(doubled, config.transferRetryMsMin);
    this.#nextAt = now + this.#pauseMs;
    this.#lastTarget = to;
    const cause = reason === 'data-missing' ? 'missing data' : 'a slow or full disk';
    logger.warn(`transferring leadership because of ${cause}`, { to, reason });
    const started = this.#ports.transfer(to);
    if (started) this.#count++;
    return started;
  }

  #target(view: LeaderView, candidates: readonly string[]): string | null {
    const willing = successors(view, this.#ports).filter((voter) => candidates.includes(voter));
    const { drained } = this.#ports.placement();
    // A drained member is a better leader than one that cannot write.
    const reserve = candidates.filter((voter) => drained.includes(voter));
    const fit = (willing.length > 0 ? willing : reserve).sort(
      (one, other) => matchOf(view, other) - matchOf(view, one),
    );
    return fit.find((voter) => voter !== this.#lastTarget) ?? fit[0] ?? null;
  }
}

function matchOf(view: LeaderView, member: string): number {
  return view.progressOf(member)?.match ?? 0;
}
