import test from 'ava';
import { isAdministrative } from '@ledgermq/access';
import { BROKER_REQUESTS, RequestCode, type Credentials, type RemotingCommand } from '@ledgermq/protocol';
import { json, samples, topicFields } from '../access/request-samples.ts';
import { CHANGING_REQUESTS, CHECKS, done, type Request } from './changing-requests.ts';
import { ServedCluster } from './served-cluster.ts';

const ROOT = { accessKey: 'root', secretKey: 'the-secret-of-root' };
const SECURED = {
  clusterSecret: 'the-secret-of-the-cluster',
  authenticationEnabled: true,
  authorizationEnabled: true,
  initAuthenticationUser: { username: ROOT.accessKey, password: ROOT.secretKey },
};

/** What applications do. Every other request that changes state must be in the audit log. */
const TRAFFIC: ReadonlySet<number> = new Set([
  ...[RequestCode.SEND_MESSAGE, RequestCode.SEND_MESSAGE_V2, RequestCode.SEND_BATCH_MESSAGE],
  ...[RequestCode.CONSUMER_SEND_MSG_BACK, RequestCode.RECALL_MESSAGE, RequestCode.END_TRANSACTION],
  ...[RequestCode.UPDATE_CONSUMER_OFFSET, RequestCode.LOCK_BATCH_MQ, RequestCode.UNLOCK_BATCH_MQ],
  ...[RequestCode.ACK_MESSAGE, RequestCode.BATCH_ACK_MESSAGE, RequestCode.CHANGE_MESSAGE_INVISIBLETIME],
  ...[RequestCode.LEDGERMQ_SETTLE_LEASES, RequestCode.LEDGERMQ_ACKNOWLEDGE_AND_SEND],
  RequestCode.LEDGERMQ_AUTO_CREATE_TOPIC,
  // A resend has one entry for all its batches, at the end of its lock.
  RequestCode.LEDGERMQ_STORE_COPIES,
  // Only brokers send this, after the recorded change of a topic.
  RequestCode.LEDGERMQ_HAND_OVER_SCHEDULE,
]);

/** Applications send them too, but they are recorded if they change something. */
const DECLARATIONS: ReadonlySet<number> = new Set([
  RequestCode.LEDGERMQ_PUT_SCHEDULE,
  RequestCode.LEDGERMQ_DELETE_SCHEDULE,
]);

/** Only their refusal is recorded: a task renews them every few seconds, and its changes have entries of their own. */
const TASK_LOCKS: ReadonlySet<number> = new Set([
  RequestCode.LEDGERMQ_LOCK_BROKER,
  RequestCode.LEDGERMQ_LOCK_TOPICS,
]);

/** They change nothing, but a slave must not answer them. */
const READS: ReadonlySet<number> = new Set([
  RequestCode.LEDGERMQ_GET_RETIREMENT,
  RequestCode.LEDGERMQ_FIND_MOVED,
  RequestCode.LEDGERMQ_GET_JOURNEY,
  RequestCode.LEDGERMQ_FIND_MESSAGES,
  RequestCode.LEDGERMQ_LIST_TIMERS,
  RequestCode.LEDGERMQ_GET_PURGE,
  RequestCode.LEDGERMQ_COMPARE_KEYS,
]);

const RECORDED: Readonly<Record<string, object>> = {
  'a resumption of checks': { before: { state: 'parked' }, after: { state: 'open' } },
  'an early delivery': { before: { state: 'waiting' }, after: { state: 'delivered' } },
  'a cancellation of a timer': { before: { state: 'waiting' }, after: { state: 'cancelled' } },
  'a reset': {
    resource: 'Group:g',
    before: { offsets: { T: { 0: 1 } } },
    after: { offsets: { T: { 0: 0 } } },
  },
  'a clone of offsets': { resource: 'Group:h', after: { offsets: { T: { 0: 1 } } } },
  'a new topic': { resource: 'Topic:U', before: null, after: { writeQueueNums: 4, perm: 6 } },
  'a deletion of a topic': { resource: 'Topic:T', before: { topicName: 'T' }, after: null },
  'a purge': { resource: 'Topic:T', before: { messages: 1, purgedBefore: 0 }, after: { messages: 0 } },
  'a deletion of a dead letter': {
    resource: 'Topic:%DLQ%g',
    before: { minOffset: 0 },
    after: { minOffset: 1 },
  },
  'a guard of keys': { resource: 'Topic:keyed' },
  'a new group': { resource: 'Group:g', before: null, after: { consumeEnable: true } },
  'a request mode': { resource: 'Group:g', after: { attributes: { 'request.mode.T': 'POP' } } },
  'a drop of a filter': { resource: 'Group:g', before: { filters: { T: ['pdf'] } } },
  'a deletion of a group': { resource: 'Group:g', before: { groupName: 'g' }, after: null },
  'a deletion of a user': { resource: 'User:alice', after: null },
  'a closing': { before: { closed: false }, after: { closed: true } },
  'a taking of timers': { resource: 'Cluster:DefaultCluster' },
  'a batch of moved timers': { before: { timers: 1 }, after: { timers: 2 } },
  'a release of timers': { before: { timers: 1 }, after: { timers: 0 } },
  'a new schedule': { resource: 'Schedule:T/s', before: null, after: { paused: false } },
  'a deletion of a schedule': { resource: 'Schedule:T/s', after: null },
  'a move of a schedule': { before: { movingTo: null }, after: { movingTo: 'broker-b' } },
  'a change of settings': {
    resource: 'Cluster:DefaultCluster',
    before: { timerMaxDelaySec: '3456000' },
    after: { timerMaxDelaySec: '600' },
  },
};

/** Through a follower. Returns the entries that the request has caused on all nodes. */
async function entriesOf(
  served: ServedCluster,
  { code, fields = {}, body }: Request,
  credentials: Credentials | null = null,
): Promise<Record<string, unknown>[]> {
  served.audited.length = 0;
  const client = served.connect('n2');
  client.credentials = credentials;
  await served.answer(client, served.request(client, code, fields, body));
  await served.cluster.pass(20);
  return served.audited.splice(0);
}

function requestOf({ code, extFields, body }: RemotingCommand): Request {
  return { code, fields: extFields, body };
}

test('every request that changes state is either traffic or administrative', (t) => {
  for (const { code, name, place, needs } of BROKER_REQUESTS.values()) {
    if (place === 'proposals' || (place === 'exclusive' && !READS.has(code)))
      t.not(isAdministrative(needs) || DECLARATIONS.has(code), TRAFFIC.has(code), name);
  }
});

for (const { name, prepare } of CHANGING_REQUESTS) {
  test(`${name} is recorded once by the master, unless it is traffic`, async (t) => {
    const served = await ServedCluster.start(CHECKS);
    const request = await prepare(served);
    const entries = await entriesOf(served, request);
    t.is(entries.length, TRAFFIC.has(request.code) || TASK_LOCKS.has(request.code) ? 0 : 1);
    for (const entry of entries) {
      t.truthy(RECORDED[name], 'its entry is described above');
      const origin = { node: 'n1', group: 'broker-a', user: null, client: '192.168.1.20' };
      t.like(entry, {
        audit: 'change',
        ...origin,
        request: BROKER_REQUESTS.get(request.code)?.name,
        outcome: 'done',
        ...RECORDED[name],
      });
    }
  });
}

test('every administrative request is recorded with its user and a resource, and its refusal too', async (t) => {
  const served = await ServedCluster.start(SECURED);
  await served.cluster.pass(500);
  const unseen = new Set(
    [...BROKER_REQUESTS.values()].filter(({ needs }) => isAdministrative(needs)).map(({ name }) => name),
  );
  for (const { command } of samples({ message: 0, delayed: 0, half: 0, recallHandle: '' })) {
    const { name } = BROKER_REQUESTS.get(command.code) ?? {};
    if (name === undefined || !unseen.delete(name)) continue;
    const refusal = {
      audit: 'refusal',
      node: 'n2',
      request: name,
      user: null,
      reason: 'anonymous',
      outcome: 'refused',
    };
    const [refused, ...others] = await entriesOf(served, requestOf(command));
    t.like(refused, refusal);
    t.deepEqual(others, [], name);
    const entries = await entriesOf(served, requestOf(command), ROOT);
    t.is(entries.length === 0, TASK_LOCKS.has(command.code), name);
    for (const entry of entries) {
      t.like(entry, { audit: 'change', request: name, user: 'root', client: '192.168.1.20' });
      t.regex(String(entry['resource']), /^[A-Z]\w+:./, name);
    }
  }
  t.deepEqual([...unseen], []);
});

test('changes of a user show what differs, and no password', async (t) => {
  const served = await ServedCluster.start(SECURED);
  await served.cluster.pass(500);
  const change = async (code: number, body: object): Promise<unknown[]> => {
    const entries = await entriesOf(
      served,
      { code, fields: { username: 'al', subject: 'User:al' }, body: json(body) },
      ROOT,
    );
    t.notRegex(JSON.stringify(entries), /MARKED/);
    return entries.flatMap(({ before, after }) => [before, after]);
  };
  const created = { type: 'Normal', status: 'enable', passwords: ['new'], quota: {}, policies: {} };
  t.deepEqual(await change(RequestCode.AUTH_CREATE_USER, { password: 'MARKED-1' }), [null, created]);
  t.deepEqual(await change(RequestCode.AUTH_UPDATE_USER, { password: 'MARKED-2' }), [
    { passwords: ['existing'] },
    { passwords: ['new'] },
  ]);
  const entries = [{ resource: 'Topic:T', actions: ['Pub'], decision: 'Allow' }];
  t.deepEqual(await change(RequestCode.AUTH_CREATE_ACL, { policies: [{ entries }] }), [
    { policies: {} },
    { policies: { 'Custom Topic:T': 'Allow Pub on Topic:T' } },
  ]);
});

test('the decision on a parked transaction is recorded, and the question whether it is open is not', async (t) => {
  const served = await ServedCluster.start(CHECKS);
  await CHANGING_REQUESTS.find(({ name }) => name === 'a resumption of checks')?.prepare(served);
  const [parked] = served.cluster.member('n1').live.transactions.parked();
  const decide = (commitOrRollback: string): Promise<object[]> => {
    const place = {
      commitLogOffset: String(parked?.address),
      tranStateTableOffset: String(parked?.queueOffset),
    };
    return entriesOf(served, {
      code: RequestCode.END_TRANSACTION,
      fields: { ...place, producerGroup: 'shop', commitOrRollback },
    });
  };
  t.deepEqual(await decide('0'), []);
  const before = { state: 'parked', producerGroup: 'shop' };
  t.like(await decide('8'), [
    { resource: `Transaction:${parked?.address}`, outcome: 'done', before, after: { state: 'committed' } },
  ]);
});

test('a list has an entry for each name, also if a part of it fails', async (t) => {
  const served = await ServedCluster.start();
  const names = [...Array.from({ length: 300 }, (_, i) => `g${i}`), 'no "group"\n'];
  const body = json({ groupConfigList: names.map((groupName) => ({ groupName })) });
  const entries = await entriesOf(served, {
    code: RequestCode.UPDATE_AND_CREATE_SUBSCRIPTIONGROUP_LIST,
    body,
  });
  t.deepEqual(
    entries.map(({ resource, outcome, after }) => [resource, outcome === 'done', after !== null]),
    names.map((name, i) => [`Group:${name}`, false, i < 300]),
  );
});

test('a change is recorded although it is one-way, unreadable, or its client has gone', async (t) => {
  const served = await ServedCluster.start();
  const client = served.connect('n1');
  served.request(client, RequestCode.UPDATE_AND_CREATE_TOPIC, topicFields('oneway'), undefined, 2);
  served.request(client, RequestCode.UPDATE_AND_CREATE_TOPIC, topicFields('gone'));
  served.disconnect(client);
  await served.cluster.pass(200);
  t.like(served.audited, [
    { resource: 'Topic:oneway', outcome: 'done' },
    { resource: 'Topic:gone', outcome: 'done' },
  ]);
  const unreadable = { code: RequestCode.UPDATE_AND_CREATE_SUBSCRIPTIONGROUP, body: Buffer.from('{') };
  t.like(await entriesOf(served, unreadable), [{ resource: null, outcome: 'rejected' }]);
});

test('a master that is cut off does not record a change as done, and the next one does', async (t) => {
  const served = await ServedCluster.start();
  const request = { code: RequestCode.UPDATE_AND_CREATE_TOPIC, fields: topicFields('U') };
  served.cluster.cut('n1');
  served.request(served.connect('n1'), request.code, request.fields);
  await served.cluster.pass(10_000);
  await done(served, request);
  t.deepEqual(
    served.audited.filter(({ outcome }) => outcome === 'done').map(({ node }) => node),
    [(await served.cluster.leader()).id],
  );
});

test('a change that meets a transfer of leadership is recorded only by the new master', async (t) => {
  const served = await ServedCluster.start();
  t.is(served.cluster.member('n1').live.administration.transferLeadership('n2'), null);
  const client = served.connect('n1');
  const opaque = served.request(client, RequestCode.UPDATE_AND_CREATE_TOPIC, topicFields('U'));
  t.is((await served.answer(client, opaque)).code, 0);
  t.deepEqual(
    served.audited.map(({ node, outcome }) => [node, outcome]),
    [['n2', 'done']],
  );
});
