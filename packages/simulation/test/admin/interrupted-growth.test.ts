import { addNodes, execute } from '@ledgermq/admin';
import test from 'ava';
import type { Session } from '../../src/world/terminal.ts';
import { AdminCluster } from './admin-cluster.ts';

test('the growth of a single node is completed after its command was killed among learners', async (t) => {
  const grow = ({ admin, ports }: Session): Promise<unknown> =>
    execute(addNodes({ cluster: admin.cluster, ports }, ['n2', 'n3']));
  await AdminCluster.run(
    async (cluster) => {
      await cluster.start('n2', 'n3');
      const first = cluster.begin(grow);
      await cluster.until(
        'they are learners',
        () => cluster.master()?.status().configuration.learners.length === 2,
      );
      first.kill();
      await cluster.command(grow);
      t.deepEqual(cluster.master()?.status().configuration.voters, ['n1', 'n2', 'n3']);
    },
    { founders: 1 },
  );
});
