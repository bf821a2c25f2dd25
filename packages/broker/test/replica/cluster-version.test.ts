import test from 'ava';
import { ClusterVersion } from '../../src/machine/cluster-version.ts';
import { fixedMaster } from '../../src/replica/membership-policy.ts';
import { ReplicaCluster, type ClusterShape } from '../replica-cluster.ts';

const shapes: Record<string, ClusterShape> = {
  'an elected master': {},
  'a single member': { members: 1 },
  'a fixed master': { membership: fixedMaster('n1', ['n2', 'n3']) },
};

for (const [name, shape] of Object.entries(shapes)) {
  test(`a new group with ${name} has the current version before it serves clients`, async (t) => {
    const cluster = await ReplicaCluster.start({}, 0, shape);
    const { live } = await cluster.leader();
    await cluster.until('the first topics exist', () => [...live.topics.all()].length > 0);
    t.is(live.clusterVersion, ClusterVersion.CURRENT);
  });

  test(`a group with ${name} keeps its version until the upgrade is finalized, and after a restart`, async (t) => {
    const cluster = await ReplicaCluster.start({}, 0, { ...shape, clusterVersion: ClusterVersion.LOWEST });
    await cluster.createTopic('T');
    await cluster.pass(1_000);
    t.is(cluster.member('n1').live.clusterVersion, ClusterVersion.LOWEST);
    await cluster.finalizeUpgrade();
    await cluster.stop('n1');
    await cluster.finish(cluster.open('n1'));
    t.is(cluster.member('n1').live.clusterVersion, ClusterVersion.CURRENT);
  });
}
