import type { Logger } from '@ledgermq/platform';
import type { GroupMode } from '@ledgermq/protocol';
import type { RaftDriver } from '@ledgermq/raft';
import type { ReplicaCounts } from '../../machine/machine-settings.ts';
import type { MembershipWish } from './group-administration.ts';
import type { GroupSettings } from '../group-settings.ts';
import type { OtherMembers } from './other-members.ts';
import type { VersionUpgrade } from './version-upgrade.ts';

export interface ReplicaAdministrationPorts {
  /** Id of this member. */
  readonly memberId: string;
  readonly consensus: Pick<
    RaftDriver,
    | 'role'
    | 'leader'
    | 'transferLeadership'
    | 'promote'
    | 'recover'
    | 'fence'
    | 'changeMembers'
    | 'configuration'
  >;
  readonly others: Pick<OtherMembers, 'ids'>;
  readonly settings: Pick<GroupSettings, 'put'>;
  readonly upgrade: Pick<VersionUpgrade, 'isOutdated' | 'finalize'>;
  /** Whether an operator has requested a fixed master. An elected group that grows from one member also has a single voter. */
  readonly fixedMaster: () => boolean;
  /** The counts that apply with a fixed master. */
  readonly replicaCounts: () => ReplicaCounts;
  /** A leadership transfer may have started, during which duties do not run. */
  readonly onTransfer: () => void;
  readonly onPromotion: () => void;
  readonly logger: Logger;
}

/** What an operator can request of a replica; see `GroupAdministration`. Each method returns null, or why it refuses. */
export class ReplicaAdministration {
  readonly #ports: ReplicaAdministrationPorts;
  #recovering = false;

  constructor(ports: ReplicaAdministrationPorts) {
    this.#ports = ports;
  }

  transferLeadership(to: string): string | null {
    const result = this.#ports.consensus.transferLeadership(to);
    this.#ports.onTransfer();
    return result.type === 'started' ? null : result.reason;
  }

  promote(): string | null {
    const refusal = this.#ports.consensus.promote();
    if (refusal === null) this.#ports.onPromotion();
    return refusal;
  }

  recover(): string | null {
    const refusal = this.#ports.consensus.recover();
    if (refusal !== null) return refusal === 'only-voter' ? 'fixed-master' : refusal;
    this.#recovering = true;
    this.#ports.onPromotion();
    return null;
  }

  /** A recovered group still elects its master: while it grows again, senders do not wait for its learners as for slaves. */
  becameMaster(): void {
    if (this.#recovering) this.#ports.settings.put({ fixedMaster: false });
    this.#recovering = false;
  }

  /** `source` knows a master of this term; see `RaftNode.fence`. */
  fence(term: number, source: string): void {
    this.#ports.consensus.fence(term, source);
  }

  changeMembers(wish: MembershipWish): string | null {
    // A second voter would silently end the group's fixed-master mode.
    if (wish.voters.length > 1 && this.#ports.fixedMaster()) return 'fixed-master';
    return this.#orderMembers(wish);
  }

  finalizeUpgrade(): string | null {
    return this.#ports.upgrade.finalize();
  }

  #orderMembers({ voters, learners }: MembershipWish): string | null {
    const { consensus, others, upgrade } = this.#ports;
    const newcomers = [
      ...voters.filter((id) => !consensus.configuration.voters.includes(id)),
      ...learners.filter((id) => !others.ids.includes(id)),
    ];
    if (newcomers.some((id) => upgrade.isOutdated(id))) return 'node-outdated';
    const result = consensus.changeMembers({ voters, learners });
    return result.type === 'appended' ? null : result.reason;
  }

  /**
   * A new replica count is applied before the members change: while the group elects its master it has no effect, and
   * afterwards no sender gets its response too early.
   */
  changeMode(mode: GroupMode): string | null {
    const { memberId, consensus, others, settings } = this.#ports;
    const { role, leader } = consensus;
    if (role !== 'leader') return leader === null ? 'no-leader' : 'not-leader';
    if (mode === 'raft') {
      const refusal = this.#orderMembers({ voters: [memberId, ...others.ids], learners: [] });
      // The members can be right while the mode is not: a single member, or a change of mode that stopped halfway.
      if (refusal === null || refusal === 'membership-unchanged') settings.put({ fixedMaster: false });
      return refusal;
    }
    const slaves = others.ids;
    if (slaves.length === 0) return 'no-slaves';
    this.#fixMaster(mode, slaves);
    return null;
  }

  #fixMaster(mode: Exclude<GroupMode, 'raft'>, slaves: readonly string[]): void {
    const { memberId, settings, replicaCounts, logger } = this.#ports;
    const inSyncReplicas = mode === 'classic-sync' ? Math.max(2, replicaCounts().inSyncReplicas) : 1;
    const changed = { inSyncReplicas: String(inSyncReplicas) };
    settings.put({ changed, fixedMaster: true }, (outcome) => {
      const members = { voters: [memberId], learners: slaves };
      const reason = outcome.type === 'applied' ? this.#orderMembers(members) : outcome.type;
      if (reason !== null && reason !== 'membership-unchanged')
        logger.warn('the members of the group were not changed', { mode, reason });
    });
  }
}
