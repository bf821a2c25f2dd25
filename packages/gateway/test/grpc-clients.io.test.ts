import { setImmediate as nextTurn } from 'node:timers/promises';
import test from 'ava';
import {
  createResponse,
  encodeTopicQueues,
  ResponseCode,
  type Lease,
  type RemotingCommand,
} from '@ledgermq/protocol';
import { Deliveries, type Delivery } from '../src/grpc/deliveries.ts';
import { Placement } from '../src/grpc/placement.ts';
import { Presence, type Whereabouts } from '../src/grpc/presence.ts';
import { Routes } from '../src/grpc/routes.ts';
import { Signal } from '../src/grpc/signal.ts';
import type { Relay } from '../src/relay/local-client.ts';
import { TestClock } from './test-clock.ts';

const [OWN, OF_PROXY] = [{ isMultiplexed: true }, { isMultiplexed: false }];
const LEASE: Lease = { queueId: 0, queueOffset: 0, lease: 7 };
const HOUR_MS = 3_600_000;

/** Seconds until a client is gone, after a call on this connection, its close, and `then`. */
function secondsUntilGone(connection: typeof OWN, then?: (presence: Presence) => void): number {
  const clock = new TestClock();
  let goneAt = Infinity;
  const presence = new Presence(clock, () => (goneAt = Math.min(goneAt, clock.monotonic())));
  presence.callBegan(connection);
  presence.callEnded();
  presence.connectionClosed(connection);
  then?.(presence);
  for (let i = 0; i < 100; i += 1) {
    clock.advance(1_000);
    presence.sweep();
  }
  return goneAt / 1_000;
}

test('a client is gone soon after its own connection, but not after that of a proxy, nor during a call', (t) => {
  t.is(secondsUntilGone(OWN), 2);
  t.is(secondsUntilGone(OF_PROXY), 26);
  t.is(
    secondsUntilGone(OF_PROXY, (presence) => presence.interrupted()),
    2,
  );
  t.is(
    secondsUntilGone(OWN, (presence) => presence.callBegan(OF_PROXY)),
    Infinity,
  );
});

/** One client. Each message is named after its broker group. */
class Consumer {
  readonly clock = new TestClock();
  whereabouts: Whereabouts = 'here';
  readonly deliveries = new Deliveries(this.clock, () => this.whereabouts);
  readonly got: string[] = [];
  readonly settlements: string[] = [];
  readonly settledElsewhere = new Set<string>();

  async offer(source: string, more: Partial<Delivery> = {}): Promise<boolean> {
    const delivery: Delivery = {
      source,
      leases: [LEASE],
      invisibleMs: HOUR_MS,
      isSuspect: source.startsWith('suspect'),
      pushed: { assignment: source, attemptId: source, connection: OWN },
      settle: (_, { action, ms }) => {
        this.settlements.push(`${action} ${source} ${ms}`);
        return Promise.resolve([this.settledElsewhere.has(source) ? 'stale' : 'done']);
      },
      ...more,
    };
    if (!(await this.deliveries.admit(delivery, 20_000, new Signal()))) return false;
    this.deliveries.sending(delivery, this.clock.monotonic() + delivery.invisibleMs);
    this.got.push(source);
    return true;
  }
}

test('a suspect runs alone, whichever broker groups the other messages come from', async (t) => {
  const consumer = new Consumer();
  const names = ['earlier', 'suspect-a', 'suspect-b', 'later'];
  for (const name of names) void consumer.offer(name);
  for (const [i, name] of names.entries()) {
    await nextTurn();
    t.deepEqual(consumer.got, names.slice(0, i + 1));
    consumer.deliveries.settled(name, LEASE);
  }
});

test('a suspect that hangs holds up other suspects only, until it is settled at any gateway', async (t) => {
  const consumer = new Consumer();
  await consumer.offer('suspect-a');
  t.true(await consumer.clock.advanceUntil(consumer.offer('other')));
  t.false(await consumer.clock.advanceUntil(consumer.offer('suspect-b')));
  consumer.settledElsewhere.add('suspect-a');
  t.true(await consumer.offer('suspect-b'));
});

test('a simple consumer that fails by silence does not wait for each suspect', async (t) => {
  const consumer = new Consumer();
  const offerAll = async (): Promise<void> => {
    for (let i = 0; i < 100; i += 1) await consumer.offer(`suspect-${i}`, { pushed: null });
  };
  await consumer.clock.advanceUntil(offerAll());
  t.is(consumer.got.length, 100);
  t.true(consumer.clock.monotonic() < 11_000);
});

test('the lease of a pushed message is extended once, if it is still unsettled', async (t) => {
  const consumer = new Consumer();
  for (const name of ['quick', 'slow']) await consumer.offer(name);
  consumer.deliveries.settled('quick', LEASE);
  for (let ms = 0; ms < HOUR_MS; ms += 5_000) {
    consumer.clock.advance(5_000);
    consumer.deliveries.sweep();
  }
  t.deepEqual([consumer.settlements, consumer.deliveries.bytes], [[`extend slow ${HOUR_MS - 10_000}`], 0]);
});

test('a simple consumer fails by silence only if it is there, and has not tried to settle', async (t) => {
  const consumer = new Consumer();
  for (const name of ['silent', 'settling', 'extending']) await consumer.offer(name, { pushed: null });
  consumer.deliveries.settling('settling', LEASE);
  consumer.deliveries.settling('extending', LEASE, 2 * HOUR_MS);
  consumer.clock.advance(HOUR_MS);
  consumer.whereabouts = 'doubtful';
  consumer.clock.advance(HOUR_MS);
  t.deepEqual([consumer.settlements, consumer.deliveries.bytes], [['start silent 500'], 0]);
});

test('the master decides on the silence of a consumer that may be at another gateway', async (t) => {
  const consumer = new Consumer();
  await consumer.offer('silent', { pushed: null });
  consumer.whereabouts = 'unknown';
  consumer.clock.advance(HOUR_MS);
  t.deepEqual(consumer.settlements, ['silence silent 500']);
});

test('a message group keeps its queue while a broker group is down, and a new gateway does not guess it', async (t) => {
  const clock = new TestClock();
  let down = '';
  const relay: Relay = {
    brokerNames: () => ['a', 'b', 'c'],
    masterlessMs: (name) => (name === down ? HOUR_MS : 0),
    connect: () => 'unknown',
  };
  const extFields = encodeTopicQueues({ state: 'stored', readQueues: 4, writeQueues: 4, messageType: '' });
  const request = (name: string): Promise<RemotingCommand> => {
    const code = name === down ? ResponseCode.SERVICE_NOT_AVAILABLE : ResponseCode.SUCCESS;
    return Promise.resolve(createResponse({ opaque: 0, serializeType: 0 }, code, { extFields }));
  };
  const placesBy = async (routes: Routes): Promise<unknown[]> => {
    const route = await routes.forSending({ request }, 'T', true);
    return Array.from({ length: 60 }, (_, i) => new Placement(relay, clock).place(route, 'ID', `key-${i}`));
  };
  const routes = new Routes(relay, clock);
  const healthy = await placesBy(routes);
  down = 'b';
  clock.advance(HOUR_MS);
  t.deepEqual(await placesBy(routes), healthy);
  await t.throwsAsync(placesBy(new Routes(relay, clock)), { message: /^b may have queues/ });
});

test('behind a proxy, a broken call does not take away a message that has long arrived', async (t) => {
  const consumer = new Consumer();
  const pushed = { assignment: 'a', attemptId: 'first', connection: OF_PROXY };
  await consumer.offer('slow', { pushed });
  consumer.deliveries.receiving({ ...pushed, attemptId: 'next' });
  consumer.clock.advance(10_000);
  consumer.deliveries.sweep(true);
  consumer.deliveries.interrupted();
  t.deepEqual(consumer.settlements, [`extend slow ${HOUR_MS - 10_000}`]);
});
