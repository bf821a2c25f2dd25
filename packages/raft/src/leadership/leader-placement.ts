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
  /** Lets a transfer go on without the leader's last entry. */
  skipLastEntry(): void;
  /** See RaftNode.heardRecently. */
  heardRecently(member: string): boolean;
}

/** The last entry of a transfer follows when all others are applied. A leader with a fault may never get there, and waits only this long. */
const LAST_ENTRY_MS_MAX = 200;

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
  /** When this leader was last seen without a transfer in progress. */
  #withoutTransferAt = 0;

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
    const now = this.#parts.clock.monotonic();
    this.#delays.look(view, now);
    const reason = this.#reason(view);
    if (view.transferTarget !== null) {
      if (reason !== null && now - this.#withoutTransferAt >= LAST_ENTRY_MS_MAX) this.#parts.skipLastEntry();
      return;
    }
    this.#withoutTransferAt = now;
    const drained = this.#parts.placement().drained.includes(view.id);
    if (reason === null && !drained) {
      this.#preferred.consider(view);
      return;
    }
    this.#preferred.pause();
    const isLeaving = reason !== null && this.#leave(view, reason);
    if (drained && !isLeaving) this.#drainTransfer.consider(view);
  }

  /** Returns false if the group would serve no better under another leader. */
  #leave(view: LeaderView, reason: TransferReason): boolean {
    const candidates = this.#candidates(view, reason);
    const isStuck = reason === 'hanging-sync' || reason === 'no-commits';
    if (!isStuck && candidates.length === 0) return false;
    // If commits need a slow disk under any leader, an election only adds the time in which that disk saves its vote.
    if ((isStuck || reason === 'slow-syncs') && !this.#othersMayServe(view, candidates)) return false;
    const started = this.#diskFaultTransfer.consider(view, reason, candidates);
    if (!started && reason === 'hanging-sync') this.#parts.stepDown();
    return true;
  }

  /** The voters that could take over now, and are clearly faster if time is the problem. */
  #candidates(view: LeaderView, reason: TransferReason): string[] {
    const { config, clock, watch } = this.#parts;
    const upToDate = upToDateVoters(view, this.#parts);
    if (reason === 'disk-full' || reason === 'data-missing') return upToDate;
    const waitMs = reason === 'no-commits' ? this.#delays.commitWaitMs : watch.currentMs;
    const since = reason === 'slow-syncs' ? -Infinity : clock.monotonic() - waitMs;
    // With asyncFlush an acknowledgement says nothing about the disk, but a member with a slow one declines leadership.
    return upToDate.filter(
      (voter) => this.#delays.isFaster(voter, waitMs, since) && (!config.asyncFlush || accepts(view, voter)),
    );
  }

  /** Whether the other voters may be a healthy majority by themselves. One that lags counts, because this leader may be the cause. */
  #othersMayServe(view: LeaderView, candidates: readonly string[]): boolean {
    const { voters } = view.configuration;
    const { drained } = this.#parts.placement();
    const others = voters.filter((voter) => voter !== view.id);
    const heard = others.filter((voter) => candidates.includes(voter) || this.#parts.heardRecently(voter));
    const healthy = heard.filter((voter) => candidates.includes(voter) || accepts(view, voter));
    // A drained member declines whatever its disk does.
    const unknown = heard.filter((voter) => drained.includes(voter) && !healthy.includes(voter));
    // A successor may reach more voters, which is worth a try while nothing is committed anyway.
    const waits = this.#delays.commitWaitMs > this.#parts.config.slowSyncMs;
    const reachable = others.filter(
      (voter) => waits && !heard.includes(voter) && healthy.some((one) => this.#parts.reaches(one, voter)),
    );
    return healthy.length > 0 && (healthy.length + unknown.length + reachable.length) * 2 > voters.length;
  }

  #reason({ id, configuration }: LeaderView): TransferReason | null {
    const { watch, config } = this.#parts;
    if (watch.hanging) return 'hanging-sync';
    if (this.#parts.diskFull()) return 'disk-full';
    if (this.#parts.dataMissing?.() === true) return 'data-missing';
    if (watch.slow) return 'slow-syncs';
    if (this.#delays.commitWaitMs <= config.hangingSyncMs) return null;
    // A follower with a sick disk still answers heartbeats, so this leader may keep its quorum without reaching the healthy voters.
    const reachesAll = configuration.voters.every(
      (voter) => voter === id || this.#parts.heardRecently(voter),
    );
    return reachesAll ? null : 'no-commits';
  }
}

function accepts(view: LeaderView, voter: string): boolean {
  return view.progressOf(voter)?.acceptsLeadership === true;
}
