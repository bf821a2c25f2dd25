import test from 'ava';
import { decodeProperties, SysFlag, type MessageRecord } from '@ledgermq/protocol';
import { halfOf, MessageRoute } from './message-route.ts';
import { ServedCluster } from './served-cluster.ts';

const KEY = `UNIQ_KEY\u0001${'F'.repeat(32)}\u0002WAIT\u0001true\u0002`;
const RETRY = '%RETRY%g';
/** The delay of a first retry is level 3. */
const LEVELS = { messageDelayLevel: '1s 2s 3s 8s' };

async function start(): Promise<MessageRoute> {
  return MessageRoute.start(await ServedCluster.start(LEVELS), 'g');
}

function propertyOf({ properties }: MessageRecord, name: string): string | undefined {
  return decodeProperties(properties).get(name);
}

/** Throws unless one message arrives after this time, and not before. */
async function arrivesAfter(route: MessageRoute, topic: string, ms: number): Promise<MessageRecord> {
  await route.served.cluster.pass(ms - 200);
  if ((await route.receive(topic)).length > 0) throw new Error(`a message came before ${ms} ms`);
  return route.receiveOne(topic, 400);
}

async function delayed(route: MessageRoute, name: string, value: string, ms: number): Promise<MessageRecord> {
  await route.send({ properties: `${KEY}${name}\u0001${value}\u0002` });
  return arrivesAfter(route, 'T', ms);
}

async function committed(route: MessageRoute): Promise<MessageRecord> {
  await route.producer.end(await route.producer.send('paid'), 'commit');
  return route.receiveOne('T');
}

/** The ways in which a received message may have waited, each for 3 s. */
const WAITED: Readonly<Record<string, (route: MessageRoute) => Promise<MessageRecord>>> = {
  'a level': (route) => delayed(route, 'DELAY', '3', 3_000),
  'a time span': (route) => delayed(route, 'TIMER_DELAY_SEC', '3', 3_000),
  'a time': (route) =>
    delayed(route, 'TIMER_DELIVER_MS', String(route.served.cluster.clock.now() + 3_000), 3_000),
  'a timer and then for a retry': async (route) => {
    await route.sendBack(await delayed(route, 'TIMER_DELAY_SEC', '1', 1_000), 'g', {});
    return arrivesAfter(route, RETRY, 3_000);
  },
};

for (const [what, receive] of Object.entries(WAITED)) {
  test(`a message that has waited for ${what} is forwarded with the delay that the application adds`, async (t) => {
    const route = await start();
    const received = await receive(route);
    const requests: readonly [name: string, ms: number, value: () => number][] = [
      ['DELAY', 1_000, () => 1],
      ['DELAY', 8_000, () => 4],
      ['TIMER_DELAY_SEC', 1_000, () => 1],
      ['TIMER_DELAY_SEC', 3_000, () => 3],
      ['TIMER_DELAY_MS', 5_000, () => 5_000],
      ['TIMER_DELIVER_MS', 1_000, () => route.served.cluster.clock.now() + 1_000],
      ['__STARTDELIVERTIME', 5_000, () => route.served.cluster.clock.now() + 5_000],
    ];
    for (const [name, ms, value] of requests) {
      t.is((await route.forward(received, { topic: 'U' }, { [name]: String(value()) })).code, 0);
      await t.notThrowsAsync(arrivesAfter(route, 'U', ms), `${name} of ${ms} ms`);
    }
  });
}

test('a retry that its consumer sends waits for its level, not for the old timer', async (t) => {
  const route = await start();
  let received = await delayed(route, 'TIMER_DELAY_SEC', '7', 7_000);
  for (let attempt = 0; attempt < 2; attempt += 1) {
    t.is((await route.sendToRetryTopic(received, 'g')).code, 0);
    received = await arrivesAfter(route, RETRY, 3_000);
  }
});

test('a committed message that another producer forwards is delivered without a commit', async (t) => {
  const route = await start();
  t.is((await route.forward(await committed(route), { topic: 'U', producerGroup: 'bridge' })).code, 0);
  t.is((await route.receiveOne('U')).sysFlag & SysFlag.TRANSACTION_MASK, 0);
});

test('a committed message that is forwarded in a transaction waits for the commit of the new producer', async (t) => {
  const route = await start();
  const header = { topic: 'U', producerGroup: 'bridge' };
  const half = halfOf(await route.forward(await committed(route), header, { PGROUP: 'bridge' }));
  t.deepEqual(await route.receive('U'), []);
  t.is((await route.producer.end(half, 'commit', { producerGroup: 'bridge' })).code, 0);
  t.is((await route.receiveOne('U')).body.toString(), 'paid');
  t.deepEqual(await route.receive('T'), []);
});

test('the name of a producer group cannot add properties to a half message', async (t) => {
  const route = await start();
  const answer = await route.send({ sysFlag: 4, producerGroup: 'p\u0002REAL_TOPIC\u0001U' });
  t.is(answer.code, 13);
  t.regex(answer.remark ?? '', /producer group/);
});

test('the retry of a forwarded retry names the topic in which it failed', async (t) => {
  const route = await start();
  await route.send({ properties: KEY });
  await route.sendBack(await route.receiveOne('T'), 'g', {});
  const retry = await route.receiveOne(RETRY, 3_200);
  // With "false" the forwarded message would not wait for slaves.
  t.is(propertyOf(retry, 'WAIT'), 'true');
  await route.forward(retry, { topic: 'U' }, { DELAY: null });
  await route.sendBack(await route.receiveOne('U'), 'g', {});
  const second = await route.receiveOne(RETRY, 3_200);
  t.is(propertyOf(second, 'RETRY_TOPIC'), 'U');
  t.not(propertyOf(second, 'ORIGIN_MESSAGE_ID'), propertyOf(retry, 'ORIGIN_MESSAGE_ID'));
  await route.sendBack(second, 'g', { delayLevel: '-1' });
  t.is(propertyOf(await route.receiveOne('%DLQ%g'), 'DLQ_ORIGIN_TOPIC'), 'U');
});

test('a message that is forwarded with its flags is not taken for a repetition of the original', async (t) => {
  const route = await start();
  await route.send({ sysFlag: SysFlag.UNIQ_KEY_PER_SEND, properties: `${KEY}DELAY\u00011\u0002` });
  const received = await route.receiveOne('T', 1_200);
  t.is((await route.forward(received, { topic: 'U', sysFlag: received.sysFlag })).code, 0);
  t.is((await route.receiveOne('U', 1_200)).body.toString(), 'hello');
});
