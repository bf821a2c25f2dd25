import { Producer } from '@ledgermq/client';
import test from 'ava';
import { CheckedLoad } from './checked-load.ts';
import { startOperated } from './operator.ts';

test('the checked load reports failed sends, skipped messages and a message that is stored twice', async (t) => {
  const { cluster, run } = await startOperated(t, { nodes: 1, groups: 1 });
  const { namesrvAddr } = cluster;
  const load = await CheckedLoad.start(t, { namesrvAddr, sendMsgTimeout: 3_000 });
  await using producer = new Producer('repeater', { namesrvAddr });
  await producer.send({ topic: load.topic, body: load.traffic.acknowledged[0] ?? '' });
  await run('groups', 'update', load.group, '--no-consume');
  await load.progress();
  await run('topics', 'update', load.topic, '--perm', 'r');

  const types = (await load.judge({}, 1_000)).map(({ type }) => type);
  t.not(load.traffic.failed.length, 0);
  t.deepEqual(new Set(types), new Set(['duplicate', 'unseen']));
});
