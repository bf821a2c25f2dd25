import type { GroupMode } from '@ledgermq/protocol';
import { roomFault } from '../cluster/changes.ts';
import { clusterLimits } from '../cluster/fact.ts';
import type {
  AdministrationAnswer,
  GroupAdministration,
  MembershipWish,
} from '../replica/membership/group-administration.ts';
import type { HostedReplica } from '../replica/hosted-replica.ts';
import { admissionFault } from '../remoting/member-admission.ts';
import type { ReplicaAddresses } from '../remoting/replica-addresses.ts';
import type { GroupsCluster } from './node-parts.ts';

/** Passes an operator's requests to the replicas of this node, if their group can have the requested members. */
export class NodeAdministration implements GroupAdministration {
  readonly #cluster: GroupsCluster;
  readonly #addresses: Pick<ReplicaAddresses, 'addresses'>;
  readonly #replicaOf: (brokerName: string) => HostedReplica | null;

  /** @param replicaOf the running replica of a group; null if there is none */
  constructor(
    cluster: GroupsCluster,
    addresses: Pick<ReplicaAddresses, 'addresses'>,
    replicaOf: (brokerName: string) => HostedReplica | null,
  ) {
    this.#cluster = cluster;
    this.#addresses = addresses;
    this.#replicaOf = replicaOf;
  }

  transferLeadership(brokerName: string, to: string): AdministrationAnswer {
    return this.#request(brokerName, ({ administration }) => administration.transferLeadership(to));
  }

  promote(brokerName: string): AdministrationAnswer {
    return this.#request(brokerName, ({ administration }) => administration.promote());
  }

  recover(brokerName: string): AdministrationAnswer {
    return this.#request(brokerName, ({ administration }) => administration.recover());
  }

  changeMode(brokerName: string, mode: GroupMode): AdministrationAnswer {
    return this.#request(brokerName, (replica) => {
      const { voters, learners } = replica.status().configuration;
      const wish = mode === 'raft' ? { voters: [...voters, ...learners], learners: [] } : null;
      return (wish && this.#admissionFault(replica, wish)) ?? replica.administration.changeMode(mode);
    });
  }

  changeMembers(brokerName: string, wish: MembershipWish): AdministrationAnswer {
    return this.#request(
      brokerName,
      (replica) => this.#admissionFault(replica, wish) ?? replica.administration.changeMembers(wish),
    );
  }

  finalizeUpgrade(brokerName: string): AdministrationAnswer {
    return this.#request(brokerName, ({ administration }) => administration.finalizeUpgrade());
  }

  /** @param make returns the reason of a rejection, or null */
  #request(brokerName: string, make: (replica: HostedReplica) => string | null): AdministrationAnswer {
    const replica = this.#replicaOf(brokerName);
    if (replica === null) {
      const isStarting = this.#cluster.state.hosted.some((group) => group.brokerName === brokerName);
      return isStarting ? { type: 'refused', reason: 'starting', leader: null } : { type: 'unknown-group' };
    }
    const reason = make(replica);
    return reason === null
      ? { type: 'accepted' }
      : { type: 'refused', reason, leader: replica.status().leader };
  }

  #admissionFault(replica: HostedReplica, wish: MembershipWish): string | null {
    const { brokerName } = replica;
    const { voters, learners } = replica.status().configuration;
    const { topology } = this.#cluster;
    const configured = topology.file.groups.find((group) => group.brokerName === brokerName)?.members ?? [];
    const told = this.#addresses.addresses(brokerName).keys();
    const known = new Set([...voters, ...learners, ...configured.map(({ id }) => id), ...told]);
    const wished = [...wish.voters, ...wish.learners];
    const unlisted = wished.filter((id) => !known.has(id));
    if (unlisted.some((id) => topology.node(id) === undefined)) return 'unknown-node';
    const added = wished.filter((id) => !voters.includes(id) && !learners.includes(id));
    if (added.some((id) => topology.isRemoved(id))) return 'unknown-node';
    // One more than the limit, for the time in which a member replaces another.
    if (unlisted.length > 0 && wished.length > clusterLimits.membersMax + 1) return 'too-many-members';
    const room = roomFault(
      topology,
      added.filter((id) => unlisted.includes(id)),
    );
    // The file of a slave that has announced itself cannot start a voter.
    const announces = topology.group(brokerName)?.definition.acceptNewSlaves === true;
    return (
      room?.reason ??
      admissionFault(announces ? topology.file : this.#cluster.state.config, new Set(wished), wish)
    );
  }
}
