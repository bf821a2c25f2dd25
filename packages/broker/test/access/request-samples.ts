import { Buffer } from 'node:buffer';
import {
  createOffsetMsgId,
  createRequest,
  encodeBatch,
  encodeEndTransactionHeader,
  encodeHeartbeat,
  encodeSendHeaderV1,
  encodeSendHeaderV2,
  RequestCode,
  tagSubscription,
  type RemotingCommand,
} from '@ledgermq/protocol';
import {
  definition,
  deleteSchedule,
  moveSchedule,
  output,
  putSchedule,
  steps,
} from '../conformance/job-samples.ts';
import {
  ack,
  batchAck,
  changeInvisibleTime,
  pop,
  receive,
  requestMode,
  settle,
} from '../conformance/lease-samples.ts';
import { pullFields, sendHeader } from '../server-fixture.ts';

/**
 * A valid request and who may send it, written from RocketMQ's rules and not from the descriptors. A permission is
 * "actions resource", where either of "Sub,Get" is enough.
 */
export interface Sample {
  readonly command: RemotingCommand;
  readonly needs: readonly string[] | 'nothing' | 'super' | 'node' | 'replica';
}

/** What the group contains: topics T and `doomed`, and groups g and `doomed`, of which g has an offset in T. */
export interface Stored {
  /** Log addresses of a message of T, a delayed one, and an open half message. */
  readonly message: number;
  readonly delayed: number;
  readonly half: number;
  readonly recallHandle: string;
}

const HELLO = Buffer.from('hello');
const QUEUE = { topic: 'T', queueId: '0' };
const [PUB_T, SUB_T, GET_T, READ_T] = ['Pub Topic:T', 'Sub Topic:T', 'Get Topic:T', 'Sub,Get Topic:T'];
const [SUB_G, GET_G] = ['Sub Group:g', 'Get Group:g'];
const [GET_C, UPDATE_C] = ['Get Cluster:DefaultCluster', 'Update Cluster:DefaultCluster'];
const REPLY_TOPIC = 'DefaultCluster_REPLY_TOPIC';

export function json(value: unknown): Buffer {
  return Buffer.from(JSON.stringify(value));
}

export function topicFields(topic: string): Record<string, string> {
  const queues = { readQueueNums: '4', writeQueueNums: '4', perm: '6' };
  return { topic, defaultTopic: 'TBW102', ...queues, topicFilterType: 'SINGLE_TAG', order: 'false' };
}

/** Of a member of the producer group `shop`, and with topics also of the consumer group g. */
export function heartbeatBody(clientID: string, topics: readonly string[] = []): Buffer {
  const consumer = {
    groupName: 'g',
    consumeType: 'CONSUME_PASSIVELY',
    messageModel: 'CLUSTERING',
    consumeFromWhere: 'CONSUME_FROM_LAST_OFFSET',
    subscriptionDataSet: topics.map((topic) => tagSubscription(topic, '*', 100)),
    unitMode: false,
  } as const;
  return encodeHeartbeat({
    clientID,
    producerDataSet: [{ groupName: 'shop' }],
    consumerDataSet: topics.length === 0 ? [] : [consumer],
    heartbeatFingerprint: 0,
    withoutSub: false,
  });
}

function sample(
  code: number,
  needs: Sample['needs'],
  fields: Readonly<Record<string, string>> = {},
  body?: Buffer,
): Sample {
  return { command: createRequest(code, fields, body), needs };
}

function sends({ message, delayed, half, recallHandle }: Stored): Sample[] {
  const reply = sendHeader({ topic: REPLY_TOPIC });
  const batch = encodeBatch([{ flag: 0, body: HELLO, properties: '' }]);
  const end = (decision: 'commit' | 'rollback' | 'unknown'): Record<string, string> => {
    const place = { tranStateTableOffset: 0, commitLogOffset: half, msgId: null };
    const header = { ...place, producerGroup: 'shop', decision, fromTransactionCheck: false };
    return { ...encodeEndTransactionHeader(header), topic: 'Other' };
  };
  return [
    sample(10, [PUB_T], { ...encodeSendHeaderV1(sendHeader()), b: 'Other' }, HELLO),
    sample(310, [PUB_T], { ...encodeSendHeaderV2(sendHeader()), topic: 'Other' }, HELLO),
    sample(310, ['Pub Topic:New'], encodeSendHeaderV2(sendHeader({ topic: 'New' })), HELLO),
    sample(310, [SUB_G], encodeSendHeaderV2(sendHeader({ topic: '%RETRY%g' })), HELLO),
    sample(320, [PUB_T], encodeSendHeaderV2(sendHeader({ batch: true })), batch),
    sample(324, [`Pub Topic:${REPLY_TOPIC}`], encodeSendHeaderV1(reply), HELLO),
    sample(325, [`Pub Topic:${REPLY_TOPIC}`, PUB_T], encodeSendHeaderV2(sendHeader()), HELLO),
    sample(36, ['Sub Group:new', SUB_T], {
      group: 'new',
      offset: String(message),
      delayLevel: '9',
      originTopic: 'Other',
    }),
    sample(323, ['Update Topic:T'], { msgId: createOffsetMsgId('127.0.0.1', 10_911, half) }),
    ...(['unknown', 'rollback', 'commit'] as const).map((decision) => sample(37, [PUB_T], end(decision))),
    sample(RequestCode.LEDGERMQ_STORE_COPIES, [PUB_T], { topic: 'T', json: '{"attempt":"one"}' }),
    sample(RequestCode.LEDGERMQ_STORE_COPIES, [PUB_T, 'Sub Topic:%DLQ%g'], {
      topic: 'T',
      letterTopic: '%DLQ%g',
      json: '{"attempt":"two"}',
    }),
    sample(RequestCode.LEDGERMQ_GET_RESENT, [READ_T], { topic: 'T', json: '{"queueId":0,"offsets":[0]}' }),
    sample(RequestCode.LEDGERMQ_END_TIMER, ['Update Topic:T'], { offset: String(delayed), action: 'cancel' }),
    sample(370, [PUB_T], { topic: 'T', recallHandle }),
  ];
}

function reads({ message, delayed }: Stored): Sample[] {
  const pull = (topic: string): Record<string, string> =>
    pullFields({ topic, sysFlag: '4', subscription: '*' });
  return [
    sample(11, [SUB_G, SUB_T], pull('T')),
    sample(11, [SUB_G, 'Sub Group:doomed'], pull('%RETRY%doomed')),
    sample(11, [SUB_G, 'Sub Topic:%DLQ%g'], pull('%DLQ%g')),
    sample(
      11,
      [SUB_G, 'Sub Topic:rmq_sys_wheel_timer', 'Sub Cluster:DefaultCluster'],
      pull('rmq_sys_wheel_timer'),
    ),
    sample(361, [SUB_G, SUB_T], pull('T')),
    sample(12, [READ_T], { topic: 'T', key: 'k', maxNum: '1', beginTimestamp: '0', endTimestamp: '9' }),
    sample(33, [READ_T], { offset: String(message), topic: 'Other' }),
    sample(33, [READ_T], { offset: String(delayed) }),
    sample(321, [GET_T, GET_G], { ...QUEUE, index: '0', count: '1', consumerGroup: 'g' }),
    sample(321, [GET_T], { ...QUEUE, index: '0', count: '1' }),
    ...[29, 30, 31, 32].map((code) => sample(code, [READ_T], { ...QUEUE, timestamp: '0' })),
  ];
}

/** They concern a topic that does not exist, because a group cannot both pull and lease one. */
function leases(): Sample[] {
  const polls = [200_050, 200_054, 200_055].map((code) => pop({}, code));
  const { code, body } = batchAck({}, [1]);
  return [
    ...[receive(), settle([]), ...polls, ack({}, 0), changeInvisibleTime({}, 0, 1)].map((one) =>
      sample(one.code, [SUB_G, 'Sub Topic:U'], { ...one.fields, topic: 'U' }),
    ),
    sample(code, [SUB_G, SUB_T], { topic: 'Other' }, body),
    sample(RequestCode.LEDGERMQ_DROP_FILTER, ['Update Group:g', 'Update Topic:T'], {
      group: 'g',
      topic: 'T',
      expression: 'pdf',
    }),
    sample(401, ['Create,Update Group:g'], {}, requestMode('PULL').body),
    sample(402, [GET_C]),
  ];
}

function jobs(): Sample[] {
  const outputs = [output('T', 'one'), output('V', 'two')];
  const step = steps([{ queueId: 0, queueOffset: 0, lease: 1, outputs }], 'U');
  const changes = [putSchedule({ definition: definition() }), deleteSchedule({ topic: 'T', name: 'other' })];
  const move = moveSchedule({ action: 'release' });
  return [
    sample(step.code, [SUB_G, 'Sub Topic:U', PUB_T, 'Pub Topic:V'], step.fields, step.body),
    ...changes.map(({ code, fields, body }) => sample(code, [PUB_T], fields, body)),
    sample(RequestCode.LEDGERMQ_GET_SCHEDULES, ['Pub,Sub,Get Topic:T'], { topic: 'T' }),
    sample(RequestCode.LEDGERMQ_LIST_SCHEDULES, [GET_C]),
    sample(move.code, 'super', move.fields, move.body),
    sample(
      RequestCode.LEDGERMQ_HAND_OVER_SCHEDULE,
      'node',
      { ...move.fields, brokerName: 'broker-a' },
      move.body,
    ),
  ];
}

function offsets(): Sample[] {
  const clone = ['Get Group:g', 'Update Group:copy', 'Update Topic:T'];
  return [
    sample(14, ['Sub,Get Group:g', READ_T], { consumerGroup: 'g', topic: 'T', queueId: '1' }),
    sample(15, ['Sub,Update Group:g', 'Sub,Update Topic:T'], {
      ...QUEUE,
      consumerGroup: 'g',
      commitOffset: '0',
    }),
    sample(222, ['Update Group:g', 'Update Topic:T'], {
      topic: 'T',
      group: 'g',
      timestamp: '0',
      isForce: 'true',
    }),
    sample(314, clone, { srcGroup: 'g', destGroup: 'copy', topic: 'T' }),
    sample(314, clone, { srcGroup: 'g', destGroup: 'copy' }),
    sample(308, [GET_G, GET_T], { compareGroup: 'g', topic: 'T' }),
  ];
}

function clients({ message }: Stored): Sample[] {
  const lock = (consumerGroup: string): Buffer =>
    json({ consumerGroup, clientId: 'c', mqSet: [{ topic: 'T', brokerName: 'broker-a', queueId: 0 }] });
  const msgId = createOffsetMsgId('127.0.0.1', 10_911, message);
  const subscriptionData = { topic: 'T', subString: '*', expressionType: 'TAG' };
  return [
    sample(34, [SUB_G, SUB_T, 'Sub Topic:U'], {}, heartbeatBody('c', ['T', '%RETRY%g', 'U'])),
    sample(34, [], {}, heartbeatBody('p')),
    sample(38, ['Sub,Get Group:g'], { consumerGroup: 'g' }),
    sample(35, [SUB_G], { clientID: 'c', consumerGroup: 'g' }),
    sample(35, [], { clientID: 'p', producerGroup: 'shop' }),
    sample(46, [SUB_T], {}, json({ clientId: 'c', group: 'g', subscriptionData })),
    sample(400, [SUB_G, SUB_T], {}, json({ topic: 'T', consumerGroup: 'g', clientId: 'c' })),
    sample(41, [SUB_G, SUB_T], {}, lock('g')),
    sample(41, [SUB_G, SUB_T], {}, lock('g%HANDOVER')),
    sample(32_210, [UPDATE_C], { holder: 'task' }),
    sample(32_211, ['Create,Delete Topic:T'], { holder: 'task' }, lock('-')),
    sample(42, [SUB_G, SUB_T], {}, lock('g')),
    sample(203, [GET_G], { consumerGroup: 'g' }),
    sample(307, [GET_G], { consumerGroup: 'g', clientId: 'absent', jstackEnable: 'false' }),
    sample(223, [GET_G, GET_T], { group: 'g', topic: 'T', clientAddr: 'absent' }),
    sample(309, [SUB_G, SUB_T], { consumerGroup: 'g', clientId: 'absent', msgId, topic: 'Other' }),
  ];
}

function administration(): Sample[] {
  const topicConfigList = ['A', 'B'].map((topicName) => ({
    topicName,
    readQueueNums: 1,
    writeQueueNums: 1,
    perm: 6,
  }));
  const groups = json({ groupConfigList: [{ groupName: 'a' }, { groupName: 'b' }] });
  return [
    sample(RequestCode.LEDGERMQ_AUTO_CREATE_TOPIC, ['Pub Topic:first'], { topic: 'first', queueNums: '4' }),
    sample(RequestCode.LEDGERMQ_CHECK_SEND, [PUB_T], {
      ...encodeSendHeaderV1(sendHeader({ topic: 'T' })),
      bodyBytes: '5',
    }),
    sample(17, ['Create Topic:A'], topicFields('A')),
    sample(18, ['Create Topic:A', 'Create Topic:B'], {}, json({ topicConfigList })),
    sample(RequestCode.LEDGERMQ_GUARD_KEYS, ['Create,Update Topic:A'], { topic: 'A', json: '[]' }),
    sample(RequestCode.LEDGERMQ_GET_KEY_GUARD, ['Create,Get Topic:T'], { topic: 'T' }),
    sample(32_150, ['Delete Topic:%DLQ%g'], { topic: '%DLQ%g', queueId: '0', letters: '0@0' }),
    sample(32_151, ['Delete,Get Topic:doomed'], { topic: 'doomed' }),
    sample(32_152, ['Delete Topic:doomed'], { topic: 'doomed', before: '1', term: '1' }),
    sample(215, ['Delete Topic:doomed'], { topic: 'doomed' }),
    sample(200, ['Create,Update Group:a'], {}, json({ groupName: 'a' })),
    sample(225, ['Create,Update Group:a', 'Create,Update Group:b'], {}, groups),
    sample(207, ['Delete Group:doomed'], { groupName: 'doomed' }),
    sample(351, ['Create,Get Topic:T'], { topic: 'T' }),
    ...[202, 300].map((code) => sample(code, [GET_T], { topic: 'T' })),
    sample(32_180, ['Pub,Sub Topic:T'], { topic: 'T' }),
    sample(32_181, [SUB_G], { consumerGroup: 'g' }),
    ...[352, 343].map((code) => sample(code, [GET_G], { group: 'g' })),
    ...[303, 345].map((code) => sample(code, [GET_G, GET_T], { group: 'g', topic: 'T' })),
    sample(208, [GET_G, GET_T], { consumerGroup: 'g' }),
    sample(208, [GET_G, 'Get Topic:U'], { consumerGroup: 'g', topic: ' U ' }),
    sample(208, [GET_G, 'Get Topic:U', 'Get Topic:V'], {
      consumerGroup: 'g',
      topic: 'Other',
      topicList: 'U;V',
    }),
    ...[21, 26, 28, 43, 201, 305, 328, 907].map((code) => sample(code, [GET_C])),
    sample(RequestCode.LEDGERMQ_GET_NODE_REPORT, [GET_C]),
    sample(RequestCode.LEDGERMQ_LIST_GROUPS, [GET_C], {}),
    sample(RequestCode.LEDGERMQ_GET_GROUP_QUEUES, [GET_G, GET_T], { consumerGroup: 'g' }),
    sample(RequestCode.LEDGERMQ_GET_FINISHED, [GET_G, GET_T], { consumerGroup: 'g', topic: 'T' }),
    sample(RequestCode.LEDGERMQ_BEGIN_REPLAY, ['Update Group:g', GET_T], {
      ...{ consumerGroup: 'g', topic: 'T', run: 'r', from: 'start', to: 'end' },
    }),
    sample(RequestCode.LEDGERMQ_LIST_TRANSACTIONS, [GET_C], { from: '0', count: '1' }),
    sample(RequestCode.LEDGERMQ_LIST_TIMERS, [GET_C], { count: '1' }),
    sample(RequestCode.LEDGERMQ_LIST_CHANGES, [GET_C]),
    sample(RequestCode.LEDGERMQ_GET_TRAFFIC, [GET_C]),
    sample(RequestCode.LEDGERMQ_GET_TOPIC_TRAFFIC, [GET_T], { topic: 'T' }),
    sample(RequestCode.LEDGERMQ_GET_GROUP_TRAFFIC, [GET_G, GET_T], { consumerGroup: 'g' }),
    sample(RequestCode.LEDGERMQ_GET_GROUP_TRAFFIC, [GET_G, GET_T], { consumerGroup: 'g', topic: 'T' }),
    sample(RequestCode.LEDGERMQ_GET_LOG_ENTRY, [GET_C], { index: '1' }),
    sample(RequestCode.LEDGERMQ_FIND_CLIENTS, [GET_C], { text: 'a' }),
    sample(RequestCode.LEDGERMQ_FIND_MESSAGES, [READ_T], { topic: 'T', key: 'k', count: '1' }),
    sample(RequestCode.LEDGERMQ_GET_JOURNEY, [READ_T], { topic: 'T', msgId: 'A' }),
    sample(RequestCode.LEDGERMQ_GET_JOURNEY, [READ_T, 'Sub,Get Group:g'], {
      topic: 'T',
      msgId: 'A',
      consumerGroup: 'g',
    }),
    sample(204, [GET_C], { producerGroup: 'shop' }),
    sample(315, [GET_C], { statsName: 'BROKER_PUT_NUMS', statsKey: 'DefaultCluster' }),
    sample(317, [GET_C], { isOrder: 'false' }),
    sample(25, [UPDATE_C], {}, Buffer.from('timerMaxDelaySec=86400\n')),
    ...[306, 316, 329].map((code) => sample(code, [UPDATE_C])),
  ];
}

function users(): Sample[] {
  const user = { username: 'carol' };
  const subject = { subject: 'User:carol' };
  const acl = json({
    ...subject,
    policies: [{ entries: [{ resource: '*', actions: ['Get'], decision: 'Allow' }] }],
  });
  return [
    ...[3001, 3002].map((code) => sample(code, 'super', user, json({ ...user, password: 'carol-secret' }))),
    ...[3006, 3007].map((code) => sample(code, 'super', subject, acl)),
    ...[3004, 3005, 3009, 3010].map((code) => sample(code, [GET_C], { ...user, ...subject })),
    sample(3008, 'super', subject),
    sample(3003, 'super', user),
  ];
}

function retirement(): Sample[] {
  return [
    sample(RequestCode.LEDGERMQ_GET_RETIREMENT, [GET_C]),
    sample(RequestCode.LEDGERMQ_FIND_MOVED, [GET_C], { json: '["key"]' }),
    sample(RequestCode.LEDGERMQ_CLOSE_BROKER, 'super', { closed: 'false' }),
    sample(RequestCode.LEDGERMQ_TAKE_TIMERS, 'super'),
    sample(RequestCode.LEDGERMQ_ACCEPT_MOVED, 'super', { json: '{"keys":[],"delays":[]}' }),
    sample(RequestCode.LEDGERMQ_RELEASE_MOVED, 'super', { json: '{"timers":[],"letters":null}' }),
  ];
}

export function samples(stored: Stored): readonly Sample[] {
  return [
    ...reads(stored),
    ...sends(stored),
    ...offsets(),
    ...leases(),
    ...jobs(),
    ...clients(stored),
    ...administration(),
    ...users(),
    ...retirement(),
    sample(RequestCode.LEDGERMQ_PROVE_SECRET, 'nothing', { cluster: 'c', from: 'a', to: 'b', nonce: 'n' }),
    sample(RequestCode.LEDGERMQ_WATCH_MASTER, 'nothing'),
    sample(RequestCode.LEDGERMQ_GET_CLUSTER, 'nothing'),
    sample(RequestCode.LEDGERMQ_COMPARE_KEYS, 'node', { json: '{"topic":"T","epoch":0,"group":null}' }),
    sample(RequestCode.LEDGERMQ_CLIENTS_CLOSED, 'node'),
    sample(RequestCode.LEDGERMQ_INHERIT_GROUPS, 'node', { groupSeq: '0' }),
    ...[RequestCode.LEDGERMQ_FIND_PRODUCERS, RequestCode.LEDGERMQ_FIND_MEMBERS, 39, 326].map((code) =>
      sample(code, 'replica'),
    ),
  ];
}
