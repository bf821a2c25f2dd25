import {
  claimOf,
  createRequest,
  encodeAccessRefusal,
  RequestCode,
  ResponseCode,
  SigningKey,
} from '@ledgermq/protocol';
import test from 'ava';
import * as fc from 'fast-check';
import { inspect } from 'node:util';
import { AccessDeniedException, Admin, Consumer, Producer } from '../src/index.ts';
import { refusalIn } from '../src/network/access-denied.ts';
import { onlyGroup, startFakeCluster } from './fake-cluster.ts';

const credentials = { accessKey: 'shop', secretKey: 'not-for-logs' };
const SENDS: readonly number[] = [RequestCode.SEND_MESSAGE_V2, RequestCode.SEND_BATCH_MESSAGE];
const MISSING = { user: 'shop', action: 'Pub', resource: 'Topic:Orders' };
const NO_PERMISSION = { type: 'answer', code: ResponseCode.NO_PERMISSION } as const;

test('the templates of sends are signed by the general rule, like all other requests', async (t) => {
  const cluster = await startFakeCluster(t, { topics: { Orders: 2 } });
  const group = onlyGroup(cluster);
  const text = fc.string({ unit: fc.constantFrom('a', '"', '\\', 'ö', '😀', '\n', ' '), minLength: 1 });
  const keys = fc.record({
    accessKey: text,
    secretKey: text,
    securityToken: fc.option(text, { nil: undefined }),
  });
  const message = fc.record({ body: text, flag: fc.integer(), properties: fc.record({ note: text }) });
  const codes = new Set<number>();
  await fc.assert(
    fc.property(keys, fc.array(message, { minLength: 1, maxLength: 3 }), async (given, messages) => {
      const wrong: number[] = [];
      group.intervene = (command) => {
        const claim = claimOf(command);
        codes.add(command.code);
        if (claim?.accessKey !== given.accessKey || !claim.isSignedWith(new SigningKey(given.secretKey)))
          wrong.push(command.code);
        return null;
      };
      const producer = new Producer('shop', { namesrvAddr: cluster.namesrvAddr, credentials: given });
      await producer.send(messages.map((one) => ({ ...one, topic: 'Orders' })));
      await producer.sendOneway({ topic: 'Orders', body: 'one way' });
      await producer.send({ topic: 'Orders', body: 'later', delayTimeMs: 5 });
      await producer.shutdown();
      t.deepEqual(wrong, []);
    }),
    { numRuns: 15 },
  );
  t.true([...SENDS, RequestCode.UNREGISTER_CLIENT].every((code) => codes.has(code)));
});

test('a refused send names the permission and is not repeated, not even message by message', async (t) => {
  const cluster = await startFakeCluster(t, { groups: 2, replicas: 2, topics: { Orders: 1 } });
  let sends = 0;
  for (const group of cluster.groups) {
    group.intervene = ({ code }) => {
      if (!SENDS.includes(code)) return null;
      sends += 1;
      return { ...NO_PERMISSION, ...encodeAccessRefusal({ kind: 'permission', ...MISSING }) };
    };
  }
  await using producer = new Producer('shop', { namesrvAddr: cluster.namesrvAddr, credentials });
  const sending = producer.send(['1', '2'].map((body) => ({ topic: 'Orders', body })));
  const error = await t.throwsAsync(sending, { instanceOf: AccessDeniedException });
  t.like(error, { code: 'ERR_MQ_ACCESS_DENIED', outcome: 'rejected', retryable: false, permission: MISSING });
  t.is(error.message, 'access denied: user shop lacks the permission Pub on Topic:Orders');
  t.is(sends, 1);
  t.notRegex(inspect([producer, error], { depth: 10 }), /not-for-logs/);
});

test("RocketMQ's refusals are typed too, and a topic that is not writable is none", async (t) => {
  const cluster = await startFakeCluster(t, { topics: { Orders: 1 } });
  await using producer = new Producer('shop', { namesrvAddr: cluster.namesrvAddr });
  const sendWith = (remark: string) => {
    onlyGroup(cluster).intervene = ({ code }) => (SENDS.includes(code) ? { ...NO_PERMISSION, remark } : null);
    return producer.send({ topic: 'Orders', body: 'x' });
  };
  const denied = { instanceOf: AccessDeniedException };
  t.like(await t.throwsAsync(sendWith('check signature failed.'), denied), { permission: null });
  const remark = 'User:shop has no permission to access Topic:Orders from 10.0.0.1, no matched policies.';
  t.like(await t.throwsAsync(sendWith(remark), denied), { permission: { ...MISSING, action: '' } });
  const forbidden = {
    ...createRequest(ResponseCode.NO_PERMISSION, {}),
    remark: 'the topic[Orders] sending message is forbidden',
  };
  t.is(refusalIn(forbidden), null);
});

test('a consumer that is refused does not start, and can once it is allowed', async (t) => {
  const cluster = await startFakeCluster(t, { topics: { Orders: 1 } });
  const group = onlyGroup(cluster);
  group.intervene = () => ({ ...NO_PERMISSION, ...encodeAccessRefusal({ kind: 'identity' }) });
  await using consumer = new Consumer('billing', {
    namesrvAddr: cluster.namesrvAddr,
    credentials,
    logger: false,
  });
  consumer.subscribe('Orders', '*', () => undefined);
  await t.throwsAsync(consumer.start(), { instanceOf: AccessDeniedException });
  await using admin = new Admin({ namesrvAddr: cluster.namesrvAddr, credentials });
  await t.throwsAsync(admin.ensureGroup('billing'), { instanceOf: AccessDeniedException });
  group.intervene = () => null;
  await t.notThrowsAsync(consumer.start());
});

test('administration waits for a broker that does not know the users yet', async (t) => {
  const cluster = await startFakeCluster(t, { topics: { Orders: 1 } });
  const group = onlyGroup(cluster);
  const code = RequestCode.UPDATE_AND_CREATE_TOPIC;
  group.intervene = (command) =>
    command.code === code && group.count(code) === 1
      ? { type: 'answer', code: ResponseCode.SERVICE_NOT_AVAILABLE }
      : null;
  await using admin = new Admin({ namesrvAddr: cluster.namesrvAddr, credentials });
  t.is((await admin.ensureTopic('Invoices', { queues: 2 })).queues.length, 2);
  t.is(group.count(code), 2);
});

test('credentials from unset environment variables are an error', (t) => {
  const options = { credentials: { accessKey: 'shop', secretKey: undefined as unknown as string } };
  t.throws(() => new Producer('shop', options), { message: /credentials\.secretKey must be a string/ });
});
