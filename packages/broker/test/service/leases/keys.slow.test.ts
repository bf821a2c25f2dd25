import test from 'ava';
import { WAITING_ROWS_MAX } from '../../../src/service/leases/receive/queue-view.ts';
import { leaseCounts } from '../../../src/service/offsets/lease-counts.ts';
import { ACK, bodiesOf, extend, LeaseCluster, numbered, release } from './lease-cluster.ts';

const KEYED = { order: 'key' } as const;
const RUNS = { order: 'key', runMax: 256, countMax: 1_024 } as const;

test('the messages behind a failing key take one cursor, delay no others, and follow in order after a restart', async (t) => {
  const leases = await LeaseCluster.start();
  const hot = numbered(WAITING_ROWS_MAX + 500, 'a:');
  await leases.send([...hot, 'b:0', 'free']);
  const failing = await leases.receive({ ...KEYED, countMax: 1 });
  await leases.settle(failing, release(3_600_000));
  t.deepEqual(await leases.drain(KEYED), ['b:0', 'free']);
  await leases.restartAll();
  t.like(await leases.queue(), { size: 2, waitingCount: hot.length - 1, bytes: failing[0]?.size });
  const counts = leaseCounts((await leases.cluster.leader()).live, 'g', 'T', 0);
  t.deepEqual(counts, { inFlight: 0, waitingForRetry: 1, acknowledgedAhead: 2 });
  await leases.settle(failing, release(0));
  t.deepEqual(await leases.drain(RUNS), hot);
  t.is(await leases.queue(), undefined);
  t.is(await leases.floor(), hot.length + 2);
});

test('the messages behind a failing key do not keep the log', async (t) => {
  const leases = await LeaseCluster.start(32_768);
  await leases.send(['a:first']);
  await leases.settle(await leases.receive(KEYED), release(3_600_000));
  for (let i = 0; i < 40; i += 1) {
    await leases.send(numbered(4, 'a:', 1_000));
    await leases.receive(KEYED);
  }
  await leases.outgrow(0);
  const { start, end } = (await leases.cluster.leader()).live.logRange();
  t.true(end - start < 65_536);
});

test('a run names its predecessors, also when its receive is repeated, and one acknowledgement covers them', async (t) => {
  const leases = await LeaseCluster.start();
  await leases.send(['a:1', 'b:1', 'free', 'free', 'a:2', 'a:3', 'a:4']);
  const request = { ...KEYED, runMax: 3, attemptId: 'x' };
  const { messages, follows } = await leases.received(request);
  t.deepEqual(follows, [0, 0, 0, 0, 4, 1]);
  await leases.killMaster();
  t.deepEqual((await leases.received(request)).follows, follows);
  await leases.settle(messages.slice(-1), ACK);
  t.deepEqual(
    (await leases.queue())?.list(0, 9).map(({ offset }) => offset),
    [1, 2, 3],
  );
  t.deepEqual(await leases.bodies(KEYED), ['a:4']);
});

test('a run comes again in order, whatever its late acknowledgements say', async (t) => {
  const leases = await LeaseCluster.start();
  await leases.send(['a:1', 'a:2', 'a:3']);
  const run = await leases.receive({ ...RUNS, invisibleMs: 500 });
  await leases.settle(run.slice(1, 2), extend(3_000));
  t.deepEqual(await leases.receive({ ...RUNS, holdMs: 2_000 }), [], 'its consumer is still at work');
  const again = await leases.receive({ ...RUNS, holdMs: 2_000 });
  t.deepEqual(bodiesOf(again), ['a:1']);
  t.deepEqual(await leases.settle(run, ACK), ['done', 'stale', 'stale']);
  await leases.settle(again, ACK);
  t.deepEqual(await leases.drain(RUNS), ['a:2', 'a:3']);
});

test('a cursor passes over what no member wants, and waits for the member that wants a message', async (t) => {
  const leases = await LeaseCluster.start();
  const wanting = (text: string) => ({ ...RUNS, owner: text, expression: { type: 'TAG', text } });
  await leases.receive(wanting('y'));
  for (const [at, tags] of ['x', 'y', 'z', 'x', 'z', 'x'].entries()) await leases.send([`a:${at}`], { tags });
  t.deepEqual(await leases.drain(wanting('x')), ['a:0']);
  t.deepEqual(await leases.drain(wanting('y')), ['a:1']);
  t.deepEqual(await leases.drain(wanting('x')), ['a:3', 'a:5']);
  t.is(await leases.floor(), 6);
});

test('a new message waits behind the cursor of its key, although nothing of the key is leased', async (t) => {
  const leases = await LeaseCluster.start();
  const wanting = (text: string) => ({ ...KEYED, owner: text, expression: { type: 'TAG', text } });
  await leases.receive(wanting('y'));
  await leases.send(['a:0'], { tags: 'x' });
  await leases.send(['a:1'], { tags: 'y' });
  t.deepEqual(await leases.drain(wanting('x')), ['a:0']);
  await leases.send(['a:2'], { tags: 'x' });
  t.deepEqual(await leases.drain(wanting('x')), []);
  t.deepEqual(await leases.drain(wanting('y')), ['a:1']);
  t.deepEqual(await leases.drain(wanting('x')), ['a:2']);
});

test('the keys of a deleted queue are not taken for those of the next queue with its number', async (t) => {
  const leases = await LeaseCluster.start();
  const numbers = new Set<number | undefined>();
  for (const [hot, other] of ['ab', 'ba']) {
    await leases.send([`${hot}:first`]);
    const failing = await leases.receive(KEYED);
    await leases.settle(failing, release(3_600_000));
    const behind = numbered(300, `${hot}:`);
    await leases.send([...behind, `${other}:last`]);
    t.deepEqual(await leases.drain(KEYED), [`${other}:last`]);
    await leases.settle(failing, release(0));
    t.deepEqual(await leases.drain(RUNS), [`${hot}:first`, ...behind]);
    numbers.add((await leases.cluster.leader()).live.topics.topic('T')?.queues.get(0)?.number);
    await leases.change({ type: 'deleteTopic', topicName: 'T' });
    await leases.cluster.createTopic('T');
  }
  t.is(numbers.size, 1);
});
