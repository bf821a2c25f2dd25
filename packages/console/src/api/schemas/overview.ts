import Type, { type Static } from 'typebox';
import { answer, count, input, nullable, page, PAGING, text, time } from './common.ts';
import { GroupSummary } from './groups.ts';

const Severity = Type.Enum(['critical', 'warning', 'info']);

export const Finding = Type.Object(
  {
    severity: Severity,
    check: text('The name of the check of `ledgermq doctor`.'),
    subject: text('The nodes, broker groups, consumer groups or addresses that it is about.'),
    link: nullable(
      Type.Object(
        { kind: Type.Enum(['cluster', 'group', 'dead-letters', 'waiting']), name: nullable(Type.String()) },
        { description: 'Where to see more. `name` is that of the consumer group, if there is only one.' },
      ),
    ),
    cause: Type.String(),
    remedy: Type.String(),
    command: nullable(text('The command for the remedy, with words in capitals to be replaced.')),
  },
  { title: 'Finding' },
);
export type Finding = Static<typeof Finding>;

export const FindingsQuery = input(PAGING);

export const Findings = answer('Findings', {
  ...page(Finding),
  time: time('When the checks ran.'),
  counts: Type.Object({
    critical: count('Findings.'),
    warning: count('Findings.'),
    info: count('Findings.'),
  }),
});
export type Findings = Static<typeof Findings>;

export const BrokerCounters = Type.Object(
  {
    brokerName: Type.String(),
    source: text(
      'Changes when the counters start again, as after a failover. Compare only those of one source.',
    ),
    stored: count('Messages that it has stored.'),
    storedBytes: count('Their size.'),
    delivered: count('Messages that its master has handed to consumers.'),
  },
  { title: 'BrokerCounters' },
);
export type BrokerCounters = Static<typeof BrokerCounters>;

export const Overview = answer('Overview', {
  time: time('When the counters were read.'),
  brokers: Type.Array(BrokerCounters, { description: 'Of the broker groups whose master responds.' }),
  lag: nullable(count('Messages that consumer groups have not consumed, in all.')),
  topics: nullable(count('Number of topics of applications.')),
  groups: nullable(count('Number of consumer groups.')),
  nodes: count('Number of nodes.'),
  nodesUp: count('Number of nodes that respond.'),
  mostBehind: Type.Array(GroupSummary, { description: 'The five consumer groups with the largest lag.' }),
});
export type Overview = Static<typeof Overview>;
