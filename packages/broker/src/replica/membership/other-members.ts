import { isStalled } from '@ledgermq/protocol';
import type { RaftDriver } from '@ledgermq/raft';
import type { SegmentLog } from '@ledgermq/store';
import type { FollowerProgress } from '../group-port.ts';
import type { StallWatch } from './stall-watch.ts';

/** A slave that is further behind than this is not in sync; RocketMQ's `haMaxGapNotInSync`. */
const GAP_BYTES_MAX = 256 * 1024 * 1024;

export interface OtherMembersPorts {
  /** Id of this member. */
  readonly memberId: string;
  readonly consensus: Pick<
    RaftDriver,
    'configuration' | 'status' | 'heardRecently' | 'leader' | 'leaderSilent'
  >;
  readonly stalls: Pick<StallWatch, 'stalledMsOf'>;
  readonly log: Pick<SegmentLog, 'positionAt' | 'startAddress' | 'endAddress'>;
  /** Whether messages can be sent to this member now. */
  readonly isOpen: (id: string) => boolean;
  /** Whether this member reports that its disk hangs. With ASYNC_FLUSH, its acknowledgements do not show that. */
  readonly hasHungDisk: (id: string) => boolean;
}

/** The other members of a group as one replica sees them. */
export class OtherMembers {
  readonly #ports: OtherMembersPorts;

  constructor(ports: OtherMembersPorts) {
    this.#ports = ports;
  }

  /** Voters and learners, by id. */
  get ids(): string[] {
    const { memberId, consensus } = this.#ports;
    const { voters, votersOutgoing, learners } = consensus.configuration;
    return [...new Set([...voters, ...votersOutgoing, ...learners])].filter((id) => id !== memberId);
  }

  get connected(): number {
    return this.ids.filter((id) => this.#ports.isOpen(id)).length;
  }

  get disconnected(): string[] {
    return this.ids.filter((id) => !this.#ports.isOpen(id));
  }

  /** Members whose replicas have sent something recently. A follower hears only its leader. */
  get heard(): string[] {
    const { consensus } = this.#ports;
    return this.ids.filter((id) =>
      id === consensus.leader ? !consensus.leaderSilent : consensus.heardRecently(id),
    );
  }

  /**
   * Members that have responded recently, are nearly caught up and go on acknowledging entries; 0 unless this replica is leader. With
   * ASYNC_FLUSH a send needs no disk, so a member whose disk hangs counts for as long as it acknowledges.
   */
  get inSync(): number {
    return this.progress().filter(({ id, acknowledgedEnd }) => this.#keepsUp(id, acknowledgedEnd)).length;
  }

  /** Replication progress of each member; empty unless this replica is leader. */
  progress(): readonly FollowerProgress[] {
    const { memberId, consensus, log, stalls, hasHungDisk } = this.#ports;
    return Object.entries(consensus.status().progress)
      .filter(([id]) => id !== memberId)
      .map(([id, { match, state }]) => {
        const acknowledgedEnd = log.positionAt(match)?.address ?? log.startAddress();
        const inSync = state === 'replicate' && this.#keepsUp(id, acknowledgedEnd) && !hasHungDisk(id);
        return { id, acknowledgedEnd, inSync, stalledMs: stalls.stalledMsOf(id) };
      });
  }

  #keepsUp(id: string, acknowledgedEnd: number): boolean {
    const { consensus, log, stalls } = this.#ports;
    if (isStalled(stalls.stalledMsOf(id))) return false;
    return acknowledgedEnd >= log.endAddress() - GAP_BYTES_MAX && consensus.heardRecently(id);
  }
}
