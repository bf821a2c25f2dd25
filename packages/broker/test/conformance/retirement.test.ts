import test from 'ava';
import { decodeProperties, MOVED_MESSAGES, readRecords, RequestCode } from '@ledgermq/protocol';
import { pullFields } from '../server-fixture.ts';
import { accept, ask, close, done, recall, release, send, sendBack, TAKE } from './changing-requests.ts';
import { ServedCluster } from './served-cluster.ts';

test('a closed group refuses sends and new topics until it is opened, also with its next master', async (t) => {
  const served = await ServedCluster.start();
  const sentBack = await sendBack(served, 1);
  await done(served, close(true));
  await served.loseMaster();
  t.like(await ask(served, send()), {
    code: 16,
    remark: '[RETIRING]broker-a is retiring and takes no messages',
  });
  const firstUse = { code: RequestCode.LEDGERMQ_AUTO_CREATE_TOPIC, fields: { topic: 'U', queueNums: '4' } };
  t.is((await ask(served, firstUse)).code, 17);
  t.is((await ask(served, sentBack)).code, 0, 'consumers can still send messages back');
  await done(served, close(false));
  t.is((await ask(served, firstUse)).code, 0);
  t.is((await ask(served, send())).code, 0);
});

test('a delayed message that was taken is delivered only by the group that accepts it, once and not early', async (t) => {
  const [source, target] = [await ServedCluster.start(), await ServedCluster.start()];
  const recalling = await recall(source, 5_000);
  t.is((await done(source, TAKE)).body.length, 0, 'an open group keeps its messages');
  await done(source, close(true));
  const taken = await done(source, TAKE);
  await done(target, accept(taken));
  t.regex((await ask(source, recalling)).remark ?? '', /may have moved/);

  // The operator's command is interrupted here.
  await Promise.all([source.loseMaster(), target.loseMaster()]);
  await done(source, close(false));
  t.deepEqual(await target.stored(), []);
  await Promise.all([source.cluster.pass(6_000), target.cluster.pass(6_000)]);
  t.deepEqual((await done(source, TAKE)).body, taken.body);
  await done(target, accept(taken));
  await done(source, release(taken));
  await target.cluster.pass(6_000);

  t.is((await source.cluster.leader()).live.timers.size, 0);
  t.deepEqual(await source.stored(), []);
  const [delivered, ...copies] = await target.records('T');
  const [original] = readRecords(taken.body);
  t.deepEqual(copies, []);
  t.like(delivered, { body: original?.body, bornTimestamp: original?.bornTimestamp });
  t.is(delivered && decodeProperties(delivered.properties).get('UNIQ_KEY'), 'A'.repeat(32));
});

test('moved messages with the same id are not taken for repeated sends', async (t) => {
  const [source, target] = [await ServedCluster.start(), await ServedCluster.start()];
  await recall(source);
  await done(source, close(true));
  const request = accept(await done(source, TAKE));
  for (const key of ['first', 'second'])
    await done(target, { ...request, fields: MOVED_MESSAGES.encode({ keys: [key], delays: [60_000] }) });
  t.is((await target.cluster.leader()).live.timers.size, 2);
});

test('other messages cannot be moved', async (t) => {
  const served = await ServedCluster.start();
  await done(served, send());
  const { body } = await done(served, { code: 11, fields: pullFields({ sysFlag: '4', subscription: '*' }) });
  for (const delays of [[null], [1_000], []]) {
    const fields = MOVED_MESSAGES.encode({ keys: ['key'], delays });
    t.regex(
      (await ask(served, { code: RequestCode.LEDGERMQ_ACCEPT_MOVED, fields, body })).remark ?? '',
      /only delayed|each message/,
    );
  }
  t.deepEqual(await served.stored(), ['hello']);
});
