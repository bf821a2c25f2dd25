import { Buffer } from 'node:buffer';
import { parsedJson, shape } from '../../json/shape.ts';

/** The nodes and broker groups of a cluster as one node knows them: the response of `GET /cluster`. */
export interface ClusterView {
  /** Grows with every change. Of two views, the one with the higher version has seen the later change. */
  readonly version: number;
  readonly nodes: readonly NodeView[];
  readonly groups: readonly BrokerGroupView[];
  /** Names that the cluster had, and has no more. Absent in a `publicView`. */
  readonly removed?: { readonly nodes: readonly string[]; readonly groups: readonly string[] };
  /** The advertised addresses of removed groups, if there are any. */
  readonly formerAddresses?: readonly string[];
}

export interface NodeView {
  readonly id: string;
  /** Null in a `publicView`. */
  readonly peerAddress: string | null;
  /** Null in a `publicView`, and until the node has reported it. */
  readonly adminAddress: string | null;
  readonly drained: boolean;
}

export interface BrokerGroupView {
  readonly brokerName: string;
  readonly advertisedAddress: string | null;
  readonly preferredLeader: string | null;
  readonly state: 'active' | 'retiring';
  readonly members: readonly MemberView[];
  /** If the group was ever recovered or restored: the nodes of the cluster that have had a replica of it, and have none now. */
  readonly lostMembers?: readonly string[];
}

export interface MemberView {
  readonly id: string;
  /** Null until a new member has opened its replica. */
  readonly listenAddress: string | null;
  readonly role: 'voter' | 'learner';
}

/** What needs no user, and so all that a gateway gets: the response of LEDGERMQ_GET_CLUSTER. Its only addresses are those for clients. */
export function publicView({ version, nodes, groups }: ClusterView): ClusterView {
  return {
    version,
    nodes: nodes.map(({ id, drained }) => ({ id, peerAddress: null, adminAddress: null, drained })),
    groups,
  };
}

export function encodeClusterView(view: ClusterView): Buffer {
  return Buffer.from(JSON.stringify(view));
}

const { text, flag, natural, oneOf, orNull, list, object } = shape;
const isRemoved = object({ nodes: list(text), groups: list(text) });
const isView = object({
  version: natural,
  nodes: list(object({ id: text, peerAddress: orNull(text), adminAddress: orNull(text), drained: flag })),
  groups: list(
    object({
      brokerName: text,
      advertisedAddress: orNull(text),
      preferredLeader: orNull(text),
      state: oneOf('active', 'retiring'),
      members: list(object({ id: text, listenAddress: orNull(text), role: oneOf('voter', 'learner') })),
      lostMembers: (value) => value === undefined || list(text)(value),
    }),
  ),
  removed: (value) => value === undefined || isRemoved(value),
  formerAddresses: shape.optional(list(text)),
});

/** Null if the body is not a view. */
export function decodeClusterView(body: Buffer | string): ClusterView | null {
  const view = parsedJson(body.toString());
  return isView(view) ? (view as ClusterView) : null;
}
