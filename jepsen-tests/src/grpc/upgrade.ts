import assert from 'node:assert/strict';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { DefaultMQProducer } from '@ledgermq/client';
import { fetchClusterStatus, type LocalCluster } from '@ledgermq/cluster';
import {
  clientOptions,
  startCluster,
  waitForCatchUp,
  waitForMasters,
  type ClusterOptions,
} from '@ledgermq/harness/cluster';
import { Arrangement } from './arrangement.ts';
import type { Feature } from './features.ts';

const TOPIC = 'before-the-upgrade';
const BODY = 'stored by the earlier build';

/**
 * Starts the nodes of an earlier build, stores a message, and upgrades them one after the other. The gateway and the name server are
 * those of this build throughout.
 */
export async function upgradedFrom(root: string, options: ClusterOptions): Promise<Arrangement> {
  let program = join(root, 'packages/broker/dist/program/main.js');
  const cluster = await startCluster({ ...options, nodeModulePath: () => program });
  const arrangement = new Arrangement(cluster);
  try {
    {
      await using producer = new DefaultMQProducer(TOPIC, clientOptions(cluster));
      await producer.send({ topic: TOPIC, body: BODY });
    }
    program = fileURLToPath(import.meta.resolve('@ledgermq/broker/main'));
    for (const { id } of cluster.layout.nodes) {
      await cluster.node(id).stop();
      await cluster.startNode(id);
      await waitForMasters(cluster);
      await waitForCatchUp(cluster);
    }
    await arrangement.ledgermq('upgrade', 'finalize');
    assert.ok(await isFinalized(cluster), 'a master lacks the cluster version of this build');
    return arrangement;
  } catch (error) {
    await arrangement[Symbol.asyncDispose]();
    throw error;
  }
}

async function isFinalized({ layout }: LocalCluster): Promise<boolean> {
  const nodes = [...(await fetchClusterStatus(layout)).values()];
  return nodes.every((node) =>
    node?.groups.every(
      ({ role, clusterVersion }) => role !== 'leader' || clusterVersion === node.supportedClusterVersion,
    ),
  );
}

/** For the cluster of `upgradedFrom`. */
export const receivesEarlierMessage: Feature = async ({ application, name }) => {
  await application.run('simple', name, TOPIC, 'TAG', '*');
  const [arrival] = await application.receive(30);
  assert.equal(arrival?.body, BODY);
  await application.run('ack', BODY);
};
