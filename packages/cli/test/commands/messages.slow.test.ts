import test from 'ava';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { scratchFolder } from '@ledgermq/harness';
import type { TestCluster } from '@ledgermq/harness/cluster';
import { encodeBatch, encodeSendHeaderV2, readRecords, RequestCode } from '@ledgermq/protocol';
import { Cluster, ResendLock } from '@ledgermq/client/internal';
import { loseMessages, receive, startOneNode } from '../one-node.ts';

let cluster: TestCluster;
test.before(async () => {
  cluster = await startOneNode();
});
test.after.always(() => cluster.stop());

test('messages are sent from lines and from JSON, and printed in a form that can be sent again', async (t) => {
  const input =
    '{"body":"first","keys":["k1"],"tags":"paid","shardingKey":"s","flag":-7,"properties":{"amount":"5"}}\n{"bodyBase64":"/w=="}\n';
  const sent = await cluster.run(['send', 'orders', '--format', 'json', '--json'], { input });
  t.deepEqual(sent.json.map(({ line }) => line).sort(), [1, 2]);

  const tailed = await cluster.run(['tail', 'orders', '--from-start', '--count', '2', '--json']);
  const byBody = new Map(tailed.json.map((message) => [message['body'], message]));
  t.like(byBody.get('first'), { topic: 'orders', tags: 'paid', keys: ['k1'], properties: { amount: '5' } });
  t.like(byBody.get(null), { bodyBase64: '/w==' });

  const copied = await cluster.run(['send', 'copies', '--format', 'json'], { input: tailed.stdout });
  t.regex(copied.stdout, /^stored 2 messages in .*, (all in broker-\w queue \d+|in 2 queues)$/m);
  const copies = await cluster.run([
    'tail',
    'copies',
    '--since',
    '1h',
    '--count',
    '1',
    '--sql',
    'amount = 5',
    '--json',
  ]);
  t.like(copies.json[0], { body: 'first', keys: ['k1'], shardingKey: 's', flag: -7 });
});

test('long ids arrive digit by digit, and a tag with a comma can be selected', async (t) => {
  const message = {
    body: '{"id":1234567890123456789}',
    tags: 'a,b',
    properties: { id: '1234567890123456789' },
  };
  await cluster.run(['send', 'ids', '--format', 'json'], { input: JSON.stringify(message) });
  t.like((await cluster.run(['messages', 'list', 'ids', '--tag', 'a,b', '--exact-tags', '--json'])).json, [
    message,
  ]);
  t.regex((await cluster.run(['lag', '--topic', 'idz'])).stderr, /there is no topic "idz"/);
});

test('messages are found by time, key and id', async (t) => {
  const input = Array.from({ length: 50 }, (_, i) =>
    JSON.stringify({ body: `n${i}`, keys: [`key${i}`] }),
  ).join('\n');
  await cluster.run(['topics', 'create', 'numbers', '--queues', '1']);
  await cluster.run(['send', 'numbers', '--format', 'json'], { input });

  const newest = (await cluster.run(['messages', 'list', 'numbers', '--limit', '3', '--json'])).json;
  t.deepEqual(
    newest.map(({ queueOffset }) => queueOffset),
    [47, 48, 49],
  );
  const first = (
    await cluster.run(['messages', 'list', 'numbers', '--since', '1h', '--limit', '2', '--json'])
  ).json;
  t.deepEqual(
    first.map(({ queueOffset }) => queueOffset),
    [0, 1],
  );
  const [found] = (await cluster.run(['messages', 'list', 'numbers', '--key', 'key7', '--json'])).json;
  t.is(found?.['body'], 'n7');

  for (const args of [[String(found?.['offsetMsgId'])], [String(found?.['msgId']), '-t', 'numbers']]) {
    const { stdout } = await cluster.run(['messages', 'show', ...args]);
    t.regex(stdout, /keys: +key7/);
    t.true(stdout.endsWith('\nn7\n'));
  }
  t.is((await cluster.run(['messages', 'show', '0'.repeat(32), '-t', 'numbers'])).code, 1);
});

test('a delayed message is listed, and delivered before its time', async (t) => {
  await cluster.run(['send', 'reminders', 'call', '--keys', 'c', '--delay', '1h']);
  const timer = (await cluster.run(['timers', 'list', '--json'])).json.find(
    ({ topic }) => topic === 'reminders',
  );
  t.like(timer, { keys: ['c'], retryOf: null });
  const id = String(timer?.['id']);
  t.like(await cluster.run(['timers', 'deliver', id]), { code: 0 });
  t.regex((await cluster.run(['timers', 'cancel', id, '--yes'])).stderr, /no longer waits/);
});

test('an empty input is reported', async (t) => {
  const { code, stdout, stderr } = await cluster.run(['send', 'orders'], { input: '' });
  t.deepEqual([code, stdout, stderr], [0, '', 'nothing was sent, because the input is empty\n']);
});

test('a line that cannot be sent is named, and the exit code is 1', async (t) => {
  const { code, stderr } = await cluster.run(['send', 'rejects', '--format', 'json'], {
    input: '{"body":"a"}\nnonsense\n',
  });
  t.is(code, 1);
  t.regex(stderr, /line 2 is not JSON/);
});

test('a dead letter is resent once, to its group only', async (t) => {
  await cluster.run(['topics', 'create', 'invoices', '--queues', '1']);
  await cluster.run(['send', 'invoices', '--count', '3', '--keys', 'k', 'invoice']);
  await loseMessages(cluster, 'billing', 'invoices', 3);

  t.like((await cluster.run(['dlq', 'list', '--json'])).json[0], { group: 'billing', letters: 3 });
  const letters = (await cluster.run(['dlq', 'list', 'billing', '--json'])).json;
  t.deepEqual(
    letters.map((letter) => letter['originTopic']),
    ['invoices', 'invoices', 'invoices'],
  );
  t.deepEqual(
    letters.map((letter) => letter['resentTimestamp']),
    [null, null, null],
  );

  const newest = await cluster.run(['dlq', 'list', 'billing', '--json', '--limit', '2']);
  t.deepEqual(newest.json, letters.slice(1));
  t.regex(newest.stderr, /Only the newest 2, oldest first/);

  const id = String(letters[0]?.['offsetMsgId']);
  const msgId = String(letters[0]?.['msgId']);
  for (const args of [[id], [msgId], ['billing', msgId], ['-g', 'billing', id]]) {
    const [shown] = (await cluster.run(['dlq', 'show', '--json', ...args])).json;
    t.like(shown, { group: 'billing', offsetMsgId: id }, args.join(' '));
  }
  t.regex((await cluster.run(['dlq', 'show', 'others', id])).stderr, /there is no dead letter .* of others/);
  const explained = await cluster.run(['messages', 'explain', id]);
  t.regex(
    explained.stdout,
    new RegExp(`^billing: dead-letter\\n[^]* ledgermq dlq resend billing ${id}$`, 'm'),
  );
  t.regex(
    (await cluster.run(['messages', 'explain', '8', '-t', 'invoices', '-g', 'billing'])).stdout,
    /8 is not the id of a message[^]* ledgermq messages list invoices --key 8$/m,
  );
  await cluster.run(['send', 'invoices', '--keys', 'k', '--delay', '1h', 'reminder']);
  t.regex((await cluster.run(['messages', 'list', 'invoices', '--key', 'k'])).stdout, / delayed +reminder$/m);
  const story = await cluster.run(['timeline', 'k', '-t', 'invoices']);
  t.regex(
    story.stdout,
    new RegExp(`invoices  ${msgId}\\n.*\\n  billing: dead-letter\\n[^]* pending timer \\w+, due .*\\n$`),
  );
  t.regex((await cluster.run(['timeline', 'k', '--limit', '1'])).stderr, /add --cursor \S+/);
  t.regex(story.stdout, /ledgermq dlq resend billing \w+\n +To correct it, add --body/);
  t.regex((await cluster.run(['timeline', msgId])).stderr, /use `ledgermq messages explain /);
  t.like(await cluster.run(['dlq', 'resend', 'billing', msgId]), { code: 0 });
  t.regex(
    (await cluster.run(['changes', '--search', 'billing'])).stdout,
    /resend dead letters +Topic:%DLQ%billing +done/,
  );
  t.regex((await cluster.run(['dlq', 'list', 'billing'])).stdout, new RegExp(`^${msgId} .* yes `, 'm'));
  const second = await cluster.run(['dlq', 'resend', 'billing', id]);
  t.is(second.code, 1);
  t.regex(second.stderr, /was resent .*--force/);

  t.is((await cluster.run(['dlq', 'resend', 'billing', '--all'])).code, 2);
  using client = new Cluster([cluster.namesrvAddr]);
  const lock = await ResendLock.take(client, [{ topic: '%DLQ%billing', brokerName: 'broker-a', queueId: 0 }]);
  const concurrent = await cluster.run(['dlq', 'resend', 'billing', '--all', '--yes']);
  t.is(concurrent.code, 1);
  t.regex(concurrent.stderr, /being resent by another command/);
  await lock.release();
  const all = await cluster.run(['dlq', 'resend', 'billing', '--all', '--yes', '--rate', '100']);
  t.regex(all.stdout, /^resent 2 dead letters .*; 1 were resent before/);
  t.deepEqual((await receive(cluster, 'billing', 'invoices', 3)).sort(), [
    'invoice 1',
    'invoice 2',
    'invoice 3',
  ]);
  t.is((await cluster.run(['dlq', 'resend', 'billing', '--all', '--dry-run'])).code, 0);

  t.like(await cluster.run(['dlq', 'delete', 'billing', '--yes']), { code: 0 });
  const none = await cluster.run(['dlq', 'list', 'billing']);
  t.is(none.code, 0);
  t.regex(none.stdout + none.stderr, /^billing has no dead letters$/m);
  t.like(await cluster.run(['dlq', 'list', 'billing', '--json']), { code: 0, stdout: '' });
});

test('a misspelt group is a failure of `dlq list`, and a warning of `messages explain`', async (t) => {
  await cluster.run(['groups', 'create', 'packing']);
  const id = String((await cluster.run(['send', 'parcels', 'one', '--json'])).json[0]?.['msgId']);
  for (const [command, expected] of [
    [['dlq', 'list'], 1],
    [['messages', 'explain', id, '-t', 'parcels', '-g'], 0],
  ] as const) {
    t.like(await cluster.run([...command, 'packing']), { code: 0 });
    const { code, stderr } = await cluster.run([...command, 'pakcing']);
    t.is(code, expected);
    t.regex(stderr, /there is no consumer group "pakcing"/);
  }
});

test('a resent dead letter keeps the bytes of its properties', async (t) => {
  await cluster.run(['topics', 'create', 'signed', '--queues', '1']);
  const pairs = ['note\u0001a\u0001b\u0002', 'signature\u0001\u00ff\u00fe\u0002'].map((pair) =>
    Buffer.from(pair, 'latin1'),
  );
  const body = encodeBatch(pairs.map((properties, flag) => ({ flag, body: Buffer.from('x'), properties })));
  const header = encodeSendHeaderV2({
    producerGroup: 'p',
    topic: 'signed',
    defaultTopic: 'TBW102',
    defaultTopicQueueNums: 1,
    queueId: 0,
    sysFlag: 0,
    bornTimestamp: 0,
    flag: 0,
    properties: '',
    reconsumeTimes: 0,
    unitMode: false,
    maxReconsumeTimes: null,
    batch: true,
    brokerName: null,
  });
  using client = new Cluster([cluster.namesrvAddr]);
  t.is((await client.askBroker('broker-a', RequestCode.SEND_BATCH_MESSAGE, header, { body })).code, 0);
  await loseMessages(cluster, 'notary', 'signed', 2);
  t.like(await cluster.run(['dlq', 'resend', 'notary', '--all', '--yes']), { code: 0 });

  const resent = (await cluster.run(['messages', 'list', '%RETRY%notary', '--json'])).json;
  t.is(resent.length, 2);
  for (const { offsetMsgId } of resent) {
    const offset = String(Number.parseInt(String(offsetMsgId).slice(-16), 16));
    const [record] = readRecords(
      (await client.askBroker('broker-a', RequestCode.VIEW_MESSAGE_BY_ID, { offset })).body,
    );
    t.true(record?.properties.includes(pairs[record.flag] ?? 'no such pair'));
  }
});

test('--to-topic resends the dead letters of a sharding key to its queue, in their order', async (t) => {
  const directory = scratchFolder(t);
  const file = join(directory, 'bookings.ndjson');
  writeFileSync(
    file,
    ['a', 'b', 'c', 'd'].map((body) => JSON.stringify({ body, shardingKey: 'account 7' })).join('\n'),
  );
  await cluster.run(['send', 'bookings', '--file', file, '--format', 'json', '--property', 'from=a=b']);
  await loseMessages(cluster, 'ledger', 'bookings', 4);
  const letters = (await cluster.run(['dlq', 'list', 'ledger', '--json'])).json;
  t.like(await cluster.run(['dlq', 'resend', 'ledger', '--all', '--yes', '--to-topic']), { code: 0 });

  const { json } = await cluster.run(['tail', 'bookings', '--from-start', '--count', '8', '--json']);
  t.is(new Set(json.map(({ queueId }) => queueId)).size, 1);
  t.deepEqual(
    json.slice(4).map(({ body }) => body),
    letters.map(({ body }) => body),
  );
  t.like(json[7], { shardingKey: 'account 7', properties: { from: 'a=b' } });
});
