import type { Random } from '@ledgermq/platform';
import { DrainTransfer } from './drain-transfer.ts';
import { DiskFaultTransfer, type TransferReason } from './disk-fault-transfer.ts';
import { FollowerDelays } from './follower-delays.ts';
import { upToDateVoters, type TransferPorts } from './successors.ts';
import { PreferredReturn } from './preferred-return.ts';
import type { LeaderView, RaftStatus } from '../core/status.ts';
import type { SyncWatch } from './sync-watch.ts';

export interface LeaderPlacementParts extends TransferPorts {
  readonly watch: SyncWatch;
  readonly random: Random;
  /** Whether the disk is full or nearly full. */
  diskFull(): boolean;
  /** Whether the state machine needs entries that precede the log. */
  dataMissing?(): boolean;
  /** See RaftNode.stepDown. */
  stepDown(): void;
}

/**
 * Moves leadership away from members that are drained or have a full or slow disk or missing data, and back to the preferred
 * leader.
 */
export class LeaderPlacement {
  readonly #parts: LeaderPlacementParts;
  readonly #diskFaultTransfer: DiskFaultTransfer;
  readonly #drainTransfer: DrainTransfer;
  readonly #preferred: PreferredReturn;
  readonly #delays: FollowerDelays;
  #leadingTerm: number | null = null;

  constructor(parts: LeaderPlacementParts) {
    this.#parts = parts;
    this.#delays = new FollowerDelays(parts.config.hangingSyncMs);
    this.#diskFaultTransfer = new DiskFaultTransfer(parts);
    this.#drainTransfer = new DrainTransfer(parts, parts.random);
    this.#preferred = new PreferredReturn(parts);
  }

  /** Leadership transfers started because of the disk. */
  get leadershipTransfers(): number {
    return this.#diskFaultTransfer.count;
  }

  roleChanged({ role, term }: RaftStatus): void {
    const leadingTerm = role === 'leader' ? term : null;
    if (leadingTerm === this.#leadingTerm) return;
    this.#leadingTerm = leadingTerm;
    // Only slow syncs during this member's leadership count, otherwise leadership would move constantly in a group of slow
    // disks. After losing leadership the member keeps counting, so that it does not take it back.
    if (leadingTerm !== null) this.#parts.watch.forget();
    this.#delays.clear();
    this.#drainTransfer.reset();
    this.#preferred.pause();
  }

  /** Called every few ticks. */
  look(view: LeaderView): void {
    if (view.role !== 'leader') return;
    this.#delays.look(view, this.#parts.clock.monotonic());
    if (view.transferTarget !== null) return;
    const reason = this.#reason();
    const drained = this.#parts.placement().drained.includes(view.id);
    if (reason === null && !drained) {
      this.#preferred.consider(view);
      return;
    }
    this.#preferred.pause();
    const leaves = reason !== null && this.#leave(view, reason);
    if (drained && !leaves) this.#drainTransfer.consider(view);
  }

  /** Returns whether this member has begun to give up leadership. */
  #leave(view: LeaderView, reason: TransferReason): boolean {
    const upToDate = upToDateVoters(view, this.#parts);
    if (reason === 'disk-full' || reason === 'data-missing')
      return this.#diskFaultTransfer.consider(view, reason, upToDate);
    const { currentMs } = this.#parts.watch;
    const faster = upToDate.filter((voter) => this.#delays.isFaster(voter, currentMs));
    if (reason === 'slow-syncs') return this.#diskFaultTransfer.consider(view, reason, faster);
    // This member cannot save a vote, so the others must be able to elect a leader without it.
    if (faster.length * 2 <= view.configuration.voters.length) return false;
    if (!this.#diskFaultTransfer.consider(view, reason, faster)) this.#parts.stepDown();
    return true;
  }

  #reason(): TransferReason | null {
    const { watch } = this.#parts;
    if (watch.hanging) return 'hanging-sync';
    if (this.#parts.diskFull()) return 'disk-full';
    if (this.#parts.dataMissing?.() === true) return 'data-missing';
    return watch.slow ? 'slow-syncs' : null;
  }
}
