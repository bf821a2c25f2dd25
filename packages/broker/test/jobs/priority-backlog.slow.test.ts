import test from 'ava';
import { topicConfig } from '../machine/machine-world.ts';
import { LeaseCluster, numbered } from '../service/leases/lease-cluster.ts';

test('behind 100,000 low messages a high one is in the next receive, also if it is only on disk', async (t) => {
  const leases = await LeaseCluster.start(0, { members: 1 });
  const topic = topicConfig('T', 4, { attributes: { 'message.type': 'PRIORITY' } });
  await leases.change({ type: 'putTopic', topic, autoCreate: false });
  await leases.send(['old and high'], { queueId: 3 });
  for (let sent = 0; sent < 100_000; sent += 2_000) await leases.send(numbered(2_000, 'low '));
  await leases.send(['new and middle'], { queueId: 1 });
  const { records, queues } = (await leases.cluster.leader()).live;
  t.is(records.readRecord(queues.entries('T', 3, 0, 1)[0]?.address ?? 0), 'cold');
  t.deepEqual(await leases.bodies({ countMax: 1 }), ['old and high']);
  t.deepEqual(await leases.bodies({ countMax: 1 }), ['new and middle']);
  t.deepEqual(await leases.bodies({ countMax: 2 }), ['low 0', 'low 1']);
  await leases.send(['new and high'], { queueId: 3 });
  t.is((await leases.bodies())[0], 'new and high');
  await leases.send(['before a restart'], { queueId: 2 });
  await leases.send(numbered(2_000, 'low '));
  await leases.restartAll();
  t.deepEqual(await leases.bodies({ countMax: 1 }), ['before a restart']);
});
