import test from 'ava';
import type { Command } from '../../src/machine/command.ts';
import { Subject } from '../machine/machine-subject.ts';
import { putTopic } from '../machine/machine-world.ts';
import { ServedCluster } from './served-cluster.ts';

const MIB = 2 ** 20;

function sizesOf({ cluster }: ServedCluster): number[] {
  return cluster.members.map((member) => member.live.tables.windowSize.messages);
}

test('all replicas have the deduplication window of the master, whatever their own budgets', async (t) => {
  const settings = { memoryBudgetBytes: 256 * MIB };
  const served = await ServedCluster.start(settings);
  await served.cluster.pass(10_000);
  settings.memoryBudgetBytes = 512 * MIB;
  for (const node of ['n2', 'n3']) {
    served.kill(node);
    await served.open(node);
    await served.cluster.pass(10_000);
  }
  t.deepEqual(sizesOf(served), [16_384, 16_384, 16_384]);
  await served.loseMaster();
  await served.cluster.pass(10_000);
  t.is((await served.cluster.leader()).live.tables.windowSize.messages, 524_288);
});

test('a smaller window forgets the oldest sends at once, and stays as small after a restart', async (t) => {
  const subject = await Subject.start(putTopic('T'), { type: 'raiseClusterVersion', version: 3 });
  const offsetOf = (uniqKey: string): number => subject.sent({ topic: 'T', uniqKey })[1];
  t.deepEqual(['a', 'b', 'c', 'a'].map(offsetOf), [0, 1, 2, 0]);
  const resize = (messages: number): Command => ({ type: 'resizeDedupWindow', messages });
  t.deepEqual(subject.run(resize(0), resize(2), resize(2)), ['invalid', 'changed', 'unchanged']);
  t.deepEqual(['b', 'c', 'a'].map(offsetOf), [1, 2, 3]);
  await subject.restart();
  t.deepEqual(['c', 'a', 'd', 'c'].map(offsetOf), [2, 3, 4, 5]);
});
