import test from 'ava';
import type { TestCluster } from '@ledgermq/harness/cluster';
import { createRequest, RequestCode } from '@ledgermq/protocol';
import { receive, startOneNode } from '../one-node.ts';
import { connectTo } from '../connect-to.ts';

let cluster: TestCluster;
test.before(async () => {
  cluster = await startOneNode();
});
test.after.always(() => cluster.stop());

test('a topic is created, listed, shown, changed and deleted', async (t) => {
  t.like(await cluster.run(['topics', 'create', 'orders', '--queues', '4']), { code: 0 });
  const again = await cluster.run(['topics', 'create', '-t', 'orders']);
  t.like(again, { code: 1, stdout: '' });
  t.regex(again.stderr, /exists already \(broker-a: 4 queues, rw\)/);
  await cluster.run(['send', 'orders', 'one']);

  const [listed] = (await cluster.run(['topics', 'list', '--json'])).json.filter(
    ({ topic }) => topic === 'orders',
  );
  t.like(listed, { brokerNames: ['broker-a'], queues: 4, perm: 'rw', messages: 1 });
  const [shown] = (await cluster.run(['topics', 'show', 'orders', '--json'])).json;
  t.is((shown?.['queues'] as unknown[]).length, 4);

  t.like(await cluster.run(['topics', 'update', 'orders', '--queues', '2']), { code: 2 });
  t.like(await cluster.run(['topics', 'update', 'orders', '--queues', '8', '--perm', 'r']), { code: 0 });
  t.regex((await cluster.run(['topics', 'show', 'orders'])).stdout, /8 queues, r-/);

  const unconfirmed = await cluster.run(['topics', 'delete', 'orders']);
  t.is(unconfirmed.code, 2);
  t.regex(unconfirmed.stderr, /Delete topic "orders" with 1 message\?.*--yes/);
  const asked = await cluster.run(['topics', 'purge', 'orders']);
  t.is(asked.code, 2);
  t.regex(asked.stderr, /dead letters and open transactions stay[^]*Remove 1 message of orders.*--yes/);
  t.like((await cluster.run(['topics', 'purge', 'orders', '--yes', '--json'])).json, [{ messages: 1 }]);
  t.regex((await cluster.run(['topics', 'purge', 'orders', '--dry-run'])).stdout, /remove 0 messages/);
  t.like(await cluster.run(['topics', 'delete', 'orders', '--yes']), { code: 0 });
  t.regex((await cluster.run(['topics', 'show', 'orders'])).stderr, /there is no topic "orders"/);
});

test('a topic gets a retention that its broker can keep', async (t) => {
  t.regex((await cluster.run(['topics', 'create', 'quotes', '--retention', '4d'])).stderr, /--retention 96h/);
  t.like(await cluster.run(['topics', 'create', 'quotes', '--retention', '5']), { code: 2 });
  t.regex((await cluster.run(['topics', 'create', 'quotes', '--retention', '2d'])).stdout, /retention 2d/);
  const shorter = ['topics', 'update', 'quotes', '--retention', '90m'];
  t.regex((await cluster.run(shorter)).stderr, /older than 90m expire for good.*--yes/);
  const preview = await cluster.run([...shorter, '--dry-run', '--yes']);
  t.regex(preview.stdout, /from .*retention 2d\) to .*retention 90m/);
  t.regex(preview.stderr, /warning: .*expire for good/);
  t.regex((await cluster.run(['topics', 'show', 'quotes'])).stdout, /retention 2d/);
  await cluster.run([...shorter, '--yes']);
  t.regex((await cluster.run(['topics', 'show', 'quotes'])).stdout, /retention 90m/);
  await cluster.run(['topics', 'update', 'quotes', '--retention', 'broker']);
  t.notRegex((await cluster.run(['topics', 'show', 'quotes'])).stdout, /retention/);
});

test('a shell suggests the topics of applications, not those of the system', async (t) => {
  await cluster.run(['topics', 'create', 'invoices']);
  const { stdout } = await cluster.run(['complete', '--', 'topics', 'show', '']);
  t.regex(stdout, /^invoices\t/m);
  t.notRegex(stdout, /TBW102|broker-a|REPLY_TOPIC/);
});

test('a group is reset after a preview', async (t) => {
  await cluster.run(['topics', 'create', 'payments', '--queues', '1']);
  const input = Array.from({ length: 10 }, (_, i) => `payment ${i}\n`).join('');
  t.regex((await cluster.run(['send', 'payments'], { input })).stdout, /^stored 10 messages/);
  await receive(cluster, 'billing', 'payments', 10);

  const reset = ['groups', 'reset', 'billing', '-t', 'payments'];
  const preview = await cluster.run([...reset, '--to-offset', '4', '--dry-run', '--json']);
  t.like(preview.json[0], { brokerName: 'broker-a', queueId: 0, fromOffset: 10, toOffset: 4 });
  t.regex(preview.stderr, /nothing was changed/);
  t.like((await cluster.run(['lag', 'billing', '--json'])).json[0], { topic: 'payments', lag: 0 });

  t.is((await cluster.run([...reset, '--to-offset', '4'])).code, 2);
  t.regex((await cluster.run([...reset, '--to-offset', '4', '--yes'])).stdout, /consumes 6 messages again/);
  t.like((await cluster.run(['lag', 'billing', '--json'])).json[0], { topic: 'payments', lag: 6 });
  const late = ['groups', 'create', 'late', '--at-end'];
  t.regex((await cluster.run([...late, 'paymnets'])).stderr, /paymnets/);
  t.regex((await cluster.run([...late, 'payments'])).stdout, /starts at the end of payments/);
  t.like((await cluster.run(['lag', 'late', '--json'])).json[0], { topic: 'payments', lag: 0 });
  t.regex((await cluster.run([...late, 'payments'])).stderr, /exists already/);
  await cluster.run(['groups', 'delete', 'late', '--yes']);
  await cluster.run(['groups', 'create', 'stranger']);
  t.notRegex((await cluster.run(['lag', '-t', 'payments'])).stdout, /stranger/);
  t.regex((await cluster.run(['lag', '-t', 'payments'])).stdout, /billing/);
  await cluster.run(['groups', 'delete', 'stranger', '--yes']);
  t.regex((await cluster.run([...reset, '--to-end', '--no-skip', '--yes'])).stderr, /would skip 6 messages/);
  const replay = ['groups', 'replay', 'billing', '-t', 'payments'];
  t.is((await cluster.run([...replay, '--yes'])).code, 2);
  t.like((await cluster.run([...replay, '--from', '1h', '--dry-run', '--json'])).json, [
    { replayed: 4, unfinished: 6 },
  ]);
  t.regex((await cluster.run([...reset, '--to-end', '--yes'])).stdout, /skips 6 messages/);
  t.regex(
    (await cluster.run([...reset, '--to-time', '1800000000', '--dry-run'])).stderr,
    /is not start, end or a time/,
  );
  t.regex((await cluster.run([...reset, '--to-time', '1h', '--yes'])).stdout, /consumes 10 messages again/);
  t.deepEqual((await receive(cluster, 'billing', 'payments', 10)).length, 10);
  t.is((await cluster.run([...reset, '--to-start', '--to-end'])).code, 2);

  t.notRegex(preview.stderr, /has no offsets/);
  await cluster.run(['topics', 'create', 'payouts', '--queues', '1']);
  for (const flag of ['--dry-run', '--yes']) {
    const { code, stderr } = await cluster.run([
      'groups',
      'reset',
      'billing',
      '-t',
      'payouts',
      '--to-end',
      flag,
    ]);
    t.is(code, 0);
    t.regex(stderr, /warning: billing has no offsets in payouts/);
  }
});

test('a group is created, changed, shown and deleted', async (t) => {
  t.like(await cluster.run(['groups', 'create', 'audit', '--retries', '3']), { code: 0 });
  t.is((await cluster.run(['groups', 'create', 'audit'])).code, 1);
  t.like(await cluster.run(['groups', 'update', 'audit', '--no-consume']), { code: 0 });
  const [shown] = (await cluster.run(['groups', 'show', 'audit', '--json'])).json;
  t.like(shown, { group: 'audit', retryMaxTimes: 3, consumeEnable: false, members: [] });
  const listed = (await cluster.run(['groups', 'list', '--json'])).json.map(({ group }) => group);
  t.true(listed.includes('audit'));
  t.false(listed.includes('TOOLS_CONSUMER'));
  t.is((await cluster.run(['groups', 'delete', 'audit'])).code, 2);
  t.like(await cluster.run(['groups', 'delete', 'audit', '--yes']), { code: 0 });
  t.is((await cluster.run(['groups', 'show', 'audit'])).code, 1);
});

test('the retry delays of a group are set, kept by other changes, and removed', async (t) => {
  const policy = async (): Promise<unknown> =>
    (await cluster.run(['groups', 'show', 'mail', '--json'])).json[0]?.['retryPolicy'];
  t.like(await cluster.run(['groups', 'create', 'mail', '--retry-delays', '1s,90s']), { code: 0 });
  await cluster.run(['groups', 'update', 'mail', '--retries', '2']);
  t.deepEqual(await policy(), { type: 'CUSTOMIZED', next: [1_000, 90_000] });
  await cluster.run(['groups', 'update', 'mail', '--retry-delays', 'default']);
  t.is(await policy(), null);
});

test('a topic gets a message type, and a group its ways to consume', async (t) => {
  t.like(await cluster.run(['topics', 'create', 'ledger', '--type', 'lite']), { code: 2 });
  t.regex((await cluster.run(['topics', 'create', 'ledger', '--type', 'fifo'])).stdout, /type fifo/);
  await cluster.run(['topics', 'update', 'ledger', '--type', 'MIXED']);
  t.regex((await cluster.run(['topics', 'show', 'ledger'])).stdout, /type mixed/);
  t.like(await cluster.run(['groups', 'create', 'books', '--fifo', '--pop', 'ledger,other']), { code: 0 });
  await cluster.run(['groups', 'update', 'books', '--pull', 'other']);
  t.like((await cluster.run(['groups', 'show', 'books', '--json'])).json[0], {
    fifo: true,
    popTopics: ['ledger'],
  });
});

test('what a group has acknowledged behind a lease is no lag, and its consumers need not be members', async (t) => {
  await cluster.run(['topics', 'create', 'jobs', '--queues', '1']);
  await cluster.run(['send', 'jobs'], { input: 'a\nb\nc\nd\n' });
  const broker = await connectTo(cluster.layout.groups[0]?.members[0]?.listenAddress ?? '');
  t.teardown(() => broker.close());
  const queue = { consumerGroup: 'crew', topic: 'jobs', queueId: '0' };
  const pop = createRequest(RequestCode.POP_MESSAGE, { ...queue, maxMsgNums: '3', invisibleTime: '600000' });
  const extraInfo = `0 0 0 ${(await broker.request(pop, 10_000)).extFields['reviveQid']}`;
  await broker.request(createRequest(RequestCode.ACK_MESSAGE, { ...queue, offset: '1', extraInfo }), 10_000);

  t.like((await cluster.run(['lag', 'crew', '--json'])).json[0], { topic: 'jobs', lag: 3 });
  const { stdout } = await cluster.run(['groups', 'show', 'crew']);
  t.regex(stdout, /LAG +IN FLIGHT +TO RETRY .*\njobs +broker-a +0 +all +0 +3 +2 +0\n/);
  t.notRegex(stdout, /no member/);
});

test('a broker that is given as name server is recognised', async (t) => {
  const address = cluster.layout.groups[0]?.members[0]?.listenAddress ?? '';
  const { code, stderr } = await cluster.run(['topics', 'list', '-n', address]);
  t.is(code, 1);
  t.is(stderr, `ledgermq: ${address} is a node, not a name server; use -n ${cluster.namesrvAddr}\n`);
});
