import test from 'ava';
import { DeadLetterResend, encodeLimits, LIMITS_PREFIX } from '@ledgermq/protocol';
import { WAITING_ROWS_MAX } from '../../../src/service/leases/receive/queue-view.ts';
import type { PullResult } from '../../../src/service/pull/pull-request.ts';
import { RecordingConnection } from '../../recording-connection.ts';
import { ACK, bodiesOf, LeaseCluster, numbered, release } from './lease-cluster.ts';
import { dropFilter, leave, member, visit, work } from './members.ts';

const RETRIES = '%RETRY%g';
const BY_KEY = { order: 'key' } as const;
const HOUR_MS = 3_600_000;

interface Copy {
  readonly of?: string;
  readonly tags?: string;
  /** Default: a resent dead letter. */
  readonly isReplayed?: boolean;
}

async function start(): Promise<LeaseCluster> {
  const leases = await LeaseCluster.start();
  for (const topic of ['U', RETRIES]) await leases.cluster.createTopic(topic);
  return leases;
}

/** Stores copies in the retry topic. Text before a colon is the sharding key. */
async function copy(
  { cluster }: LeaseCluster,
  bodies: readonly string[],
  { of = 'T', tags, isReplayed = false }: Copy = {},
): Promise<void> {
  const master = await cluster.leader();
  const told = bodies.map((body) => {
    const properties = {
      RETRY_TOPIC: of,
      ...(body.includes(':') && { __SHARDINGKEY: body.slice(0, body.indexOf(':')) }),
      ...(!isReplayed && { [DeadLetterResend.LETTER_ID]: 'letter' }),
    };
    return cluster.post(master, { topic: RETRIES, body, properties, ...(tags !== undefined && { tags }) });
  });
  await cluster.until('all are stored', () => told.every(([outcome]) => outcome?.type === 'stored'));
}

for (const order of ['key', 'queue'] as const) {
  test(`in order by ${order}, the copies of a key come one at a time, also across a failover`, async (t) => {
    const leases = await start();
    await copy(leases, numbered(40, 'a:'));
    for (const [at, body] of numbered(40, 'a:').entries()) {
      const received = await leases.receive({ order });
      t.deepEqual(bodiesOf(received), [body]);
      if (at === 10) await leases.killMaster();
      if (at === 20) await leases.restartAll();
      t.deepEqual(await leases.receive({ order }), []);
      await leases.settle(received, ACK);
    }
    t.is(await leases.floor(RETRIES), 40);
  });
}

test('a failing copy holds back the later copies of its key, and no other message', async (t) => {
  const leases = await start();
  await copy(leases, ['a:1', 'a:2', 'b:1', 'a:3', 'b:2', 'none']);
  await copy(leases, ['a:of U'], { of: 'U' });
  const first = await leases.receive(BY_KEY);
  t.deepEqual(bodiesOf(first), ['a:1', 'b:1', 'none']);
  await leases.settle(first.slice(0, 1), release(10_000));
  await leases.settle(first.slice(1), ACK);
  await leases.send(['a:live']);
  t.deepEqual((await leases.drain(BY_KEY)).sort(), ['a:live', 'b:2']);
  t.deepEqual(await leases.drain({ ...BY_KEY, topic: 'U' }), ['a:of U']);
  await leases.cluster.pass(10_000);
  t.deepEqual(await leases.drain({ ...BY_KEY, runMax: 8 }), ['a:1', 'a:2', 'a:3']);
});

test('a copy and a message of the topic with one key never run together, and neither waits for a retry of the other', async (t) => {
  for (const isCopyFirst of [true, false]) {
    const leases = await start();
    const sends = [() => copy(leases, ['a:copy']), () => leases.send(['a:live'])];
    const [sendFirst, sendSecond] = isCopyFirst ? sends : sends.toReversed();
    await sendFirst?.();
    const first = await leases.receive(BY_KEY);
    await sendSecond?.();
    t.deepEqual(await leases.receive(BY_KEY), []);
    await leases.killMaster();
    t.deepEqual(await leases.receive(BY_KEY), []);
    await leases.settle(first, release(1_000));
    const second = await leases.receive(BY_KEY);
    t.deepEqual(bodiesOf(second), [isCopyFirst ? 'a:live' : 'a:copy']);
    t.deepEqual(await leases.receive({ ...BY_KEY, holdMs: 3_000 }), []);
    await leases.settle(second, ACK);
    t.deepEqual(await leases.bodies(BY_KEY), bodiesOf(first));
  }
});

test('a key that is busy on both sides takes turns, one message at a time', async (t) => {
  const leases = await start();
  await copy(leases, numbered(20, 'a:copy'));
  await leases.send(numbered(20, 'a:live'));
  const bodies: string[] = [];
  while (bodies.length < 40) {
    const received = await leases.receive(BY_KEY);
    if (received.length !== 1) return t.fail(`got ${received.length} at once`);
    bodies.push(...bodiesOf(received));
    await leases.settle(received, ACK);
  }
  for (const side of ['a:copy', 'a:live']) {
    t.deepEqual(
      bodies.filter((body) => body.startsWith(side)),
      numbered(20, side),
    );
    t.true(bodies.indexOf(`${side}0`) < 6);
  }
});

test('a repeated receive does not renew an expired lease whose key a copy has got', async (t) => {
  const leases = await start();
  const attempt = { ...BY_KEY, attemptId: 'x', invisibleMs: 500, expression: { type: 'TAG', text: 'l' } };
  await leases.send(['a:live'], { tags: 'l' });
  await leases.receive(attempt);
  await copy(leases, ['a:copy'], { tags: 'c' });
  await leases.cluster.pass(1_000);
  t.deepEqual(await leases.bodies(member('c')), ['a:copy']);
  t.deepEqual(await leases.receive(attempt), []);
});

test('each topic of a group has its own order, concurrency and attempts', async (t) => {
  const leases = await start();
  const limits = encodeLimits({ concurrency: 3, part: 0, parts: 1 });
  await leases.putGroup({ attributes: { [`${LIMITS_PREFIX}U`]: limits } });
  await copy(leases, numbered(5, 'a:'));
  await copy(leases, numbered(5, 'a:'), { of: 'U' });
  const ordered = await leases.receive(BY_KEY);
  t.deepEqual(bodiesOf(ordered), ['a:0']);
  const unordered = await leases.receive({ topic: 'U' });
  t.deepEqual(bodiesOf(unordered), numbered(3, 'a:'));
  await leases.cluster.pass(2_000);
  await leases.restartAll();
  t.deepEqual(await leases.receive({ topic: 'U' }), []);
  await leases.settle(ordered, release(0));
  await leases.settle(unordered, ACK);
  t.deepEqual(await leases.bodies({ topic: 'U', attemptsMax: 1 }), ['a:3', 'a:4']);
  t.like(await leases.receive(BY_KEY), [{ offset: 0, attempt: 2 }]);
  t.deepEqual(await leases.letters(), []);
});

for (const type of ['TAG', 'SQL92'])
  for (const order of ['none', 'key'] as const) {
    test(`a copy goes only to a member whose ${type} filter of that topic accepts it, in order ${order}`, async (t) => {
      const leases = await start();
      const [refund, mail] = [member('refund', order, type), member('mail', order, type)];
      const other = { ...member('refund', order, type), clientId: 'other', topic: 'U' };
      for (const one of [refund, mail, other]) await leases.receive(one);
      await copy(leases, numbered(20, 'a:'), { tags: 'refund' });
      await copy(leases, ['b:mail', 'mail'], { tags: 'mail' });
      await copy(leases, ['c:unwanted', 'unwanted'], { tags: 'other', isReplayed: true });
      t.deepEqual(await leases.drain(other), []);
      t.deepEqual((await leases.drain(mail)).sort(), ['b:mail', 'mail']);
      t.deepEqual(await leases.drain(refund), numbered(20, 'a:'));
      t.is(await leases.floor(RETRIES), 24);
    });
  }

test('copies wait for a member that is away, and after a minute hold up no key', async (t) => {
  const leases = await start();
  const [refund, mail] = [member('refund'), member('mail')];
  await leases.receive(mail);
  await visit(leases, refund);
  await copy(leases, ['a:1', 'a:2'], { tags: 'refund' });
  await copy(leases, ['a:3'], { tags: 'refund', isReplayed: true });
  await copy(leases, ['a:mail', 'b:mail'], { tags: 'mail' });
  t.deepEqual(await work(leases, mail, 70_000), ['b:mail', 'a:mail']);
  await leases.killMaster();
  t.deepEqual(await work(leases, mail, 3_000), []);
  t.deepEqual(await leases.drain(refund), ['a:1', 'a:2', 'a:3']);
  t.is(await leases.floor(RETRIES), 5);
});

test('a dropped filter ends its replayed messages, but not its resent dead letters', async (t) => {
  const leases = await start();
  const [refund, mail] = [member('refund'), member('mail')];
  await visit(leases, refund);
  await copy(leases, ['a:replayed', 'replayed'], { tags: 'refund', isReplayed: true });
  await copy(leases, ['a:resent', 'resent'], { tags: 'refund' });
  await work(leases, mail, 3_000);
  t.is(await dropFilter(leases, refund), 'done');
  await copy(leases, ['a:mail'], { tags: 'mail' });
  t.deepEqual(await work(leases, mail, 3_000), ['a:mail']);
  t.is(await leases.floor(RETRIES), 2);
  t.deepEqual((await leases.drain(member('refund || new'))).sort(), ['a:resent', 'resent']);
  t.is(await leases.floor(RETRIES), 5);
});

test('the copies of a topic without workers hold up no other topic, however many keys they have', async (t) => {
  const leases = await start();
  const [ofT, ofU] = [member('*'), { ...member('*'), clientId: 'u', topic: 'U' }];
  const bodies = numbered(WAITING_ROWS_MAX + 100).map((key) => `${key}:`);
  await leases.receive(ofU);
  await leave(leases, ofU);
  await copy(leases, [...bodies, '0:second'], { of: 'U', isReplayed: true });
  await copy(leases, ['a:1']);
  await leases.cluster.pass(55_000);
  t.deepEqual(await work(leases, ofT, 15_000), ['a:1']);
  t.deepEqual(await leases.drain(ofU), [...bodies, '0:second']);
  t.is(await leases.floor(RETRIES), bodies.length + 2);
});

test('rows from before the upgrade are finished, and no master of the previous release sees keys', async (t) => {
  const leases = await start();
  const { live } = await leases.cluster.leader();
  Object.defineProperty(live, 'clusterVersion', { value: 7, configurable: true });
  await copy(leases, ['a:1', 'a:2'], { of: 'U' });
  await copy(leases, ['a:1', 'a:2', 'b:1']);
  const held = await leases.receive(BY_KEY);
  t.is(held.length, 3);
  t.like(live.tables.leases.of('g', RETRIES, 0), { count: 5, size: 5, origins: null });
  await leases.settle(held.slice(0, 2), release(0));
  await leases.settle(held.slice(2), release(HOUR_MS));
  Reflect.deleteProperty(live, 'clusterVersion');
  await copy(leases, ['c:1', 'c:2']);
  t.deepEqual(await leases.drain({ ...BY_KEY, topic: 'U', runMax: 8 }), ['a:1', 'a:2']);
  const rest = await leases.drain({ ...BY_KEY, runMax: 8 });
  t.deepEqual(rest.sort(), ['a:1', 'a:2', 'c:1', 'c:2']);
  t.is(await leases.floor(RETRIES), 4);
});

test('a pull of the retry topic passes over the replayed messages that the filter of their topic rejects', async (t) => {
  const leases = await start();
  await leases.putGroup({});
  const { sessions, pulls } = await leases.master();
  const subscription = { topic: 'T', subString: 'refund', tagsSet: ['refund'], codeSet: [0], subVersion: 1 };
  const consumer = { groupName: 'g', consumeType: 'CONSUME_PASSIVELY', messageModel: 'CLUSTERING' };
  const subscriptionDataSet = [{ ...subscription, expressionType: 'TAG', classFilterMode: false }];
  const consumerDataSet = [{ ...consumer, consumeFromWhere: '', unitMode: false, subscriptionDataSet }];
  const beat = { clientID: 'c1', producerDataSet: [], consumerDataSet, withoutSub: false } as never;
  const client = { connection: new RecordingConnection(), language: 'JAVA', version: 0 };
  sessions.heartbeat(beat, client, leases.caller());
  await copy(leases, ['unwanted'], { tags: 'mail', isReplayed: true });
  await copy(leases, ['wanted'], { tags: 'refund', isReplayed: true });
  await copy(leases, ['resent'], { tags: 'mail' });
  await copy(leases, ['of an unknown topic'], { of: 'U', isReplayed: true });
  await leases.cluster.pass(3_000);
  const results: PullResult[] = [];
  const wanted = { group: 'g', topic: RETRIES, expression: { type: 'TAG', text: '*' }, subVersion: 0 };
  const request = { ...wanted, queueId: 0, offset: 0, countMax: 8, bytesMax: null, holdMs: null, bytes: 0 };
  pulls.pull({ ...request, commitOffset: null }, leases.caller(), (one) => results.push(one));
  t.like(await leases.result(results), { type: 'found', messages: { count: 3, nextBeginOffset: 4 } });
});
