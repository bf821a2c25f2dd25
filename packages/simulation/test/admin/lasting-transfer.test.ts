import { drainNode, execute, resumeNode, transferMaster } from '@ledgermq/admin';
import test from 'ava';
import { AdminCluster } from './admin-cluster.ts';

test('a chosen master lasts through failures, restarts and a drain, until the placement is automatic again', (t) =>
  AdminCluster.run(
    async (cluster) => {
      const { world } = cluster;
      const master = (): string | undefined => cluster.master()?.memberId;
      const transfer = (to: string | null, prefer?: boolean): Promise<unknown> =>
        cluster.command(({ ports }) => execute(transferMaster(ports, 'broker-a', to, prefer), {}));
      const settlesOn = async (id: string): Promise<void> => {
        await cluster.until(`${id} is master`, () => master() === id);
        await cluster.pass(12_000);
        t.is(master(), id);
      };
      await settlesOn('n1');
      await transfer('n2');
      await settlesOn('n2');

      await transfer('n3', false);
      await settlesOn('n2');

      for (const id of ['n1', 'n2', 'n3']) world.node(id).kill('kill');
      await cluster.start('n1', 'n3');
      await cluster.until('another node stands in', () => master() !== undefined);
      await cluster.start('n2');
      await settlesOn('n2');

      await cluster.command(({ admin, ports }) =>
        execute(drainNode({ cluster: admin.cluster, ports }, 'n2'), {}),
      );
      await cluster.pass(12_000);
      t.not(master(), 'n2');
      await cluster.command(({ admin, ports }) =>
        execute(resumeNode({ cluster: admin.cluster, ports }, 'n2'), {}),
      );
      await settlesOn('n2');

      await transfer(null);
      await settlesOn('n1');
    },
    { preferredLeader: true },
  ));
