import type { Finding } from '@ledgermq/admin';
import { brokerState } from '@ledgermq/client/internal';
import test from 'ava';
import { doctorFindings } from '../../src/world/doctor.ts';
import { AdminCluster } from './admin-cluster.ts';

async function doctor(cluster: AdminCluster): Promise<Finding[]> {
  const findings = await cluster.command((session) => doctorFindings(cluster.world, session));
  return findings.filter(({ check }) =>
    ['master', 'replica', 'peer-link', 'registration', 'copies'].includes(check),
  );
}

for (const ids of [['n3'], ['n2', 'n3']]) {
  test.serial(`doctor advises to wait for ${ids.join(' and ')} during a slow start`, (t) =>
    AdminCluster.run(async (cluster) => {
      const nodes = ids.map((id) => cluster.world.node(id));
      for (const node of nodes) node.kill('lose');
      await cluster.pass(5_000);
      t.regex(JSON.stringify(await doctor(cluster)), /nodes replace n3/);
      for (const node of nodes) {
        node.setDiskLatency(300);
        node.start();
      }
      await cluster.pass(100);
      const seen = new Set<string>();
      for (const end = cluster.world.now + 15_000; cluster.world.now < end; await cluster.pass(150))
        for (const { cause, remedy, command } of await doctor(cluster))
          seen.add(`${cause}: ${remedy} ${command ?? ''}`);
      t.regex([...seen].join('\n'), /n3 is starting: wait/);
      t.notRegex([...seen].join('\n'), /replace|ledgermq recover|restart it|firewall|secret/);
      t.deepEqual(await doctor(cluster), []);
    }),
  );
}

test.serial('replicas tell the number of threads of their nodes', (t) =>
  AdminCluster.run(
    async (cluster) => {
      const { replicas } = await cluster.command(({ admin }) => brokerState(admin.cluster, 'broker-a'));
      t.deepEqual(
        replicas.map(({ groupThreads }) => groupThreads),
        [2, 2, 2],
      );
    },
    { groups: 2, groupThreads: 2 },
  ),
);
