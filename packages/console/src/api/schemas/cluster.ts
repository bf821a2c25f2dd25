import Type, { type Static } from 'typebox';
import { answer, BrokerName, CHANGE, count, flag, input, NodeId, nullable, text, time } from './common.ts';

export const LongOperation = Type.Object(
  {
    work: text('`replay`, `key-index`, `follower`, `snapshot-out` or `snapshot-in`.'),
    member: nullable(text('The other node involved.')),
    percent: count('It can fall, if the goal moves.'),
    msLeft: nullable(count('At the rate of the last 5 s; null without progress in them.')),
  },
  { title: 'LongOperation' },
);
export type LongOperation = Static<typeof LongOperation>;

export const Replica = Type.Object(
  {
    nodeId: Type.String(),
    role: nullable(
      Type.Enum(['master', 'slave', 'learner', 'candidate', 'none'], {
        description: 'Null, like the numbers, if it does not respond.',
      }),
    ),
    voter: Type.Boolean(),
    term: nullable(count('Its Raft term.')),
    lastIndex: nullable(count('Its last log entry. Those after `commitIndex` are not committed.')),
    commitIndex: nullable(count('The last entry that it knows to be on a majority.')),
    appliedIndex: nullable(count('The last entry that it has applied.')),
    lag: nullable(count('Entries by which it is behind the master.')),
    diskUsedRatio: nullable(Type.Number({ description: 'From 0 to 1.' })),
    work: text('Long operations in progress; empty if there are none.'),
    operations: nullable(
      Type.Array(LongOperation, { description: 'The same; null if the node does not tell.' }),
    ),
    logBytes: nullable(count('Size of its log.')),
    syncs: nullable(
      Type.Object(
        {
          count: count('Syncs of its log.'),
          p99MsMax: nullable(
            Type.Number({ description: '99 % of them took no longer. Null without syncs, and above 5 s.' }),
          ),
          since: nullable(time('Up to three minutes ago; null for the start of the replica.')),
        },
        { description: 'Null if the node does not tell.' },
      ),
    ),
    problem: nullable(text('Why it does not respond.')),
  },
  { title: 'Replica' },
);
export type Replica = Static<typeof Replica>;

export const Election = Type.Object(
  { term: count('The Raft term.'), master: text('The node that won it.'), time: time('When it was won.') },
  { title: 'Election' },
);
export type Election = Static<typeof Election>;

export const BrokerGroup = Type.Object(
  {
    brokerName: Type.String(),
    mode: nullable(text('`raft`, `classic-sync` or `classic-async`.')),
    master: nullable(text('The node that is master or, if that does not respond, that the others follow.')),
    preferredMaster: nullable(
      text('The node to which the role returns while that is healthy and not drained.'),
    ),
    failuresTolerated: count('How many more replicas may fail before it refuses messages.'),
    replicas: Type.Array(Replica),
    elections: Type.Array(Election, { description: 'The latest that its running nodes saw, oldest first.' }),
  },
  { title: 'BrokerGroup' },
);
export type BrokerGroup = Static<typeof BrokerGroup>;

export const ClusterNode = Type.Object(
  {
    nodeId: Type.String(),
    address: nullable(text('That of its admin port.')),
    reachable: flag('Whether one of its replicas responds.'),
    spare: flag('Whether it has no replicas, as after it has joined.'),
    drained: Type.Boolean(),
    release: nullable(Type.String()),
    process: nullable(
      Type.Enum(['running', 'paused', 'killed'], { description: 'Null unless this console runs the node.' }),
    ),
  },
  { title: 'ClusterNode' },
);
export type ClusterNode = Static<typeof ClusterNode>;

export const ClusterState = answer('ClusterState', {
  time: time('When the replicas were asked.'),
  nodes: Type.Array(ClusterNode),
  brokers: Type.Array(BrokerGroup),
});
export type ClusterState = Static<typeof ClusterState>;

export const BrokerPath = input({ broker: BrokerName });
export const Transfer = input({
  to: Type.Union([NodeId, Type.Null()], {
    description:
      'Becomes master and preferred master. Null prefers the voter that spreads the masters most evenly.',
  }),
});
export type Transfer = Static<typeof Transfer>;

export const NodeActionPath = input({
  node: NodeId,
  action: Type.Enum(['drain', 'undrain', 'kill', 'start', 'pause', 'resume'], {
    description:
      'The last four act on the process, and only in the console of `ledgermq up`, where `start` also takes a new name such as n4.',
  }),
});
export type NodeAction = Static<typeof NodeActionPath>['action'];

export const ClusterChange = answer('ClusterChange', CHANGE);
export type ClusterChange = Static<typeof ClusterChange>;
