import { Buffer } from 'node:buffer';
import {
  createOffsetMsgId,
  encodeBatch,
  encodeEndTransactionHeader,
  encodeSendHeaderV2,
  MOVED_MESSAGES,
  RELEASED_MESSAGES,
  RequestCode,
  STORE_COPIES,
  SystemTopic,
  TAKEN_TIMERS,
  type RemotingCommand,
  type SendHeader,
} from '@ledgermq/protocol';
import type { GroupPort } from '../../src/replica/group-port.ts';
import { sendHeader } from '../server-fixture.ts';
import { definition, deleteSchedule, moveSchedule, output, putSchedule, steps } from './job-samples.ts';
import { ack, batchAck, changeInvisibleTime, pop, receive, requestMode, settle } from './lease-samples.ts';
import type { ServedCluster, TestClient } from './served-cluster.ts';
import { TransactionClient, type HalfMessage } from './transaction-client.ts';
import { json } from '../access/request-samples.ts';

export interface Request {
  readonly code: number;
  readonly fields?: Readonly<Record<string, string>>;
  readonly body?: Buffer;
}

/** One kind of request that changes the state of a broker group. */
export interface ChangingRequest {
  readonly name: string;
  /** Brings the group into a state in which the request has an effect, and returns the request. */
  readonly prepare: (served: ServedCluster) => Promise<Request> | Request;
  /** How often the request has taken effect. */
  readonly effects: (group: GroupPort) => number;
  /** Whether a node or gateway that has lost the response reports an unknown outcome, and does not have it executed again. */
  readonly once?: true;
}

export function post(
  served: ServedCluster,
  client: TestClient,
  { code, fields = {}, body }: Request,
  flag = 0,
): number {
  return served.request(client, code, fields, body, flag);
}

export function askAt(
  served: ServedCluster,
  node: string,
  request: Request,
  flag = 0,
): Promise<RemotingCommand> {
  const client = served.connect(node);
  return served.answer(client, post(served, client, request, flag));
}

export async function ask(served: ServedCluster, request: Request): Promise<RemotingCommand> {
  return askAt(served, (await served.cluster.leader()).id, request);
}

export async function done(served: ServedCluster, request: Request): Promise<RemotingCommand> {
  const answer = await ask(served, request);
  if (answer.code !== 0)
    throw new Error(`${request.code} was answered with ${answer.code}: ${answer.remark}`);
  return answer;
}

const KEY = `UNIQ_KEY\u0001${'A'.repeat(32)}\u0002`;

export function send(change: Partial<SendHeader> = {}, more = ''): Request {
  const fields = encodeSendHeaderV2(sendHeader({ properties: KEY + more, ...change }));
  return { code: RequestCode.SEND_MESSAGE_V2, fields, body: Buffer.from('hello') };
}

export function putTopic(topic: string, attributes = '', count = 4): Request {
  const queues = {
    readQueueNums: String(count),
    writeQueueNums: String(count),
    perm: '6',
    topicFilterType: 'SINGLE_TAG',
  };
  const fields = { topic, defaultTopic: 'TBW102', ...queues, order: 'false', attributes };
  return { code: RequestCode.UPDATE_AND_CREATE_TOPIC, fields };
}

function putGroup(groupName: string): Request {
  return { code: RequestCode.UPDATE_AND_CREATE_SUBSCRIPTIONGROUP, body: json({ groupName }) };
}

export function setting(text: string): Request {
  return { code: RequestCode.UPDATE_BROKER_CONFIG, body: Buffer.from(`${text}\n`) };
}

export async function recall(served: ServedCluster, delayMs = 60_000): Promise<Request> {
  const { extFields } = await done(served, send({}, `TIMER_DELAY_MS\u0001${delayMs}\u0002`));
  return {
    code: RequestCode.RECALL_MESSAGE,
    fields: { topic: 'T', recallHandle: extFields['recallHandle'] ?? '' },
  };
}

export async function sendBack(served: ServedCluster, delayLevel: number, properties = ''): Promise<Request> {
  const { extFields } = await done(served, send({}, properties));
  await done(served, putGroup('g'));
  const offset = String(Number.parseInt((extFields['msgId'] ?? '').slice(-16), 16));
  return {
    code: RequestCode.CONSUMER_SEND_MSG_BACK,
    fields: { group: 'g', offset, delayLevel: String(delayLevel) },
  };
}

async function endTimer(served: ServedCluster, action: string): Promise<Request> {
  const { extFields } = await done(served, send({}, 'TIMER_DELAY_MS\u00013600000\u0002'));
  const offset = String(Number.parseInt((extFields['msgId'] ?? '').slice(-16), 16));
  return { code: RequestCode.LEDGERMQ_END_TIMER, fields: { offset, action } };
}

export function close(closed: boolean): Request {
  return { code: RequestCode.LEDGERMQ_CLOSE_BROKER, fields: { closed: String(closed) } };
}

export const TAKE: Request = { code: RequestCode.LEDGERMQ_TAKE_TIMERS };

/** @param taken the response to `TAKE` */
export function accept({ extFields, body }: RemotingCommand): Request {
  const { now, timers } = TAKEN_TIMERS.decode(extFields);
  const keys = timers.map(({ address }) => String(address));
  const fields = MOVED_MESSAGES.encode({ keys, delays: timers.map(({ due }) => due - now) });
  return { code: RequestCode.LEDGERMQ_ACCEPT_MOVED, fields, body };
}

export function release({ extFields }: RemotingCommand): Request {
  const fields = RELEASED_MESSAGES.encode({ timers: TAKEN_TIMERS.decode(extFields).timers, letters: null });
  return { code: RequestCode.LEDGERMQ_RELEASE_MOVED, fields };
}

async function closedWithTimer(served: ServedCluster): Promise<Request> {
  await recall(served);
  await done(served, close(true));
  return TAKE;
}

function decide(half: HalfMessage, decision: 'commit' | 'rollback'): Request {
  const header = { ...half, producerGroup: 'shop', decision, fromTransactionCheck: false };
  return { code: RequestCode.END_TRANSACTION, fields: encodeEndTransactionHeader(header) };
}

async function commitOffset(served: ServedCluster): Promise<Request> {
  await done(served, send());
  await done(served, putGroup('g'));
  const fields = { consumerGroup: 'g', topic: 'T', queueId: '0', commitOffset: '1' };
  return { code: RequestCode.UPDATE_CONSUMER_OFFSET, fields };
}

/** The fields of the response to a POP that has taken the only message. */
async function popped(served: ServedCluster): Promise<RemotingCommand['extFields']> {
  await done(served, send());
  return (await done(served, pop())).extFields;
}

function acknowledged({ offsets }: GroupPort): number {
  return offsets.get('g', 'T', 0) ?? 0;
}

function lock(code: number): Request {
  const mqSet = [{ topic: 'T', brokerName: 'broker-a', queueId: 0 }];
  return { code, body: json({ consumerGroup: 'g', clientId: 'c', mqSet }) };
}

function stored(topic: string, queueId = 0): (group: GroupPort) => number {
  return ({ queues }) => queues.bounds(topic, queueId)?.maxOffset ?? 0;
}

/** For the settings `CHECKS`. */
async function parked(served: ServedCluster): Promise<number> {
  const producer = new TransactionClient(served);
  await producer.heartbeat();
  await producer.send('m');
  const { transactions } = served.cluster.member('n1').live;
  await served.cluster.until('it is parked', () => transactions.parkedCount === 1);
  served.end(producer.client);
  return [...transactions.parked()][0]?.address ?? 0;
}

/** Settings with which a half message is parked soon if its producer is connected and silent. */
export const CHECKS = {
  transactionTimeOut: 0,
  transactionCheckInterval: 200,
  transactionCheckMax: 1,
  // For changes of users.
  adminFrom: ['192.168.1.20'],
} as const;

export const CHANGING_REQUESTS: readonly ChangingRequest[] = [
  { name: 'a send', prepare: () => send(), effects: stored('T') },
  {
    name: 'a batch',
    prepare: () => ({
      ...send({ batch: true }),
      code: RequestCode.SEND_BATCH_MESSAGE,
      body: encodeBatch([{ flag: 0, body: Buffer.from('hello'), properties: KEY }]),
    }),
    effects: stored('T'),
  },
  {
    name: 'a delayed send',
    prepare: () => send({}, 'DELAY\u00015\u0002'),
    effects: ({ timers }) => timers.size,
  },
  {
    name: 'a half message',
    prepare: () => send({ sysFlag: 4 }),
    effects: ({ transactions }) => transactions.openCount,
  },
  {
    name: 'a send to a topic without deduplication',
    prepare: async (served) => {
      await done(served, putTopic('T', '+deduplication=false'));
      return send();
    },
    effects: stored('T'),
    once: true,
  },
  {
    name: 'a send with a deduplication key',
    prepare: async (served) => {
      await done(served, putTopic('T', '+deduplication.window=1h'));
      return send({}, 'DEDUP_KEY\u0001order 1\u0002');
    },
    effects: stored('T'),
  },
  {
    name: 'a send with DEDUP=false',
    prepare: () => send({}, 'DEDUP\u0001false\u0002'),
    effects: stored('T'),
    once: true,
  },
  {
    name: 'a send to a retry topic',
    prepare: async (served) => {
      await done(served, putGroup('g'));
      return send({ topic: '%RETRY%g' });
    },
    effects: stored('%RETRY%g'),
    once: true,
  },
  { name: 'a send-back', prepare: (served) => sendBack(served, 5), effects: ({ timers }) => timers.size },
  {
    name: 'a send-back of a dead letter',
    prepare: (served) => sendBack(served, -1),
    effects: stored('%DLQ%g'),
  },
  {
    name: 'a send-back of a message with DEDUP=false',
    prepare: (served) => sendBack(served, 5, 'DEDUP\u0001false\u0002'),
    effects: ({ timers }) => timers.size,
    once: true,
  },
  { name: 'a recall', prepare: (served) => recall(served), effects: ({ timers }) => 1 - timers.size },
  {
    name: 'a commit',
    prepare: async (served) => decide(await new TransactionClient(served).send('m'), 'commit'),
    effects: stored('T'),
  },
  {
    name: 'a rollback',
    prepare: async (served) => decide(await new TransactionClient(served).send('m'), 'rollback'),
    effects: ({ transactions }) => 1 - transactions.openCount,
  },
  {
    name: 'a resumption of checks',
    prepare: async (served) => ({
      code: RequestCode.RESUME_CHECK_HALF_MESSAGE,
      fields: { msgId: createOffsetMsgId('127.0.0.1', 10_911, await parked(served)) },
    }),
    effects: (group) => stored(SystemTopic.HALF)(group) - 1,
  },
  {
    name: 'an offset commit',
    prepare: commitOffset,
    effects: ({ offsets }) => offsets.get('g', 'T', 0) ?? 0,
    once: true,
  },
  {
    name: 'a reset',
    prepare: async (served) => {
      await done(served, await commitOffset(served));
      const fields = { topic: 'T', group: 'g', timestamp: '-1', isForce: 'true', queueId: '0', offset: '0' };
      return { code: RequestCode.INVOKE_BROKER_TO_RESET_OFFSET, fields };
    },
    effects: ({ offsets }) => 1 - (offsets.get('g', 'T', 0) ?? 1),
    once: true,
  },
  {
    name: 'a clone of offsets',
    prepare: async (served) => {
      await done(served, await commitOffset(served));
      await done(served, putGroup('h'));
      return { code: RequestCode.CLONE_GROUP_OFFSET, fields: { srcGroup: 'g', destGroup: 'h', topic: 'T' } };
    },
    effects: ({ offsets }) => offsets.get('h', 'T', 0) ?? 0,
    once: true,
  },
  {
    name: 'an acknowledgement',
    prepare: async (served) => ack(await popped(served), 0),
    effects: acknowledged,
  },
  {
    name: 'a batch of acknowledgements',
    prepare: async (served) => batchAck(await popped(served), [1]),
    effects: acknowledged,
  },
  {
    name: 'a change of an invisible time',
    prepare: async (served) => changeInvisibleTime(await popped(served), 0, 600_000),
    effects: ({ tables }) =>
      tables.leases
        .of('g', 'T', 0)
        ?.list(0, 1)
        .filter(({ held }) => !held).length ?? 0,
  },
  {
    name: 'a dead letter from a lease',
    prepare: async (served) => {
      const lease = Number((await popped(served))['reviveQid']);
      return settle([{ action: 'dead-letter', queueId: 0, queueOffset: 0, lease }]);
    },
    effects: stored('%DLQ%g'),
  },
  {
    name: 'a step',
    prepare: async (served) => {
      await done(served, putTopic('U'));
      const lease = Number((await popped(served))['reviveQid']);
      return steps([{ queueId: 0, queueOffset: 0, lease, outputs: [output('U', 'hello')] }]);
    },
    effects: (group) => acknowledged(group) * stored('U')(group),
  },
  {
    name: 'a new schedule',
    prepare: () => putSchedule({ definition: definition() }),
    effects: ({ tables }) => tables.schedules.size,
  },
  {
    name: 'a deletion of a schedule',
    prepare: async (served) => {
      await done(served, putSchedule({ definition: definition() }));
      return deleteSchedule();
    },
    effects: ({ tables }) => 1 - tables.schedules.size,
  },
  {
    name: 'a move of a schedule',
    prepare: async (served) => {
      await done(served, putSchedule({ definition: definition() }));
      return moveSchedule({ action: 'hold', to: 'broker-b' });
    },
    effects: ({ tables }) => tables.schedules.all().filter(({ movingTo }) => movingTo !== '').length,
  },
  {
    name: 'a request mode',
    prepare: () => requestMode('POP'),
    effects: ({ groups }) => Object.keys(groups.get('g')?.attributes ?? {}).length,
  },
  {
    name: 'a lock',
    prepare: () => lock(RequestCode.LOCK_BATCH_MQ),
    effects: ({ queueLocks }) => queueLocks.count,
  },
  {
    name: 'the lock of a task on topics',
    prepare: () => ({ ...lock(RequestCode.LEDGERMQ_LOCK_TOPICS), fields: { holder: 'task' } }),
    effects: ({ queueLocks }) => queueLocks.count,
  },
  {
    name: 'an unlock',
    prepare: async (served) => {
      await done(served, lock(RequestCode.LOCK_BATCH_MQ));
      return lock(RequestCode.UNLOCK_BATCH_MQ);
    },
    effects: ({ queueLocks }) => 1 - queueLocks.count,
  },
  { name: 'a new topic', prepare: () => putTopic('U'), effects: ({ topics }) => (topics.get('U') ? 1 : 0) },
  {
    name: 'a topic for a first send',
    prepare: () => ({ code: RequestCode.LEDGERMQ_AUTO_CREATE_TOPIC, fields: { topic: 'U', queueNums: '4' } }),
    effects: ({ topics }) => (topics.get('U') ? 1 : 0),
  },
  {
    name: 'a deletion of a topic',
    prepare: () => ({ code: RequestCode.DELETE_TOPIC_IN_BROKER, fields: { topic: 'T' } }),
    effects: ({ topics }) => (topics.get('T') ? 0 : 1),
    once: true,
  },
  {
    name: 'a purge',
    prepare: async (served) => {
      await done(served, send());
      const { extFields } = await done(served, {
        code: RequestCode.LEDGERMQ_GET_PURGE,
        fields: { topic: 'T' },
      });
      return { code: RequestCode.LEDGERMQ_PURGE_TOPIC, fields: { ...extFields, topic: 'T' } };
    },
    effects: ({ tables }) => (tables.topics.purgedBefore('T') > 0 ? 1 : 0),
  },
  ...(['a resend of a dead letter', 'a replay'] as const).map((name): ChangingRequest => ({
    name,
    async prepare(served) {
      await done(served, await sendBack(served, -1));
      const [letter] = (await served.cluster.leader()).live.queues.entries('%DLQ%g', 0, 0, 1);
      const physicalOffset = letter?.address ?? 0;
      const view = { code: RequestCode.VIEW_MESSAGE_BY_ID, fields: { offset: String(physicalOffset) } };
      const letters = { queueId: 0, places: [{ queueOffset: 0, physicalOffset }], again: true };
      const fields = {
        topic: '%RETRY%g',
        letterTopic: '%DLQ%g',
        ...STORE_COPIES.encode({ attempt: 'one', ...(name !== 'a replay' && { letters }) }),
      };
      return { code: RequestCode.LEDGERMQ_STORE_COPIES, fields, body: (await done(served, view)).body };
    },
    effects: ({ queues }) => queues.bounds('%RETRY%g', 0)?.maxOffset ?? 0,
  })),
  {
    name: 'a deletion of a dead letter',
    prepare: async (served) => {
      await done(served, await sendBack(served, -1));
      const [letter] = (await served.cluster.leader()).live.queues.entries('%DLQ%g', 0, 0, 1);
      const fields = { topic: '%DLQ%g', queueId: '0', letters: `0@${letter?.address}` };
      return { code: RequestCode.LEDGERMQ_DELETE_LETTERS, fields };
    },
    effects: ({ queues }) => queues.bounds('%DLQ%g', 0)?.minOffset ?? 0,
  },
  {
    name: 'a guard of keys',
    async prepare(served) {
      await served.cluster.createTopic('keyed');
      return { code: RequestCode.LEDGERMQ_GUARD_KEYS, fields: { topic: 'keyed', json: '[]' } };
    },
    effects: ({ tables }) => [...tables.keyEpochs.all()].length,
  },
  {
    name: 'an early delivery',
    prepare: (served) => endTimer(served, 'deliver'),
    effects: ({ queues }) => queues.bounds('T', 0)?.maxOffset ?? 0,
    once: true,
  },
  {
    name: 'a cancellation of a timer',
    prepare: (served) => endTimer(served, 'cancel'),
    effects: ({ timers }) => 1 - timers.size,
    once: true,
  },
  { name: 'a new group', prepare: () => putGroup('g'), effects: ({ groups }) => (groups.get('g') ? 1 : 0) },
  {
    name: 'a drop of a filter',
    async prepare(served) {
      await done(served, receive({ expression: 'pdf' }));
      await served.cluster.pass(70_000);
      return {
        code: RequestCode.LEDGERMQ_DROP_FILTER,
        fields: { group: 'g', topic: 'T', expression: 'pdf' },
      };
    },
    effects: ({ tables }) => (tables.subscriptions.get('g', 'T') ? 0 : 1),
  },
  {
    name: 'a deletion of a group',
    prepare: async (served) => {
      await done(served, putGroup('g'));
      return { code: RequestCode.DELETE_SUBSCRIPTIONGROUP, fields: { groupName: 'g', cleanOffset: 'true' } };
    },
    effects: ({ groups }) => (groups.get('g') ? 0 : 1),
    once: true,
  },
  {
    name: 'a deletion of a user',
    prepare: () => ({ code: RequestCode.AUTH_DELETE_USER, fields: { username: 'alice' } }),
    effects: ({ tables }) => tables.users.records.size,
    once: true,
  },
  {
    name: 'a closing',
    prepare: () => close(true),
    effects: ({ tables }) => Number(tables.retirement.closed),
  },
  {
    name: 'a taking of timers',
    prepare: closedWithTimer,
    effects: (group) => stored(SystemTopic.TIMER)(group) - 1,
  },
  {
    name: 'a batch of moved timers',
    prepare: async (served) => {
      const taken = await done(served, await closedWithTimer(served));
      await done(served, close(false));
      return accept(taken);
    },
    effects: ({ timers }) => timers.size - 1,
  },
  {
    name: 'a release of timers',
    prepare: async (served) => release(await done(served, await closedWithTimer(served))),
    effects: ({ timers }) => 1 - timers.size,
  },
  {
    name: 'a change of settings',
    prepare: () => setting('timerMaxDelaySec=600'),
    effects: ({ settings }) => (settings.changed['timerMaxDelaySec'] === '600' ? 1 : 0),
  },
];
