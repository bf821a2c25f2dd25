import { ManualClock } from '@ledgermq/harness';
import { RequestCode, ResponseCode } from '@ledgermq/protocol';
import { nodeNet, TurnFlush } from '@ledgermq/protocol/net';
import test, { type ExecutionContext } from 'ava';
import * as fc from 'fast-check';
import type { DefaultMQProducer, ProducerOptions } from '../../src/index.ts';
import { nodeClientPorts } from '../../src/options/node-ports.ts';
import { createProducer } from '../../src/ports.ts';
import { onlyGroup, startFakeCluster, type FakeCluster } from '../fake-cluster.ts';
import type { Intervention } from '../fake-group.ts';
import { turns } from '../signals.ts';

const SENDS: readonly number[] = [RequestCode.SEND_MESSAGE_V2, RequestCode.SEND_BATCH_MESSAGE];
const BUSY: Intervention = { type: 'answer', code: ResponseCode.SYSTEM_BUSY };
const ILLEGAL: Intervention = { type: 'answer', code: ResponseCode.MESSAGE_ILLEGAL };

/** Retries after the shortest pause. */
function startProducer(
  t: ExecutionContext,
  { namesrvAddr }: FakeCluster,
  options: ProducerOptions = {},
): DefaultMQProducer {
  const ports = { ...nodeClientPorts, random: { nextInt: () => 0 } };
  const producer = createProducer('producers', { namesrvAddr, logger: false, ...options }, ports);
  t.teardown(() => producer.shutdown({ grace: 0 }));
  return producer;
}

test('concurrent sends of a key are stored in the order of their calls, whatever is retried', async (t) => {
  const scenario = fc.record({
    calls: fc.array(
      fc.record({
        key: fc.constantFrom('a', 'b', 'c'),
        turnsBefore: fc.constantFrom(0, 0, 0, 1, 5),
        hasSignal: fc.boolean(),
        isInvalid: fc.nat(15).map((n) => n === 7),
      }),
      { minLength: 2, maxLength: 24, size: 'max' },
    ),
    faults: fc.array(
      fc.constantFrom<Intervention | null>(
        null,
        BUSY,
        { type: 'answer', code: ResponseCode.SERVICE_NOT_AVAILABLE },
        { type: 'close' },
        { type: 'execute-and-close' },
      ),
      { maxLength: 6 },
    ),
    batch: fc.constantFrom(false, true, { maxMessages: 3 }),
    maxInFlight: fc.constantFrom(5, 4_096),
  });
  const property = fc.property(scenario, async ({ calls, faults, ...options }) => {
    const cluster = await startFakeCluster(t, { replicas: 3, topics: { Orders: 1 } });
    const group = onlyGroup(cluster);
    const left = [...faults];
    group.intervene = ({ code, body }) =>
      SENDS.includes(code) ? (body.includes('invalid') ? ILLEGAL : (left.shift() ?? null)) : null;
    const producer = startProducer(t, cluster, options);
    const bodies = calls.map(({ key, isInvalid }, i) => (isInvalid ? 'invalid' : `${key}${i}`));
    const sends: Promise<unknown>[] = [];
    for (const [i, { key, turnsBefore, hasSignal }] of calls.entries()) {
      await turns(turnsBefore);
      const signal = hasSignal ? new AbortController().signal : undefined;
      const message = { topic: 'Orders', body: bodies[i] ?? '', shardingKey: key };
      sends.push(producer.send(message, { signal }).catch(() => null));
    }
    await Promise.all(sends);
    await producer.shutdown();
    for (const key of 'abc') {
      const hasKey = (body: string): boolean => body.startsWith(key);
      const stored = group.storage.bodies('Orders', 0).filter(hasKey);
      if (stored.join() !== bodies.filter(hasKey).join()) return false;
    }
    return true;
  });
  await t.notThrowsAsync(fc.assert(property, { seed: 26, numRuns: 40, endOnFailure: true }));
});

test('sends of a key share frames, and a key that is stuck does not stop the others', async (t) => {
  const cluster = await startFakeCluster(t, { topics: { Orders: 1 } });
  const group = onlyGroup(cluster);
  const producer = startProducer(t, cluster);
  const send = (shardingKey: string, body: string, options = {}): Promise<unknown> =>
    producer.send({ topic: 'Orders', body, shardingKey }, options);
  await send('a', 'first');
  await Promise.all(Array.from({ length: 128 }, (_, i) => send('a', String(i))));
  t.is(group.count(RequestCode.SEND_BATCH_MESSAGE), 2);

  group.intervene = ({ body }) => (body.includes('stuck') ? { type: 'silence' } : null);
  void send('a', 'stuck').catch(() => null);
  await group.watch.until(() => group.count(RequestCode.SEND_MESSAGE_V2) === 2);
  const late = await t.throwsAsync(send('a', 'late', { timeout: 20 }), { message: /same shardingKey/ });
  t.like(late, { outcome: 'unavailable' });
  await send('b', 'other');
  t.deepEqual(group.storage.bodies('Orders', 0).slice(129), ['other']);
});

test('a burst of a key, and what waits behind it for a slot, may outlast the deadline until it is stuck', async (t) => {
  const cluster = await startFakeCluster(t, { topics: { Orders: 1 } });
  const group = onlyGroup(cluster);
  const clock = Object.assign(new ManualClock(), { immediate: (fn: () => void) => void setImmediate(fn) });
  const ports = { ...nodeClientPorts, clock, net: { ...nodeNet, clock, turn: new TurnFlush(clock) } };
  const options = { namesrvAddr: cluster.namesrvAddr, batch: false, retryDeadline: 1_000, maxInFlight: 15 };
  const producer = createProducer('producers', { ...options, logger: false }, ports);
  t.teardown(() => producer.shutdown({ grace: 0 }));
  group.intervene = ({ code, body }) => {
    if (body.includes('stuck')) return { type: 'silence' };
    if (SENDS.includes(code)) clock.advance(100);
    return null;
  };
  const send = (body: string): Promise<unknown> => producer.send({ topic: 'Orders', body, shardingKey: 'a' });
  const bodies = Array.from({ length: 40 }, (_, i) => String(i));
  await Promise.all([...bodies.map(send), producer.send({ topic: 'Orders', body: 'no key' })]);
  t.deepEqual(
    group.storage.bodies('Orders', 0).filter((body) => body !== 'no key'),
    bodies,
  );

  const burst = ['stored', ...bodies.map(() => 'stuck')].map(send);
  const failures = burst.slice(2).map((one) => t.throwsAsync(one, { code: 'ERR_MQ_TOO_MANY' }));
  burst[1]?.catch(() => null);
  await group.watch.until(() => group.count(RequestCode.SEND_MESSAGE_V2) === bodies.length + 3);
  clock.advance(1_000);
  await Promise.all(failures);
});

test('an aborted send keeps its place if it is being retried, and is dropped if it waits', async (t) => {
  const cluster = await startFakeCluster(t, { topics: { Orders: 1 } });
  const group = onlyGroup(cluster);
  const producer = startProducer(t, cluster, { batch: false });
  const abort = new AbortController();
  group.intervene = ({ code }) => {
    if (!SENDS.includes(code) || abort.signal.aborted) return null;
    abort.abort();
    return BUSY;
  };
  const message = { topic: 'Orders', shardingKey: 'a' };
  await Promise.allSettled([
    producer.send({ ...message, body: 'retried' }, { signal: abort.signal }),
    producer.send({ ...message, body: 'waiting' }, { signal: abort.signal }),
    producer.send({ ...message, body: 'last' }),
  ]);
  t.deepEqual(group.storage.bodies('Orders', 0), ['retried', 'last']);
});

test('one-way sends go to the queue of their key', async (t) => {
  const cluster = await startFakeCluster(t, { topics: { Orders: 4 } });
  const producer = startProducer(t, cluster);
  const message = { topic: 'Orders', shardingKey: 'a' };
  for (const body of ['1', '2']) await producer.sendOneway({ ...message, body });
  const { messageQueue } = await producer.send({ ...message, body: '3' });
  t.deepEqual(onlyGroup(cluster).storage.bodies('Orders', messageQueue.queueId), ['1', '2', '3']);
});
