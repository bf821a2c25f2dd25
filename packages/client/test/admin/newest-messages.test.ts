import test from 'ava';
import * as fc from 'fast-check';
import { createRequest, ResponseCode, type RemotingCommand } from '@ledgermq/protocol';
import { Cluster } from '../../src/admin/cluster.ts';
import { Messages } from '../../src/admin/messages/messages.ts';
import type { Topics } from '../../src/admin/topics/topics.ts';
import { recordWith } from './message-with.ts';

interface Stored {
  readonly time: number;
  readonly isHidden?: boolean;
}

/** Answers each pull with one message, as a broker does with large ones. */
class Queues extends Cluster {
  queues: readonly (readonly Stored[])[] = [];
  body = Buffer.alloc(0);
  pulls = 0;

  override askBroker(
    _name: string,
    _code: number,
    header: Readonly<Record<string, string>> = {},
  ): Promise<RemotingCommand> {
    this.pulls += 1;
    const [queueId, queueOffset] = [Number(header['queueId']), Number(header['queueOffset'])];
    const storeTimestamp = this.queues[queueId]?.[queueOffset]?.time ?? NaN;
    const next = String(queueOffset + 1);
    const fields = { nextBeginOffset: next, minOffset: '0', maxOffset: next, suggestWhichBrokerId: '0' };
    const body = recordWith({ queueId, queueOffset, storeTimestamp, body: this.body });
    return Promise.resolve({ ...createRequest(ResponseCode.SUCCESS, fields), body });
  }

  async newest(count: number): Promise<string[]> {
    const queues = this.queues.map((stored, queueId) => ({
      queue: { topic: 'orders', brokerName: 'broker-a', queueId },
      minOffset: 0,
      maxOffset: stored.length,
      lastUpdateTimestamp: stored.at(-1)?.time ?? 0,
    }));
    const messages = new Messages(this, { stats: () => Promise.resolve({ queues }) } as unknown as Topics);
    const found: string[] = [];
    for await (const message of messages.newest(await messages.ranges('orders'), count, {
      where: ({ queueId, queueOffset }) => this.queues[queueId]?.[queueOffset]?.isHidden !== true,
    }))
      found.push(`${message.queueId}/${message.queueOffset}`);
    return found;
  }
}

const stored = fc.record({ time: fc.integer({ min: 1, max: 12 }), isHidden: fc.boolean() });
const anyQueues = fc.array(fc.array(stored, { maxLength: 25, size: 'max' }), { maxLength: 12 });
const anyCount = fc.integer({ min: 1, max: 8 });

test('the newest messages are the end of all that meet the condition, by time, queue and offset', async (t) => {
  await fc.assert(
    fc.property(anyQueues, anyCount, async (queues, count) => {
      using cluster = new Queues([]);
      cluster.queues = queues.map((queue) => [...queue].sort((a, b) => a.time - b.time));
      const all = cluster.queues
        .flatMap((queue, id) => queue.map((one, offset) => ({ ...one, place: `${id}/${offset}` })))
        .filter(({ isHidden }) => isHidden !== true)
        .sort((a, b) => a.time - b.time);
      t.deepEqual(
        await cluster.newest(count),
        all.slice(-count).map(({ place }) => place),
      );
    }),
    { seed: 1 },
  );
});

test('as many messages as asked for are returned also if a clock was set back', async (t) => {
  await fc.assert(
    fc.property(anyQueues, anyCount, async (queues, count) => {
      using cluster = new Queues([]);
      cluster.queues = queues;
      const shown = queues.flat().filter(({ isHidden }) => !isHidden).length;
      t.is((await cluster.newest(count)).length, Math.min(count, shown));
    }),
    { seed: 1 },
  );
});

test('queues whose last message is too old for the list are not read', async (t) => {
  using cluster = new Queues([]);
  cluster.queues = Array.from({ length: 32 }, (_, id) => [{ time: 1 + id }]);
  cluster.body = Buffer.alloc(4 * 1024 * 1024);
  t.deepEqual(await cluster.newest(3), ['29/0', '30/0', '31/0']);
  t.true(cluster.pulls <= 9, `${cluster.pulls} pulls`);
});
