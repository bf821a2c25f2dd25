import { Buffer } from 'node:buffer';
import test from 'ava';
import { encodeHeartbeat, readRecords, sqlSubscription, tagSubscription } from '@ledgermq/protocol';
import type { ConsumerData, SubscriptionData } from '@ledgermq/protocol';
import { pullFields } from '../server-fixture.ts';
import { ServedCluster } from './served-cluster.ts';

const VERSION = 100;
const NEWER = String(VERSION + 1);

interface Consumer {
  subscribe(subscription: SubscriptionData): Promise<void>;
  /** The tags of the messages from the start of the queue, or the response code if there are none. */
  pull(fields?: Readonly<Record<string, string>>): Promise<string[] | number>;
}

/** A consumer of a queue with one message of each tag. */
async function consumerOf(tags: readonly string[]): Promise<Consumer> {
  const served = await ServedCluster.start();
  const client = served.connect('n1');
  for (const tag of tags) await served.send(client, { properties: `TAGS\u0001${tag}\u0002` }, tag);
  return {
    async subscribe(subscription) {
      const consumer: ConsumerData = {
        groupName: 'g',
        consumeType: 'CONSUME_PASSIVELY',
        messageModel: 'CLUSTERING',
        consumeFromWhere: 'CONSUME_FROM_FIRST_OFFSET',
        subscriptionDataSet: [subscription],
        unitMode: false,
      };
      const body = encodeHeartbeat({
        clientID: 'c1',
        producerDataSet: [],
        consumerDataSet: [consumer],
        heartbeatFingerprint: 0,
        withoutSub: false,
      });
      await served.answer(client, served.request(client, 34, {}, body));
    },
    async pull(fields = {}) {
      const { code, body } = await served.answer(client, served.request(client, 11, pullFields(fields)));
      return code === 0 ? readRecords(body).map((record) => record.body.toString()) : code;
    },
  };
}

/** The Go client hashes the bytes of a tag. */
function goHash(tag: string): number {
  return Buffer.from(tag).reduce((hash, byte) => (Math.imul(hash, 31) + byte) | 0, 0);
}

test('a Go consumer gets the messages of tags that are not ASCII', async (t) => {
  const wanted = ['订单', 'café', 'plain'];
  const consumer = await consumerOf(['other', ...wanted]);
  const subString = wanted.join(' || ');
  const subscription = { ...tagSubscription('T', subString, VERSION), codeSet: wanted.map(goHash) };
  await consumer.subscribe(subscription);
  t.deepEqual(await consumer.pull(), wanted);
  await consumer.subscribe({ ...subscription, tagsSet: [], subVersion: VERSION + 1 });
  t.deepEqual(await consumer.pull(), wanted);
  t.deepEqual(await consumer.pull({ sysFlag: '4', subscription: subString }), wanted);
});

test('a tag that ends with a character which Java or Go does not trim is not skipped', async (t) => {
  const wanted = ['订单\u3000', 'a\u00a0', 'b\t'];
  const consumer = await consumerOf(['other', ...wanted]);
  t.deepEqual(await consumer.pull({ sysFlag: '4', subscription: wanted.join(' || ') }), wanted);
});

test('a pull that is newer than the heartbeat gets every message, since its tags may have changed', async (t) => {
  for (const expression of ['*', 'A']) {
    const consumer = await consumerOf(['A', 'B']);
    await consumer.subscribe(tagSubscription('T', expression, VERSION));
    t.deepEqual(await consumer.pull({ subVersion: NEWER }), ['A', 'B']);
    t.deepEqual(await consumer.pull({ subVersion: NEWER, expressionType: 'TAG' }), ['A', 'B']);
    await consumer.subscribe(tagSubscription('T', 'B', VERSION + 1));
    t.deepEqual(await consumer.pull({ subVersion: NEWER }), ['B']);
  }
});

test('a pull that is newer than the heartbeat waits for it if either is by SQL92', async (t) => {
  const consumer = await consumerOf(['A', 'B']);
  await consumer.subscribe(tagSubscription('T', '*', VERSION - 1));
  t.is(await consumer.pull({ subVersion: NEWER, expressionType: 'SQL92' }), 25);
  await consumer.subscribe(sqlSubscription('T', "TAGS = 'B'", VERSION));
  t.is(await consumer.pull({ subVersion: NEWER, expressionType: 'SQL92' }), 25);
  t.is(await consumer.pull({ subVersion: NEWER }), 25);
  t.deepEqual(await consumer.pull({ subVersion: String(VERSION) }), ['B']);
});
