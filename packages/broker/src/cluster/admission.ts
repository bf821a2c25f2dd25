import type { Caller, PeerRefusal } from '../replica/peers/peer-directory.ts';
import { clusterLimits, type Statement } from './fact.ts';
import { formerAfter } from './own-facts.ts';
import type { Topology } from './topology.ts';

/** What a node knows about itself when another one calls. */
export interface Callee {
  readonly topology: Topology;
  readonly identity: string;
  /** False while it has not joined, and after its removal. */
  readonly isMember: boolean;
}

export type Admission = { readonly refusal: PeerRefusal } | { readonly statements: readonly Statement[] };

const refuse = (reason: PeerRefusal['reason'], message: string): Admission => ({
  refusal: { reason, message },
});

/** Whether a node that has passed the handshake may take part in the cluster. */
export function admissionOf(callee: Callee, caller: Caller): Admission {
  const { topology } = callee;
  const { id, self } = caller;
  const { nodeId, authenticationEnabled } = topology.file;
  // Earlier releases started on a copy of another node's directory, so two nodes may share an identity.
  const isItself = id === nodeId && self.identity === callee.identity;
  if (isItself || (caller.asksWay && !callee.isMember))
    return refuse('not-a-member', `node ${nodeId} is not a member of the cluster`);
  const known = topology.node(id);
  const isNew = self.joins || caller.isNewSlave;
  const standing = topology.facts.get('standing', id);
  if (standing?.barred === self.identity || (standing?.standing === 'removed' && !isNew))
    return refuse('removed', removalMessage(id));
  if (caller.asksWay && !self.joins && known?.fact?.identity !== self.identity)
    return refuse('other-cluster', `the data directory of node ${id} belongs to another cluster`);
  if (self.joins && authenticationEnabled && !self.checksUsers)
    return refuse(
      'access-control',
      'the cluster has access control: set authenticationEnabled as on its nodes',
    );
  if (known !== undefined) {
    // A node at the same address has lost its disk.
    const isSame =
      known.fact?.identity === self.identity ||
      [known.peerAddress, known.fact?.peerAddress].includes(self.peerAddress);
    if (id !== nodeId && (isSame || !self.joins)) return { statements: [] };
    return refuse(
      'duplicate',
      `the cluster already has a node ${id}, at ${known.peerAddress}; choose another nodeId, or remove that node first`,
    );
  }
  return newcomerAdmission(callee, caller);
}

function newcomerAdmission({ topology }: Callee, caller: Caller): Admission {
  const { id, self, isNewSlave } = caller;
  if (!isNewSlave && caller.lacksProof) return refuse('secret', 'a new node must prove the cluster secret');
  if (topology.nodes.length >= clusterLimits.nodesMax || topology.facts.size >= clusterLimits.factsMax / 2)
    return refuse('full', `the cluster has no room for another node; it may have ${clusterLimits.nodesMax}`);
  const standing = topology.facts.get('standing', id);
  if (standing?.standing !== 'removed' || caller.asksWay) return { statements: [] };
  // Both facts travel together, so that no node takes the newcomer for a duplicate of its predecessor.
  const { identity, peerAddress } = self;
  const predecessor = topology.facts.get('node', id);
  const former = formerAfter(predecessor?.former, predecessor?.peerAddress, peerAddress);
  return {
    statements: [
      { kind: 'node', name: id, identity, peerAddress, former, adminAddress: null, replicasMax: 0 },
      { kind: 'standing', name: id, standing: 'active', barred: standing.barred },
    ],
  };
}

export function removalMessage(id: string): string {
  return `node ${id} was removed from the cluster; to add it again, start it with join and an empty data directory`;
}
