import { resendLetters } from '@ledgermq/admin';
import { Producer, Worker } from '@ledgermq/client';
import { Administration, Cluster } from '@ledgermq/client/internal';
import { retryUntil, type RunResult } from '@ledgermq/harness';
import { startCluster } from '@ledgermq/harness/cluster';
import { encodeProperties, encodeSendHeaderV2, RequestCode } from '@ledgermq/protocol';
import test from 'ava';

const ROOT = { accessKey: 'root', secretKey: 'the-secret-of-root' };
const READER = { accessKey: 'reader', secretKey: 'the-secret-of-reader' };

/** Stores a dead letter of the group g, as an orderly Java consumer does. */
async function giveUp(cluster: Cluster, body: string, properties: Record<string, string>): Promise<void> {
  const header = encodeSendHeaderV2({
    ...{
      producerGroup: 'p',
      topic: '%RETRY%g',
      defaultTopic: 'TBW102',
      defaultTopicQueueNums: 1,
      queueId: 0,
    },
    ...{ sysFlag: 0, bornTimestamp: 1, flag: 0, unitMode: false, batch: false, brokerName: 'broker-a' },
    properties: encodeProperties(new Map(Object.entries(properties))),
    reconsumeTimes: 99,
    maxReconsumeTimes: null,
  });
  const answer = await cluster.askBroker('broker-a', RequestCode.SEND_MESSAGE_V2, header, {
    body: Buffer.from(body),
  });
  if (answer.code !== 0) throw new Error(String(answer.remark));
}

test('a consumer cannot publish through an operator who resends its dead letters', async (t) => {
  const local = await startCluster({ nodes: 1, groups: 1, accessControl: ROOT }, t);
  using ofRoot = new Cluster(local.layout.namesrvAddresses, undefined, ROOT);
  using ofReader = new Cluster(local.layout.namesrvAddresses, undefined, READER);
  const admin = new Administration(ofRoot);
  const stored = async (topic: string): Promise<number> => (await admin.topics.stats(topic)).messages;
  const client = { namesrvAddr: local.namesrvAddr, logger: false } as const;
  const env = { LEDGERMQ_CREDENTIALS_FILE: local.credentialsFile ?? '' };
  const run = (line: string): Promise<RunResult> => local.run(line.split(' '), { env });

  await using producer = new Producer('shop', { ...client, credentials: ROOT });
  const body = 'compressed '.repeat(1_000);
  await producer.send({ topic: 'payments', body: 'paid' });
  const { msgId } = await producer.send({ topic: 'comments', body, tags: 'new', properties: { by: 'ann' } });
  await admin.users.create(READER.accessKey, { password: READER.secretKey });
  await run('acl grant reader Sub Topic:comments Group:g');
  await run('groups create g --retries 1 --retry-delays 1ms');
  {
    await using worker = new Worker('g', {
      ...client,
      credentials: READER,
      consumeFromWhere: 'CONSUME_FROM_FIRST_OFFSET',
    });
    worker.subscribe('comments', () => Promise.reject(new Error('failed')));
    await worker.start();
    await retryUntil(async () => (await stored('%DLQ%g')) > 0, 'there is a dead letter');
  }
  const genuine = {
    RETRY_TOPIC: 'comments',
    UNIQ_KEY: msgId,
    ORIGIN_MESSAGE_ID: msgId,
    TAGS: 'new',
    by: 'ann',
  };
  await giveUp(ofReader, body, { ...genuine, RETRY_TOPIC: 'payments' });
  await giveUp(ofReader, body, { ...genuine, RETRY_TOPIC: 'not a name' });
  await giveUp(ofReader, body, { ...genuine, RETRY_TOPIC: 'missing' });
  for (const offset of ['F'.repeat(16), '001FFFFFFFFFFFFF', '0000000000000101']) {
    const forged = { RETRY_TOPIC: 'missing', ORIGIN_MESSAGE_ID: `7F00000100002A9F${offset}` };
    await giveUp(ofReader, body, { ...genuine, ...forged });
  }
  await giveUp(ofReader, 'another body', genuine);
  await giveUp(ofReader, body, { ...genuine, by: 'bob' });
  await giveUp(ofReader, body, genuine);

  const task = await resendLetters(admin, 'g', {}, { toTopic: true, force: false }).plan();
  await task.preview(() => undefined);
  t.regex(
    task.effect,
    /^resends 2 dead letters to comments \(2\); 8 cannot be resent .*payments has no such/,
  );
  const { code, stderr } = await run('dlq resend g --all --to-topic --yes');
  t.is(code, 1);
  t.regex(stderr, /name the topics comments \(4\), missing \(4\), no topic \(1\), payments \(1\)/);
  t.deepEqual([await stored('comments'), await stored('payments')], [3, 1]);
  await run('dlq resend g --all --to-topic --yes --trust-origin comments');
  t.deepEqual([await stored('comments'), await stored('payments')], [5, 1]);
});
