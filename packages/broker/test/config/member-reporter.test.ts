import { configurationOf } from '@ledgermq/raft';
import test from 'ava';
import { FactTable } from '../../src/cluster/fact-table.ts';
import type { Statement } from '../../src/cluster/fact.ts';
import { MemberReporter } from '../../src/cluster/member-reporter.ts';
import { Topology } from '../../src/cluster/topology.ts';
import type { HostedReplica } from '../../src/replica/hosted-replica.ts';
import { brokerConfig } from '../broker-config.ts';

const RESTORED_TERM = 2 ** 36;

test('a restored replica does not report the members of the original cluster', (t) => {
  const stated: Statement[] = [];
  const state = {
    topology: new Topology(brokerConfig({}), new FactTable()),
    state: (statements: readonly Statement[]) => void stated.push(...statements),
    yieldTo: () => t.fail(),
  };
  const status = (): object => ({ memberState: 'full', lastTerm: RESTORED_TERM });
  const replica = { brokerName: 'broker-a', status } as unknown as HostedReplica;
  const reporter = new MemberReporter(state, replica, 0);
  reporter.applied({ term: 3, index: 10, configuration: configurationOf(['original']) });
  reporter.look();
  reporter.applied({ term: RESTORED_TERM, index: 20, configuration: configurationOf(['n1']) });
  reporter.look();
  t.deepEqual(
    stated.flatMap((one) => (one.kind === 'members' ? one.voters : [])),
    ['n1'],
  );
});
