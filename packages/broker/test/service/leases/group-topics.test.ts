import test from 'ava';
import { perform } from '../../../src/service/common/operation.ts';
import type { Done, NotDone } from '../../../src/service/common/refusal.ts';
import { AWAITED_TOPICS_MAX } from '../../../src/service/leases/subscriptions/awaited-topics.ts';
import { LeaseCluster, numbered } from './lease-cluster.ts';
import { member } from './members.ts';

async function drop(leases: LeaseCluster, topic: string): Promise<Done | NotDone> {
  const results: (Done | NotDone)[] = [];
  perform<Done | NotDone>((await leases.master()).leases.dropTopic('g', topic), (result) =>
    results.push(result),
  );
  return leases.result(results);
}

async function subscribed(leases: LeaseCluster): Promise<string[]> {
  const { tables } = (await leases.master()).context.replica;
  return Array.from(tables.subscriptions.all(), ({ topic }) => topic);
}

test('a topic is dropped only when nobody reads it, and stays dropped after a restart', async (t) => {
  const leases = await LeaseCluster.start();
  await leases.send(numbered(5, 'm'));
  t.is((await leases.receive({ invisibleMs: 1_000 })).length, 5);
  t.like(await drop(leases, 'T'), { type: 'refused', reason: 'failed' });
  t.like(await drop(leases, '%RETRY%g'), { type: 'refused', reason: 'parameter-illegal' });
  await leases.cluster.pass(70_000);
  t.like(await drop(leases, 'T'), { type: 'done' });
  await leases.restartAll();
  t.deepEqual(
    [await leases.floor(), await leases.queue(), await subscribed(leases)],
    [undefined, undefined, []],
  );
});

test('only so many subscriptions wait for their topics', async (t) => {
  const leases = await LeaseCluster.start();
  await leases.receive();
  for (const topic of numbered(AWAITED_TOPICS_MAX + 5, 'missing')) await leases.begin({ topic, countMax: 0 });
  await leases.cluster.pass(1_000);
  t.is((await subscribed(leases)).length, 1 + AWAITED_TOPICS_MAX);
});

test('a new filter does not make the master parse the other filters of its group again', async (t) => {
  const leases = await LeaseCluster.start();
  for (const tag of ['a', 'b', 'c']) await leases.receive(member(tag));
  const { filters } = await leases.master();
  const parse = filters.ofExpression.bind(filters);
  const parsed = new Set<string>();
  filters.ofExpression = (expression) => {
    parsed.add(expression.text);
    return parse(expression);
  };
  await leases.receive(member('d'));
  t.deepEqual([...parsed], ['d']);
});
