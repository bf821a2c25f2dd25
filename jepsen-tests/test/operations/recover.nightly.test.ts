import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { fetchClusterStatus, type LocalCluster, type ReplicaStatus } from '@ledgermq/cluster';
import { runCli, until, type RunResult } from '@ledgermq/harness';
import { clientOptions, masterOf, startCluster, waitForCatchUp } from '@ledgermq/harness/cluster';
import { CheckedLoad } from './checked-load.ts';
import { startOperated } from './operator.ts';

const BROKERS = ['broker-a', 'broker-b'];
const LOST = ['n2', 'n3'];

async function replicasOn(
  { layout, clientTls }: LocalCluster,
  id: string,
): Promise<readonly ReplicaStatus[]> {
  return (await fetchClusterStatus(layout, undefined, clientTls)).get(id)?.groups ?? [];
}

test('one node of three continues alone, the other two close their replicas when they return, and it takes them back', async (t) => {
  t.timeout(180_000);
  const adminToken = 'the-token-of-the-operator';
  const cluster = await startCluster(
    {
      nodes: 3,
      groups: BROKERS.length,
      gateway: true,
      secured: true,
      preferredLeaders: false,
      broker: { adminToken },
    },
    t,
  );
  const { nodes } = cluster.layout;
  // The operator has no keys of a user.
  const env = { LEDGERMQ_ADMIN_TOKEN: adminToken, LEDGERMQ_TLS_CA: cluster.tlsFiles?.ca };
  const admin = ['--admin', nodes.map(({ adminAddress }) => adminAddress).join(';')];
  const run = (...args: string[]): Promise<RunResult> => cluster.run([...args, ...admin], { env });
  // A master has everything that it has acknowledged, so nothing may be lost.
  for (const broker of BROKERS) {
    if ((await masterOf(cluster, broker)) !== 'n1') t.is((await run('transfer', broker, 'n1')).code, 0);
  }
  const before = await CheckedLoad.start(t, clientOptions(cluster));
  t.regex((await run('recover', 'broker-a', '--yes')).stderr, /nothing was recovered: n1 is master/);

  await Promise.all(LOST.map((id) => cluster.killNode(id)));
  await cluster.killNode('n1');
  await cluster.startNode('n1');
  const plan = await run('recover', '--node', 'n1', '--dry-run', '--json');
  t.deepEqual(
    plan.json[0]?.['steps'],
    BROKERS.map((broker) => `make n1 the only voter of ${broker}, and remove n2, n3`),
    plan.stderr,
  );
  t.regex(plan.stderr, /broker-a: The log of n1 ends at entry \d+, and its last message is of 20/);
  t.is((await run('recover', '--node', 'n1')).code, 2, 'it needs --yes');
  const done = await run('recover', '--node', 'n1', '--yes', '--json');
  t.deepEqual(
    done.json[0]?.['brokers'],
    BROKERS.map((brokerName) => ({ brokerName, master: 'n1' })),
    done.stderr,
  );
  t.deepEqual((await run('recover', 'broker-a', '--json')).json[0]?.['steps'], []);
  await before.finish({ sendsMayFail: true });

  const after = await CheckedLoad.start(t, { ...clientOptions(cluster), topic: 'payments', group: 'books' });
  const terms = (await replicasOn(cluster, 'n1')).map(({ term }) => term);
  await Promise.all(LOST.map((id) => cluster.startNode(id)));
  await until(async () => {
    const statuses = await fetchClusterStatus(cluster.layout, undefined, cluster.clientTls);
    return LOST.every((id) => statuses.get(id)?.groups.length === 0);
  }, 'the lost members run, and have closed their replicas');
  await after.progress();
  t.deepEqual(
    (await replicasOn(cluster, 'n1')).map(({ term }) => term),
    terms,
  );

  // `nodes add` is left with the other group.
  for (const args of [
    ['members', 'broker-a', '--add', LOST.join()],
    ['nodes', 'add', ...LOST],
  ]) {
    const { code, stderr } = await run(...args);
    t.is(code, 0, stderr);
  }
  for (const { voters } of await replicasOn(cluster, 'n1')) t.deepEqual(voters.toSorted(), ['n1', ...LOST]);
  await waitForCatchUp(cluster);
  await cluster.killNode('n1');
  await after.finish();

  const { dataDir = '' } = nodes[0] ?? {};
  const exported = await runCli(['store', 'export', dataDir, '--topic', 'payments']);
  t.is(exported.code, 0, exported.stderr);
  const bodies = exported.json.map(({ body }) => String(body));
  t.true(after.traffic.acknowledged.slice(0, 20).every((body) => bodies.includes(body)));
});

test('a survivor that was removed while it was down keeps its replica when a lost node returns', async (t) => {
  t.timeout(120_000);
  // The survivor notices the loss of its majority after an election timeout.
  const { cluster, ...operator } = await startOperated(t, {
    nodes: 3,
    groups: 1,
    patientFollowers: false,
    preferredLeaders: false,
  });
  const { namesrvAddr, layout } = cluster;
  const admin = layout.nodes.map(({ adminAddress }) => adminAddress).join(';');
  const run = (...args: string[]): Promise<RunResult> => operator.run(...args, '--yes', '--admin', admin);
  await waitForCatchUp(cluster);
  await cluster.killNode('n3');
  await until(
    async () => (await replicasOn(cluster, 'n1')).some(({ leader }) => leader !== null && leader !== 'n3'),
    'a master',
  );
  await run('nodes', 'remove', 'n3');
  await Promise.all(['n1', 'n2'].map((id) => cluster.killNode(id)));
  await cluster.startNode('n3');
  await run('recover', 'broker-a');

  const load = await CheckedLoad.start(t, { namesrvAddr });
  await cluster.startNode('n1');
  const log = (): string =>
    readFileSync(join(layout.nodes[2]?.dataDir ?? '', '..', 'logs', 'n3.log'), 'utf8');
  await until(() => log().includes('another node refuses this one'), 'n3 hears of its removal');
  await load.progress();
  t.like(await replicasOn(cluster, 'n3'), [{ role: 'leader' }]);
  await load.finish();
});
