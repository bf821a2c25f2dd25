import { fetchNodeStatus } from '@ledgermq/cluster';
import { until, type RunResult } from '@ledgermq/harness';
import { waitForCatchUp, type ClusterOptions } from '@ledgermq/harness/cluster';
import test, { type ExecutionContext } from 'ava';
import { CheckedLoad } from './checked-load.ts';
import { startOperated, type OperatedCluster } from './operator.ts';

const BROKERS = ['broker-a', 'broker-b'];

interface World extends Pick<OperatedCluster, 'cluster' | 'attempt'> {
  readonly load: CheckedLoad;
  /** Runs a command that must succeed, with `--json`. */
  readonly run: (command: string) => Promise<RunResult['json']>;
  /** A field of `nodes list` for each node. */
  readonly listed: (field: string) => Promise<Record<string, unknown>>;
}

/** Three nodes and two broker groups behind a gateway, under load. */
async function world(t: ExecutionContext, options: Partial<ClusterOptions> = {}): Promise<World> {
  // A node with an empty disk waits for several election timeouts.
  const operated = await startOperated(t, {
    nodes: 3,
    groups: 2,
    gateway: true,
    patientFollowers: false,
    ...options,
  });
  // A fixed master takes sends before it has reached its slave, and answers them with SLAVE_NOT_AVAILABLE.
  await waitForCatchUp(operated.cluster);
  const run: World['run'] = async (command) => (await operated.run(...command.split(' '), '--json')).json;
  return {
    ...operated,
    run,
    load: await CheckedLoad.start(t, { namesrvAddr: operated.cluster.namesrvAddr }),
    listed: async (field) =>
      Object.fromEntries((await run('nodes list')).map((row) => [String(row['nodeId']), row[field]])),
  };
}

test.serial('a dead node is replaced without a restart, also if the command is interrupted', async (t) => {
  const { cluster, load, run, attempt, listed } = await world(t);
  await cluster.killNode('n1');
  await cluster.addNode('n4');
  const [plan] = await run('nodes replace n1 n4 --dry-run');
  t.deepEqual(plan?.['steps'], [
    'give broker-a the voters n2, n3, n4',
    'give broker-b the voters n2, n3, n4',
    'prefer n4 as master of broker-a',
    'take n1 out of the cluster',
  ]);
  await attempt(['nodes', 'replace', 'n1', 'n4'], /\[2\/4]/);
  t.like(await run('nodes replace n1 n4'), [{ added: ['n4'], removed: ['n1'] }]);
  t.deepEqual(await listed('memberOf'), { n2: BROKERS, n3: BROKERS, n4: BROKERS });
  t.like(await run('nodes replace n1 n4'), [{ removed: [] }]);

  // The files of the gateway and of n3 still name n1, and not n4.
  await run('transfer broker-b n4 --prefer');
  t.deepEqual((await listed('preferredBy'))['n4'], BROKERS);
  await cluster.killNode('n3');
  await cluster.startNode('n3');
  await cluster.killNode('n2');
  await load.progress();
  await load.finish();
});

test.serial('a cluster grows to five nodes and shrinks to three others', async (t) => {
  const { cluster, load, run, attempt, listed } = await world(t);
  await Promise.all([cluster.addNode('n4'), cluster.addNode('n5')]);
  await run('nodes add n4 n5');
  t.is((await run('members')).filter(({ votes }) => votes).length, 10);
  await load.progress();
  t.like(await attempt(['nodes', 'remove', 'n1', 'n2']), { code: 2 });
  await run('nodes remove n1 n2 --yes');
  t.deepEqual(await listed('memberOf'), { n3: BROKERS, n4: BROKERS, n5: BROKERS });
  t.deepEqual(
    Object.values(await listed('preferredBy'))
      .flat()
      .toSorted(),
    BROKERS,
  );
  // No node that the gateway was started with is left.
  await Promise.all(['n1', 'n2', 'n3'].map((id) => cluster.killNode(id)));
  await load.finish();
  await cluster.gateway?.stop();
  await cluster.gateway?.start();
  await run('send orders after-a-restart');
});

test.serial('a drained node gets no master role, even after a restart, until it is resumed', async (t) => {
  const { cluster, load, run, attempt, listed } = await world(t);
  const leads = async (): Promise<boolean> => {
    const status = await fetchNodeStatus(cluster.layout.nodes[0]?.adminAddress ?? '', 3_000);
    return status?.groups.some(({ role }) => role === 'leader') === true;
  };
  await until(leads, 'n1 is master');
  t.like(await run('nodes drain n1'), [{ drained: true, safeToStop: true }]);
  const second = await attempt(['nodes', 'drain', 'n2']);
  t.regex(second.stderr, /without n2, broker-a has no quorum.*--yes/s);
  t.regex((await attempt(['transfer', 'broker-a', 'n1'])).stderr, /n1 is drained/);
  await cluster.node('n1').stop();
  await cluster.startNode('n1');
  await t.throwsAsync(until(leads, 'n1 is master', 3_000));
  t.deepEqual(await listed('drained'), { n1: true, n2: false, n3: false });
  await load.progress();
  await run('nodes resume n1');
  await until(leads, 'n1 is master again');
  await load.finish();
});

test.serial('a running fixed master is replaced, and its slave stays one', async (t) => {
  const { cluster, load, run, attempt } = await world(t, { nodes: 2, groups: 1, mode: 'classic-sync' });
  await cluster.addNode('n4');
  t.regex((await attempt(['nodes', 'drain', 'n1'])).stderr, /promote broker-a n2/);
  await run('nodes replace n1 n4');
  t.like(await run('members'), [
    { nodeId: 'n4', isMaster: true, mode: 'classic-sync' },
    { nodeId: 'n2', votes: false },
  ]);
  await cluster.killNode('n1');
  await load.finish();
});
