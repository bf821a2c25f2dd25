import { ManualClock } from '@ledgermq/harness';
import {
  createResponse,
  decodeLockQueues,
  encodeLockedQueues,
  RequestCode,
  type MessageQueue,
  type RemotingCommand,
} from '@ledgermq/protocol';
import test from 'ava';
import { QueueLocks } from '../../src/consumer/queue-locks.ts';
import { turns } from '../signals.ts';

const RENEW_MS = 20_000;
const LIFE_MS = 30_000;

const queue = (queueId: number, brokerName = 'broker-a'): MessageQueue => ({
  topic: 'T',
  brokerName,
  queueId,
});

/** A member of a group, and brokers whose responses the test controls. */
class Scene {
  readonly clock: ManualClock = new ManualClock();
  readonly lost: number[] = [];
  /** Queues that another member has locked. */
  readonly taken: Set<number> = new Set();
  readonly sent: string[] = [];
  /** Pending responses, if they are held. */
  held: (() => void)[] | null = null;
  down = false;
  readonly locks: QueueLocks;

  constructor() {
    const silent = (): void => undefined;
    this.locks = new QueueLocks({
      config: {
        consumerGroup: 'g',
        clientId: 'c',
        logger: { debug: silent, info: silent, warn: silent, error: silent },
        rebalanceLockInterval: RENEW_MS,
        rebalanceLockMaxLiveTime: LIFE_MS,
      },
      requests: { request: (brokerName, command) => this.#answer(brokerName, command) },
      clock: this.clock,
      onLost: ({ queueId }) => this.lost.push(queueId),
    });
  }

  /** Checks the locks every second, as the consumer does. */
  async pass(ms: number): Promise<void> {
    for (let passed = 0; passed < ms; passed += 1000) {
      this.clock.advance(1000);
      this.locks.check();
      await turns(2);
    }
  }

  async #answer(brokerName: string, command: RemotingCommand): Promise<RemotingCommand> {
    const { mqSet } = decodeLockQueues(command.body);
    const what = command.code === RequestCode.LOCK_BATCH_MQ ? 'lock' : 'unlock';
    this.sent.push(`${what} ${brokerName} ${mqSet.map(({ queueId }) => queueId).join()}`);
    if (this.down) throw new Error('nobody responds');
    const { held } = this;
    if (held !== null) await new Promise<void>((resolve) => held.push(resolve));
    const locked = mqSet.filter(({ queueId }) => !this.taken.has(queueId));
    return createResponse(command, 0, { body: encodeLockedQueues(locked) });
  }
}

test('a queue can be consumed only with its lock', async (t) => {
  const { locks, taken } = new Scene();
  taken.add(1);
  t.true(await locks.lock(queue(0)));
  t.false(await locks.lock(queue(1)));
  t.true(locks.holds(queue(0)));
  t.false(locks.holds(queue(1)));
});

test('the life of a lock begins when its request is sent', async (t) => {
  const scene = new Scene();
  scene.held = [];
  const locking = scene.locks.lock(queue(0));
  scene.clock.advance(5000);
  scene.held[0]?.();
  await locking;
  scene.clock.advance(LIFE_MS - 5001);
  t.true(scene.locks.holds(queue(0)));
  scene.clock.advance(1);
  t.false(scene.locks.holds(queue(0)));
  t.deepEqual(scene.lost, [0]);
});

test('locks are renewed with one request for each broker', async (t) => {
  const scene = new Scene();
  for (const one of [queue(0), queue(1), queue(2, 'broker-b')]) await scene.locks.lock(one);
  scene.sent.length = 0;
  await scene.pass(10 * RENEW_MS);
  t.true(scene.locks.holds(queue(0)) && scene.locks.holds(queue(2, 'broker-b')));
  t.is(scene.sent.length, 20);
  t.deepEqual([...new Set(scene.sent)], ['lock broker-a 0,1', 'lock broker-b 2']);
});

test('a queue that another member has is lost with the next renewal', async (t) => {
  const scene = new Scene();
  for (const id of [0, 1]) await scene.locks.lock(queue(id));
  scene.taken.add(1);
  await scene.pass(RENEW_MS + 1000);
  t.deepEqual(scene.lost, [1]);
  t.false(scene.locks.holds(queue(1)));
});

test('without a response renewals are repeated every second, until the locks end', async (t) => {
  const scene = new Scene();
  await scene.locks.lock(queue(0));
  await scene.pass(1000);
  scene.down = true;
  scene.sent.length = 0;
  await scene.pass(LIFE_MS - 1000);
  t.true(scene.locks.holds(queue(0)));
  t.is(scene.sent.length, (LIFE_MS - RENEW_MS) / 1000);
  await scene.pass(1000);
  t.deepEqual(scene.lost, [0]);
});

test('a queue is released after the renewal that is under way, so that it does not stay locked', async (t) => {
  const scene = new Scene();
  await scene.locks.lock(queue(0));
  scene.held = [];
  scene.locks.check();
  const released = scene.locks.unlock([queue(0)]);
  await turns(2);
  t.deepEqual(scene.sent, ['lock broker-a 0', 'lock broker-a 0']);
  t.false(scene.locks.holds(queue(0)));
  for (const answer of scene.held.splice(0)) answer();
  await turns(2);
  for (const answer of scene.held.splice(0)) answer();
  await released;
  t.is(scene.sent.at(-1), 'unlock broker-a 0');
  t.deepEqual(scene.lost, []);
});

test('a lock waits for the unlock of its queue, which may be repeated, but not for that of another', async (t) => {
  const scene = new Scene();
  const held: (() => void)[] = (scene.held = []);
  void scene.locks.unlock([queue(0)]);
  await turns(2);
  scene.held = null;
  const again = scene.locks.lock(queue(0));
  await scene.locks.lock(queue(1));
  t.deepEqual(scene.sent, ['unlock broker-a 0', 'lock broker-a 1']);
  for (const respond of held) respond();
  t.true(await again);
});
