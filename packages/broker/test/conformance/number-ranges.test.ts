import { Buffer } from 'node:buffer';
import test, { type ExecutionContext } from 'ava';
import {
  decodeLockedQueues,
  decodeSubscriptionGroupTable,
  decodeTopicConfigTable,
  encodeSendHeaderV1,
  encodeSendHeaderV2,
  RequestCode as Code,
  type RemotingCommand,
} from '@ledgermq/protocol';
import { pullFields, sendHeader } from '../server-fixture.ts';
import { ServedGroup } from './served-group.ts';

type Fields = Readonly<Record<string, string>>;

const INT_MAX = 2 ** 31 - 1;
/** Around the limits of each type through which a number passes, and what is no integer. */
const EXTREMES: readonly string[] = [
  ...[0n, 1n, 2n ** 31n - 1n, 2n ** 31n, 2n ** 32n, 2n ** 53n - 1n, 2n ** 63n - 1n, 2n ** 64n].flatMap(
    (n) => [`${n}`, `${-n - 1n}`],
  ),
  '1.5',
  '1e400',
];
const QUEUE = { topic: 'T', queueId: '0' };
const SEND = sendHeader({ properties: '', maxReconsumeTimes: 16 });

/** Every field that is a number here is tried with every extreme. */
function headersOf(address: string): readonly (readonly [code: number, fields: Fields])[] {
  const pull = pullFields({
    sysFlag: '5',
    subscription: '*',
    maxMsgBytes: '1000',
    suspendTimeoutMillis: '0',
  });
  const times = { beginTimestamp: '0', endTimestamp: '1' };
  return [
    [Code.SEND_MESSAGE, encodeSendHeaderV1({ ...SEND, topic: '%RETRY%g' })],
    [Code.SEND_MESSAGE_V2, encodeSendHeaderV2(SEND)],
    [Code.PULL_MESSAGE, { ...pull, queueId: '3' }],
    [Code.CONSUMER_SEND_MSG_BACK, { group: 'g', offset: address, delayLevel: '0', maxReconsumeTimes: '16' }],
    [Code.CONSUMER_SEND_MSG_BACK, { group: 'g', offset: address, delayLevel: '0', delayTimeMs: '1' }],
    [Code.UPDATE_CONSUMER_OFFSET, { ...QUEUE, consumerGroup: 'g', commitOffset: '1' }],
    [Code.QUERY_CONSUMER_OFFSET, { ...QUEUE, consumerGroup: 'g' }],
    [Code.INVOKE_BROKER_TO_RESET_OFFSET, { topic: 'T', group: 'g', timestamp: '0', isForce: 'true' }],
    [
      Code.INVOKE_BROKER_TO_RESET_OFFSET,
      { ...QUEUE, group: 'g', timestamp: '0', isForce: 'true', offset: '0' },
    ],
    [Code.GET_MAX_OFFSET, QUEUE],
    [Code.GET_MIN_OFFSET, QUEUE],
    [Code.GET_EARLIEST_MSG_STORETIME, QUEUE],
    [Code.SEARCH_OFFSET_BY_TIMESTAMP, { ...QUEUE, timestamp: '0' }],
    [Code.QUERY_CONSUME_QUEUE, { ...QUEUE, index: '0', count: '1' }],
    [Code.QUERY_MESSAGE, { topic: 'T', key: 'k', maxNum: '1', ...times }],
    [Code.VIEW_MESSAGE_BY_ID, { offset: address }],
    [
      Code.END_TRANSACTION,
      {
        producerGroup: 'p',
        tranStateTableOffset: '0',
        commitLogOffset: address,
        commitOrRollback: '12',
        msgId: 'm',
      },
    ],
  ];
}

async function start(): Promise<{ readonly group: ServedGroup; readonly address: string }> {
  const group = await ServedGroup.start();
  await group.ask(Code.UPDATE_AND_CREATE_SUBSCRIPTIONGROUP, {}, Buffer.from('{"groupName":"g"}'));
  const [sent] = await group.send({ keys: 'k' }, { queueId: 3 });
  return { group, address: String(sent?.physicalOffset) };
}

/** The broker did what was asked or refused it, and met no exception. */
function checkAnswer(t: ExecutionContext, { remark }: RemotingCommand, what: string): void {
  t.notRegex(remark ?? '', /Error|UNKNOWN_OUTCOME|replicated state/, what);
}

async function checkRestart(t: ExecutionContext, group: ServedGroup): Promise<void> {
  const offsets = async (): Promise<unknown> =>
    JSON.parse((await group.ask(Code.GET_ALL_CONSUMER_OFFSET)).body.toString());
  await group.pass(2_000);
  const before = await offsets();
  await group.restart('stop');
  t.deepEqual(await offsets(), before);
  t.is((await group.send({})).length, 1);
  t.deepEqual(group.member.fatal, []);
}

test('no number in a header makes the broker fail', async (t) => {
  const { group, address } = await start();
  for (const [code, fields] of headersOf(address)) {
    const numbers = Object.keys(fields).filter((name) => /^\d+$/.test(fields[name] ?? ''));
    for (const name of numbers) {
      for (const value of EXTREMES) {
        const answer = await group.ask(code, { ...fields, [name]: value }, Buffer.from('body'));
        checkAnswer(t, answer, `${name} = ${value} in request ${code}`);
      }
    }
  }
  await checkRestart(t, group);
});

test('no number in a property, or in the message that is sent back, makes the broker fail', async (t) => {
  const { group } = await start();
  const send = (change: Partial<typeof SEND>): Promise<RemotingCommand> =>
    group.ask(Code.SEND_MESSAGE_V2, encodeSendHeaderV2({ ...SEND, ...change }), Buffer.from('body'));
  for (const value of EXTREMES) {
    for (const name of [
      'DELAY',
      'TIMER_DELAY_SEC',
      'TIMER_DELAY_MS',
      'TIMER_DELIVER_MS',
      'CHECK_IMMUNITY_TIME_IN_SECONDS',
    ]) {
      for (const sysFlag of [0, 4])
        checkAnswer(
          t,
          await send({ sysFlag, properties: `${name}\u0001${value}\u0002` }),
          `${name} = ${value}`,
        );
    }
    const created = await send({
      topic: `N${EXTREMES.indexOf(value)}`,
      defaultTopicQueueNums: Number(value),
    });
    checkAnswer(t, created, `${value} queues`);
    const { code, extFields } = await send({ reconsumeTimes: Number(value) });
    if (code !== 0) continue;
    const offset = String(Number.parseInt((extFields['msgId'] ?? '').slice(-16), 16));
    const fields = { group: 'g', offset, delayLevel: '0', maxReconsumeTimes: String(INT_MAX) };
    t.is((await group.ask(Code.CONSUMER_SEND_MSG_BACK, fields)).code, 0, `reconsumeTimes = ${value}`);
  }
  await checkRestart(t, group);
});

test('a number of a topic or group is refused, or stored as it is and readable for Java', async (t) => {
  const { group } = await start();
  const check = (answer: RemotingCommand, stored: unknown, name: string, value: string): void => {
    checkAnswer(t, answer, `${name} = ${value}`);
    if (answer.code !== 0) return;
    // Like RocketMQ's JSON parser, the broker cuts off a fraction.
    t.is(stored, Math.trunc(Number(value)), `${name} = ${value}`);
    if (!/broker/i.test(name)) t.true(Number(value) <= INT_MAX, `${name} = ${value}`);
  };
  for (const value of EXTREMES) {
    for (const name of ['readQueueNums', 'writeQueueNums', 'perm', 'topicSysFlag'] as const) {
      const body = Buffer.from(`{"topicConfigList":[{"topicName":"N","${name}":${value}}]}`);
      const answer = await group.ask(Code.UPDATE_AND_CREATE_TOPIC_LIST, {}, body);
      const topics = decodeTopicConfigTable((await group.ask(Code.GET_ALL_TOPIC_CONFIG)).body);
      check(answer, topics.find(({ topicName }) => topicName === 'N')?.[name], name, value);
    }
    for (const name of [
      'retryQueueNums',
      'retryMaxTimes',
      'brokerId',
      'whichBrokerWhenConsumeSlowly',
      'groupSysFlag',
      'consumeTimeoutMinute',
    ] as const) {
      const body = Buffer.from(`{"groupName":"n","${name}":${value}}`);
      const answer = await group.ask(Code.UPDATE_AND_CREATE_SUBSCRIPTIONGROUP, {}, body);
      const groups = decodeSubscriptionGroupTable(
        (await group.ask(Code.GET_ALL_SUBSCRIPTIONGROUP_CONFIG)).body,
      );
      check(answer, groups.find(({ groupName }) => groupName === 'n')?.[name], name, value);
    }
  }
  await checkRestart(t, group);
});

test('a queue id that is out of range does not take the lock of another queue', async (t) => {
  const { group } = await start();
  const lock = (clientId: string, queueId: string): Promise<RemotingCommand> => {
    const mqSet = `[{"topic":"T","brokerName":"broker-a","queueId":${queueId}}]`;
    return group.ask(
      Code.LOCK_BATCH_MQ,
      {},
      Buffer.from(`{"consumerGroup":"g","clientId":"${clientId}","mqSet":${mqSet}}`),
    );
  };
  t.is(decodeLockedQueues((await lock('owner', '0')).body).length, 1);
  for (const value of ['-1', String(2 ** 31), String(2 ** 32)])
    t.regex((await lock('other', value)).remark ?? '', /queueId/);
  await group.restart('stop');
  t.deepEqual(decodeLockedQueues((await lock('other', '0')).body), []);
});

test('a retry is refused if its retry topic has no queue for it', async (t) => {
  const { group, address } = await start();
  const topics = '{"topicConfigList":[{"topicName":"%RETRY%g","readQueueNums":0,"writeQueueNums":0}]}';
  t.is((await group.ask(Code.UPDATE_AND_CREATE_TOPIC_LIST, {}, Buffer.from(topics))).code, 0);
  const answer = await group.ask(Code.CONSUMER_SEND_MSG_BACK, {
    group: 'g',
    offset: address,
    delayLevel: '1',
  });
  t.regex(answer.remark ?? '', /has no write queues/);
});
