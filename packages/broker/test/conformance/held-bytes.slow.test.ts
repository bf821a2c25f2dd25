import test from 'ava';
import {
  CommandFlag,
  createRequest,
  decodeReceivedMessages,
  encodeSendHeaderV2,
  RequestCode,
  type NodeReport,
  type RemotingCommand,
} from '@ledgermq/protocol';
import { sendHeader } from '../server-fixture.ts';
import { ask, done } from './changing-requests.ts';
import { receive, settle } from './lease-samples.ts';
import { ServedCluster } from './served-cluster.ts';
import { TransactionClient, type HalfMessage } from './transaction-client.ts';
import { addressOf, delayed } from './waiting-client.ts';

/** One topic may have 450,000 bytes of delayed messages, one group 300,000 on lease, and one producer group 100,000 of half messages. */
const SETTINGS = { store: { diskSpace: { heldBytesMax: 2_000_000 } } };
/** Its record has a little more than 10,000 bytes. */
const BODY = 'x'.repeat(9_900);

/** Sends all at one instant. Returns how many were stored; the others must have met the limit. */
async function delay(
  served: ServedCluster,
  topic: string,
  count: number,
  seconds = 600,
  body = BODY,
): Promise<number> {
  const client = served.connect((await served.cluster.leader()).id);
  const opaques = Array.from({ length: count }, () =>
    served.post(client, { topic, ...delayed(seconds) }, body),
  );
  let stored = 0;
  for (const opaque of opaques) if (isAdmitted(await served.answer(client, opaque))) stored += 1;
  return stored;
}

function isAdmitted({ code, remark }: RemotingCommand): boolean {
  if (code !== 0 && !/^\[LIMIT].*heldBytesMax/.test(remark ?? '')) throw new Error(`${code}: ${remark}`);
  return code === 0;
}

async function holdings(served: ServedCluster): Promise<Record<string, number>> {
  const { body } = await done(served, { code: RequestCode.LEDGERMQ_GET_NODE_REPORT });
  const report = JSON.parse(body.toString()) as Required<NodeReport>;
  return Object.fromEntries(report.holdings.map(({ kind, name, bytes }) => [`${kind} ${name}`, bytes]));
}

test('a topic with too many delayed bytes is refused alone, also by the next master, until they are delivered', async (t) => {
  const served = await ServedCluster.start(SETTINGS);
  await served.cluster.createTopic('U');
  t.is(await delay(served, 'T', 100, 30), 45);
  t.is(await delay(served, 'U', 5), 5);
  t.is(await served.send(served.connect('n1')), 0, 'a send without a delay');
  const before = await holdings(served);
  t.deepEqual(Object.keys(before), ['delayed T']);

  await served.loseMaster();
  await served.cluster.pass(5_000);
  t.deepEqual(await holdings(served), before);
  t.deepEqual([await delay(served, 'T', 1), await delay(served, 'U', 1)], [0, 1]);

  await served.cluster.pass(35_000);
  t.deepEqual(await holdings(served), {});
  t.is(await delay(served, 'T', 40), 40);
});

test('many small messages and a few large ones are charged to their topics by size', async (t) => {
  const served = await ServedCluster.start(SETTINGS);
  await served.cluster.createTopic('U');
  for (let round = 0; round < 28; round += 1) {
    await delay(served, 'T', 1);
    await delay(served, 'U', 40, 600, 'x');
  }
  await served.loseMaster();
  await served.cluster.pass(5_000);
  const measured = await holdings(served);
  t.deepEqual(Object.keys(measured).sort(), ['delayed T', 'delayed U']);
  t.true(Math.abs((measured['delayed T'] ?? 0) / 284_000 - 1) < 0.1);
});

test('the retries of one group leave room for those of another, and for dead letters', async (t) => {
  const served = await ServedCluster.start(SETTINGS);
  const client = served.connect('n1');
  let sent = 0;
  const fail = async (group: string, delayLevel = '14'): Promise<boolean> => {
    const properties = `UNIQ_KEY\u0001${(sent += 1)}\u0002`;
    const offset = String(addressOf(await served.answer(client, served.post(client, { properties }, BODY))));
    return isAdmitted(
      await ask(served, { code: RequestCode.CONSUMER_SEND_MSG_BACK, fields: { group, offset, delayLevel } }),
    );
  };
  await delay(served, 'T', 100);
  let retries = 0;
  while (retries < 100 && (await fail('failing'))) retries += 1;
  t.is(retries, 15);
  t.deepEqual([await fail('other'), await fail('failing', '-1')], [true, true]);
  t.deepEqual(Object.keys(await holdings(served)), ['delayed T', 'retry %RETRY%failing']);
});

test('the open transactions of one producer group leave room for those of another', async (t) => {
  const served = await ServedCluster.start(SETTINGS);
  const producer = new TransactionClient(served);
  const open: HalfMessage[] = [];
  while (open.length < 10) open.push(await producer.send(BODY));
  await t.throwsAsync(producer.send(BODY), { message: /\[LIMIT]the open transactions of shop/ });
  await new TransactionClient(served, 'n1', 'other').send(BODY);
  t.deepEqual(Object.keys(await holdings(served)), ['half shop']);
  for (const half of open.slice(0, 2)) await producer.end(half, 'commit');
  await t.notThrowsAsync(producer.send(BODY));
});

test('a group whose leases have reached their share gets only its retries, and others go on', async (t) => {
  const served = await ServedCluster.start(SETTINGS);
  const client = served.connect('n1');
  for (let i = 0; i < 50; i += 1) await served.send(client, { properties: '' }, BODY);
  const take = async (consumerGroup = 'g') =>
    decodeReceivedMessages(await done(served, receive({ consumerGroup, count: 1 })));
  const first = await take();
  for (let held = 1; held < 30; held += 1) t.is((await take()).length, 1);
  t.false(isAdmitted(await ask(served, receive())));
  t.deepEqual(Object.keys(await holdings(served)), ['leased g']);
  await done(served, settle(first.map((one) => ({ ...one, action: 'retry', ms: 0 }))));
  const retried = await take();
  t.is(retried[0]?.queueOffset, 0);
  await done(served, settle(retried.map((one) => ({ ...one, action: 'acknowledge' }))));
  t.is((await take())[0]?.queueOffset, 30);
  t.false(isAdmitted(await ask(served, receive())));
  t.is((await take('other')).length, 1);
  await served.cluster.createTopic('U');
  await served.send(client, { topic: 'U', properties: '' }, BODY);
  t.is(decodeReceivedMessages(await done(served, receive({ topic: 'U' }))).length, 1, 'in another topic');
});

test('the repetition of the send that has reached the limit gets the stored message', async (t) => {
  const served = await ServedCluster.start(SETTINGS);
  await delay(served, 'T', 44);
  const client = served.connect('n1');
  const request = createRequest(310, encodeSendHeaderV2(sendHeader(delayed(600))), Buffer.from(BODY), 1);
  const send = async (flag: number): Promise<number> => {
    const link = served.relink(client, 'n1');
    return addressOf(await served.answer(link, served.deliver(link, { ...request, flag })));
  };
  t.is(await send(0), await send(CommandFlag.repeated));
  t.is(await delay(served, 'T', 1), 0);
});

test('a topic may exceed its share while the disk is not at risk, and others keep theirs', async (t) => {
  const served = await ServedCluster.start({
    store: { diskSpace: { heldBytesMax: 2 ** 20, nodesOnDisk: 9 } },
  });
  await served.cluster.createTopic('U');
  const { monitor } = (await served.cluster.leader()).live;
  const storage = monitor.storage();
  const fill = (usedShare: number): void => {
    const diskTotalBytes = 36 * 2 ** 20;
    monitor.storage = () => ({ ...storage, diskTotalBytes, diskFreeBytes: diskTotalBytes * (1 - usedShare) });
  };
  fill(0.7);
  t.is(await delay(served, 'T', 100), 52, 'half of the limit, where its share is 24 messages');
  fill(0.1);
  t.is(await delay(served, 'T', 100), 100);
  fill(0.3);
  t.deepEqual([await delay(served, 'T', 1), await delay(served, 'U', 10)], [0, 10]);
});
