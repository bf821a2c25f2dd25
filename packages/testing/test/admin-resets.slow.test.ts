import test from 'ava';
import { Admin, Producer } from '@ledgermq/client';
import { startTestCluster } from '../src/index.ts';

test('a reset goes where it is told or throws, and a dry run changes nothing', async (t) => {
  await using mq = await startTestCluster();
  await using admin = new Admin({ namesrvAddr: mq.namesrvAddr });
  await using producer = new Producer('shop', { namesrvAddr: mq.namesrvAddr });
  await admin.ensureTopic('orders', { queues: 1 });
  await admin.ensureGroup('billing');
  const before = Date.now() - 60_000;
  await producer.send(['a', 'b', 'c'].map((body) => ({ topic: 'orders', body })));
  const lag = async (): Promise<number> => (await admin.lag('billing', 'orders')).lag;
  for (const to of ['start', 'begin', 0, before, new Date(before).toISOString(), '10m', new Date(-1)]) {
    await admin.resetOffsets('billing', 'orders', 'end');
    t.is(await lag(), 0);
    await admin.resetOffsets('billing', 'orders', to);
    t.is(await lag(), 3, String(to));
  }
  const refused = { code: 'ERR_MQ_BAD_OPTIONS' };
  const seconds = Math.floor(before / 1000);
  for (const to of [
    'earliest',
    '',
    -1,
    5,
    seconds,
    before * 1000,
    NaN,
    new Date(NaN),
    '2026-02-30',
    null,
    undefined,
    {},
  ])
    await t.throwsAsync(admin.resetOffsets('billing', 'orders', to as never), refused);
  for (const options of [{ dryrun: true }, { dryRun: 'true' }, true]) {
    await t.throwsAsync(admin.resetOffsets('billing', 'orders', 'end', options as never), refused);
    await t.throwsAsync(admin.deleteTopic('orders', options as never), refused);
  }
  const planned = await admin.resetOffsets('billing', 'orders', 'end', { dryRun: true });
  t.deepEqual(await admin.deleteTopic('orders', { dryRun: true }), { messages: 3 });
  t.deepEqual(await admin.deleteTopic('absent', { dryRun: true }), { messages: 0 });
  t.is(await lag(), 3);
  t.deepEqual(planned, await admin.resetOffsets('billing', 'orders', 'end'));
});
