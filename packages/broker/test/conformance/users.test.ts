import { silentLogger, SystemRandom } from '@ledgermq/platform';
import { RequestCode, ResponseCode } from '@ledgermq/protocol';
import test from 'ava';
import { userConfigOf } from '../../src/config/user-config.ts';
import { NodeUsers, type Hearing } from '../../src/service/users/node-users.ts';
import { brokerConfig } from '../broker-config.ts';
import { ask, done, type Request } from './changing-requests.ts';
import { ServedCluster } from './served-cluster.ts';

// With access control off, as while a cluster is prepared for it.
const SETTINGS = {
  clusterSecret: 'the-secret-of-the-cluster',
  clusterSecretRequired: false,
  adminFrom: ['192.168.1.20'],
  initAuthenticationUser: { username: 'admin', password: 'initial' },
};
const ORDERS = {
  resource: 'Topic:orders*',
  actions: ['Pub', 'Sub'],
  sourceIps: ['10.0.0.0/8'],
  decision: 'Allow',
};
const SHIPPING = { resource: 'Group:shipping', actions: ['Sub'], sourceIps: [], decision: 'Allow' };
const subject = 'User:alice';

function request(
  name: keyof typeof RequestCode,
  fields: Record<string, string> = {},
  body: object = {},
): Request {
  return { code: RequestCode[name], fields, body: Buffer.from(JSON.stringify(body)) };
}

const create = (body: object): Request => request('AUTH_CREATE_USER', { username: 'alice' }, body);
const update = (body: object): Request => request('AUTH_UPDATE_USER', { username: 'alice' }, body);
const grant = (...entries: object[]): Request =>
  request('AUTH_CREATE_ACL', { subject }, { policies: [{ entries }] });

/** Null if the response has no body. */
async function read(served: ServedCluster, ...what: Parameters<typeof request>): Promise<unknown> {
  const { body } = await done(served, request(...what));
  return body.length === 0 ? null : JSON.parse(body.toString());
}

/** As `mqadmin -c` does. */
async function atAll(served: ServedCluster, { code, fields = {}, body }: Request): Promise<void> {
  for (const node of ['n1', 'n2', 'n3']) {
    const client = served.connect(node);
    const answer = await served.answer(client, served.request(client, code, fields, body));
    if (answer.code !== 0) throw new Error(`${node} answered ${answer.code}: ${answer.remark}`);
  }
}

test('every change may be sent to all members, and outlives its master', async (t) => {
  const served = await ServedCluster.start(SETTINGS);
  t.deepEqual(await read(served, 'AUTH_LIST_ACL'), []);
  await atAll(
    served,
    create({ username: 'other', password: 'one', quota: { connections: 5, bytesInPerSecond: 9 } }),
  );
  await atAll(served, update({ password: 'two', keepPreviousPassword: true }));
  await atAll(served, update({ password: '', userStatus: 'DISABLE', quota: { bytesInPerSecond: 0 } }));
  await atAll(served, grant({ ...ORDERS, decision: 'Deny' }, SHIPPING));
  await atAll(served, grant(ORDERS));
  await atAll(served, request('AUTH_DELETE_ACL', { subject, resource: 'group:shipping' }));
  await atAll(served, request('AUTH_DELETE_USER', { username: 'admin' }));
  await served.loseMaster();

  const alice = {
    username: 'alice',
    userType: 'Normal',
    userStatus: 'disable',
    quota: { connections: 5 },
    secrets: 2,
  };
  const acl = { subject, policies: [{ policyType: 'Custom', entries: [ORDERS] }] };
  t.deepEqual(await read(served, 'AUTH_LIST_USER'), [alice]);
  t.deepEqual(await read(served, 'AUTH_GET_USER', { username: 'alice' }), alice);
  t.deepEqual(await read(served, 'AUTH_GET_ACL', { subject }), acl);
  t.deepEqual(await read(served, 'AUTH_LIST_ACL', { subjectFilter: 'lic', resourceFilter: 'ord' }), [acl]);
  t.deepEqual(await read(served, 'AUTH_LIST_ACL', { resourceFilter: 'Group' }), []);
  t.deepEqual(await read(served, 'AUTH_LIST_USER', { filter: 'bob' }), []);
  t.is(await read(served, 'AUTH_GET_USER', { username: 'admin' }), null);
  await done(served, request('AUTH_DELETE_ACL', { subject }));
  t.is(await read(served, 'AUTH_GET_ACL', { subject }), null);
});

test('a refused change changes nothing, and of two creations at once one is refused', async (t) => {
  const served = await ServedCluster.start(SETTINGS);
  const codes = await Promise.all(
    ['one', 'two'].map(async (password) => (await ask(served, create({ password }))).code),
  );
  t.deepEqual(codes, [0, ResponseCode.NO_PERMISSION]);
  await done(served, grant(ORDERS));
  const { records } = served.cluster.member('n1').live.tables.users;
  const before = [...records.all()];
  const invalid = [
    request('AUTH_CREATE_USER', { username: ' ' }, { password: 'one' }),
    request('AUTH_CREATE_USER', { username: 'bob' }),
    update({ password: 'two', userType: 'Root' }),
    update({ quota: { connection: 5 } }),
    update({ keepPreviousPassword: true }),
    grant(),
    grant(SHIPPING, { ...ORDERS, actions: ['Pub', 'Any'] }),
    // RocketMQ would delete all policies.
    request('AUTH_DELETE_ACL', { subject, resource: 'orders' }),
  ];
  for (const one of invalid)
    t.is((await ask(served, one)).code, ResponseCode.INVALID_PARAMETER, one.body?.toString());
  for (const one of [
    request('AUTH_UPDATE_USER', { username: 'bob' }),
    request('AUTH_GET_ACL', { subject: 'User:bob' }),
  ])
    t.like(await ask(served, one), {
      code: ResponseCode.NO_PERMISSION,
      remark: 'the user bob does not exist',
    });
  for (const { code, fields = {}, body } of [update({ userType: 'Super' }), request('AUTH_LIST_USER')]) {
    const stranger = served.connect('n2', '192.168.1.21');
    t.regex(
      (await served.answer(stranger, served.request(stranger, code, fields, body))).remark ?? '',
      /adminFrom/,
    );
  }
  t.deepEqual([...records.all()], before);
});

test('a new group creates its initial user only after a name server has answered, and lets nobody in before', (t) => {
  const stateAfter = (hearing: Hearing, isMaster: boolean): [ready: boolean, seeded: boolean] => {
    const ports = { clock: { now: () => 1 }, random: new SystemRandom(), logger: silentLogger };
    const users = new NodeUsers({ ...userConfigOf(brokerConfig(SETTINGS)), ...ports });
    users.connect({ hearing, spread: (done) => done() });
    users.tableIsCurrent(isMaster);
    return [users.directory.ready, users.directory.find('admin') !== undefined];
  };
  t.deepEqual(stateAfter('waiting', true), [false, false]);
  t.deepEqual(stateAfter('nothing', true), [false, false]);
  t.deepEqual(stateAfter('no-users', false), [false, false]);
  t.deepEqual(stateAfter('no-users', true), [true, true]);
  t.deepEqual(stateAfter('users', false), [true, false]);
});
