import { promotedBetween } from '@ledgermq/raft';
import type { AppliedMembers, HostedReplica } from '../replica/hosted-replica.ts';
import type { ClusterState } from './cluster-state.ts';
import { hasMembers, isOtherHistory, membersStatements } from './own-facts.ts';
import type { KnownGroup } from './topology.ts';

/**
 * Copies the members of a group from the log of one replica into the cluster's state. Every replica does, because the master
 * may fail right after a change, and the next one may need the votes of new members that have not opened their replicas yet.
 */
export class MemberReporter {
  readonly #state: Pick<ClusterState, 'topology' | 'state' | 'yieldTo'>;
  readonly #replica: Pick<HostedReplica, 'brokerName' | 'clusterVersion' | 'status' | 'leadership'>;
  readonly #incarnation: number;
  #applied: AppliedMembers | null = null;
  #confirming = false;

  constructor(
    state: Pick<ClusterState, 'topology' | 'state' | 'yieldTo'>,
    replica: Pick<HostedReplica, 'brokerName' | 'clusterVersion' | 'status' | 'leadership'>,
    incarnation: number,
  ) {
    this.#state = state;
    this.#replica = replica;
    this.#incarnation = incarnation;
  }

  applied(members: AppliedMembers): void {
    this.#applied = members;
  }

  /** Must be called after `applied`, after a change of role, and after a change of the state. */
  look(): void {
    const applied = this.#applied;
    const group = this.#group();
    if (applied === null || group === null) return;
    if (isOtherHistory(group, applied)) {
      this.#state.yieldTo(group.brokerName);
      return;
    }
    const { memberState, lastTerm } = this.#replica.status();
    // A restored replica that rebuilds its state replays the members of the original cluster.
    if (memberState !== 'full' || promotedBetween(applied.term, lastTerm)) return;
    this.#state.state(membersStatements(this.#state.topology, group, applied));
    this.#confirm(applied);
  }

  #confirm(applied: AppliedMembers): void {
    const { leadership } = this.#replica;
    const reported = this.#group()?.reported ?? null;
    if (reported === null || reported.confirmed || !hasMembers(reported, applied)) return;
    if (this.#confirming || !leadership.current().leading) return;
    this.#confirming = true;
    leadership.confirm((confirmed) => {
      this.#confirming = false;
      if (!confirmed) return;
      this.#state.state([{ ...reported, confirmed }]);
      this.look();
    });
  }

  #group(): KnownGroup | null {
    const group = this.#state.topology.group(this.#replica.brokerName);
    return group?.incarnation === this.#incarnation ? group : null;
  }
}
