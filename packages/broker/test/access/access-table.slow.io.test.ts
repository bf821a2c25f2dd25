import { Buffer } from 'node:buffer';
import { setTimeout as delay } from 'node:timers/promises';
import test, { type ExecutionContext } from 'ava';
import { Gateway } from '@ledgermq/gateway';
import { until } from '@ledgermq/harness';
import { Namesrv, namesrvDefaults } from '@ledgermq/namesrv';
import { silentLogger } from '@ledgermq/platform';
import {
  BROKER_REQUESTS,
  createRequest,
  decodeAccessRefusal,
  decodeKvTable,
  encodeSendHeaderV2,
  RequestCode,
  signCommand,
  SystemTopic,
  type Credentials,
  type RemotingCommand,
  type SendHeader,
} from '@ledgermq/protocol';
import { connect, CONNECTION_DEFAULTS, type Connection } from '@ledgermq/protocol/net';
import { parseHostPort } from '@ledgermq/settings';
import { sendHeader } from '../server-fixture.ts';
import { IDS, SocketCluster } from '../socket-cluster.ts';
import { json, samples, topicFields, type Sample, type Stored } from './request-samples.ts';

const ASK_MS = 20_000;
const SECRET = 'secret-of-every-user';
const CLUSTER_SECRET = 'the-secret-of-the-cluster';
const ROOT = credentialsOf('root');
const SETTINGS = {
  clusterSecret: CLUSTER_SECRET,
  authenticationEnabled: true,
  authorizationEnabled: true,
  initAuthenticationUser: { username: 'root', password: SECRET },
};

function credentialsOf(accessKey: string): Credentials {
  return { accessKey, secretKey: SECRET };
}

/** One line of the table. */
interface Case {
  readonly command: RemotingCommand;
  readonly credentials: Credentials | null;
  /** See `outcomeOf`. */
  readonly expected: string;
}

function outcomeOf(response: RemotingCommand): string {
  const refusal = decodeAccessRefusal(response);
  if (refusal !== null)
    return refusal.kind === 'identity' ? 'identity' : `${refusal.action} ${refusal.resource}`;
  if (response.code === 3) return 'unsupported';
  const broken = response.code === 14 || /_INVALID|Error/.test(response.remark ?? '');
  return broken ? `${response.code} ${response.remark}` : 'executed';
}

function entry(permission: string, decision: string): object {
  const [actions = '', resource] = permission.split(' ');
  return { resource, actions: actions.split(','), decision };
}

/** The users of the table, each named after its policy. */
class Users {
  readonly policies = new Map<string, readonly object[]>();

  /** Has nothing but these permissions, with the first or the last of alternative actions. */
  with(permissions: readonly string[], alternative: 0 | -1): Credentials {
    const single = permissions.map((one) =>
      one.replace(/^\S+/, (actions) => actions.split(',').at(alternative) ?? ''),
    );
    return this.#named(
      `with ${single.join(' ')}`,
      single.map((one) => entry(one, 'Allow')),
    );
  }

  /** Has everything but this permission. */
  without(permission: string): Credentials {
    return this.#named(`without ${permission}`, [entry('All *', 'Allow'), entry(permission, 'Deny')]);
  }

  #named(text: string, entries: readonly object[]): Credentials {
    const name = text.replaceAll(/\W/g, '_');
    this.policies.set(name, entries);
    return credentialsOf(name);
  }
}

function casesOf({ command, needs }: Sample, users: Users): Case[] {
  const line = (credentials: Credentials | null, expected: string): Case => ({
    command,
    credentials,
    expected,
  });
  const strangers = [
    null,
    { ...ROOT, secretKey: 'wrong' },
    credentialsOf('nobody'),
    credentialsOf('disabled'),
  ];
  const almighty = users.without('Get Namespace:none');
  if (needs === 'nothing') return [...strangers, ROOT].map((who) => line(who, 'executed'));
  if (needs === 'replica') return [...strangers, ROOT].map((who) => line(who, 'unsupported'));
  const unknown = strangers.map((who) => line(who, 'identity'));
  if (needs === 'node') return [...unknown, line(ROOT, 'Node Cluster:DefaultCluster')];
  if (needs === 'super')
    return [...unknown, line(almighty, 'Super Cluster:DefaultCluster'), line(ROOT, 'executed')];
  return [
    ...unknown,
    ...needs.map((permission) => line(users.without(permission), permission.replaceAll(',', '/'))),
    ...[users.with(needs, 0), users.with(needs, -1), ROOT].map((who) => line(who, 'executed')),
  ];
}

function ask(
  connection: Connection,
  command: RemotingCommand,
  credentials: Credentials | null = ROOT,
): Promise<RemotingCommand> {
  return connection.request(credentials === null ? command : signCommand(command, credentials), ASK_MS);
}

async function done(
  master: Connection,
  ...request: Parameters<typeof createRequest>
): Promise<RemotingCommand> {
  const response = await ask(master, createRequest(...request));
  if (response.code !== 0)
    throw new Error(`${request[0]} was answered with ${response.code}: ${response.remark}`);
  return response;
}

async function fill(master: Connection): Promise<Stored> {
  await until(async () => (await ask(master, createRequest(17, topicFields('T')))).code === 0, 'T exists');
  await done(master, 17, topicFields('doomed'));
  for (const groupName of ['g', 'doomed']) await done(master, 200, {}, json({ groupName }));
  const send = async (
    key: string,
    more: string,
    change: Partial<SendHeader> = {},
  ): Promise<RemotingCommand> => {
    const header = sendHeader({ properties: `UNIQ_KEY\u0001${key.repeat(32)}\u0002${more}`, ...change });
    return done(master, 310, encodeSendHeaderV2(header), Buffer.from('stored'));
  };
  const addressOf = ({ extFields }: RemotingCommand): number =>
    Number.parseInt((extFields['msgId'] ?? '').slice(-16), 16);
  const message = await send('A', '');
  const delayed = await send('B', 'TIMER_DELAY_MS\u0001600000\u0002');
  const half = await send('C', 'TRAN_MSG\u0001true\u0002PGROUP\u0001shop\u0002', {
    producerGroup: 'shop',
    sysFlag: 4,
  });
  await done(master, 15, { consumerGroup: 'g', topic: 'T', queueId: '0', commitOffset: '1' });
  const recallHandle = delayed.extFields['recallHandle'] ?? '';
  return { message: addressOf(message), delayed: addressOf(delayed), half: addressOf(half), recallHandle };
}

async function createUsers(master: Connection, { policies }: Users): Promise<void> {
  const disabled = { password: SECRET, userType: 'Super', userStatus: 'disable' };
  await done(master, 3001, { username: 'disabled' }, json(disabled));
  await Promise.all(
    Array.from(policies, async ([username, entries]) => {
      const subject = `User:${username}`;
      await done(master, 3001, { username }, json({ username, password: SECRET }));
      if (entries.length > 0)
        await done(master, 3006, { subject }, json({ subject, policies: [{ entries }] }));
    }),
  );
}

/** It admits no anonymous request, so the nodes must get along without one. */
async function startNameServer(t: ExecutionContext): Promise<string> {
  const config = { ...namesrvDefaults, ...SETTINGS, routesNeedAuthentication: true, listen: '127.0.0.1:0' };
  const kvStore = { load: () => ({ value: {}, quarantined: null }), save: () => undefined };
  const namesrv = new Namesrv(config, { info() {}, warn() {} }, { kvStore });
  t.teardown(() => namesrv.stop());
  return `127.0.0.1:${await namesrv.start()}`;
}

async function connectToGateway(t: ExecutionContext, cluster: SocketCluster): Promise<Connection> {
  const members = IDS.flatMap((id) => parseHostPort(cluster.listenAddress(id)) ?? []);
  const group = { brokerName: 'broker-a', listen: { host: '127.0.0.1', port: 0 }, members };
  const gateway = new Gateway([group], { logger: silentLogger });
  const port = (await gateway.start()).get('broker-a') ?? 0;
  const handler = { onFrames: () => undefined, onClose: () => undefined };
  const connection = await connect('127.0.0.1', port, CONNECTION_DEFAULTS, handler, 2_000);
  t.teardown(async () => {
    connection.close();
    await gateway.stop();
  });
  return connection;
}

/** An offset query gets no error. It is given up when the same query of a Super user, which follows it, has been answered. */
async function outcomeOn(connection: Connection, { command, credentials, expected }: Case): Promise<string> {
  const response = ask(connection, command, credentials);
  if (command.code !== 14 || expected === 'executed') {
    const answered = await response;
    const text = JSON.stringify(answered.extFields) + answered.remark + answered.body.toString();
    const mayShow = credentials === ROOT && (command.code === 3004 || command.code === 3005);
    return text.includes(CLUSTER_SECRET) || (text.includes(SECRET) && !mayShow)
      ? 'a secret'
      : outcomeOf(answered);
  }
  const silence = ask(connection, command).then(() => delay(1, expected));
  return Promise.race([response.then(({ code }) => `code ${code}`), silence]);
}

/** Not the end of the log, to which the master adds the time while messages wait. */
async function stateOf(cluster: SocketCluster, master: Connection, { half }: Stored): Promise<unknown> {
  const tables = [21, 26, 43, 201, 3005, 3010, RequestCode.LEDGERMQ_LIST_SCHEDULES].map((code) =>
    done(master, code, {}),
  );
  const queues = ['T', SystemTopic.HALF, SystemTopic.SCHEDULE, SystemTopic.TIMER].map((topic) =>
    done(master, 30, { topic, queueId: '0' }),
  );
  const responses = await Promise.all([...tables, ...queues]);
  // Rejected unless the transaction is open.
  await done(master, 37, {
    producerGroup: 'shop',
    tranStateTableOffset: '0',
    commitLogOffset: String(half),
    commitOrRollback: '0',
  });
  const delayed = decodeKvTable((await done(master, 28, {})).body).get('timerCongestNum');
  await cluster.sameState();
  const groups = [...cluster.nodes.values()].flatMap((node) => node.status().groups);
  return {
    responses: responses.map(({ extFields, body }) => [extFields['offset'], body.toString()]),
    delayed,
    held: groups.map((one) => [one.clients, one.lockedQueues, one.messages]),
  };
}

test('every request needs exactly its permissions, on every route and in both encodings, and a refused one changes nothing', async (t) => {
  const cluster = await SocketCluster.start(t, { ...SETTINGS, namesrvAddr: await startNameServer(t) });
  const master = await cluster.connectTo('n1');
  const stored = await fill(master);
  const all = samples(stored);
  t.deepEqual(
    [...new Set(all.map(({ command }) => command.code))].sort(),
    [...BROKER_REQUESTS.keys()].sort(),
  );
  const users = new Users();
  const cases = all.flatMap((sample) => casesOf(sample, users));
  await createUsers(master, users);
  await until(() => cluster.leader() === 'n1', 'n1 is master');
  const routes = {
    master,
    follower: await cluster.connectTo('n2'),
    gateway: await connectToGateway(t, cluster),
  };
  // A server closes a connection that has sent nothing for 10 s, and the routes are checked one after the other.
  await Promise.all(Object.values(routes).map((route) => done(route, RequestCode.GET_ALL_TOPIC_CONFIG, {})));

  const check = async (lines: readonly Case[]): Promise<void> => {
    const wrong: string[] = [];
    for (const [route, connection] of Object.entries(routes)) {
      for (const serializeType of [0, 1] as const) {
        const outcomes = lines.map(async (line) => {
          const outcome = await outcomeOn(connection, {
            ...line,
            // The codes of POP do not fit a binary header.
            command: { ...line.command, serializeType: line.command.code > 32_767 ? 0 : serializeType },
          });
          const { command, credentials, expected } = line;
          const what = `${command.code} by ${credentials?.accessKey} at the ${route}, encoding ${serializeType}`;
          if (outcome !== expected) wrong.push(`${what}: ${outcome}, not ${expected}`);
        });
        await Promise.all(outcomes);
      }
    }
    t.deepEqual(wrong.slice(0, 40), []);
  };

  const before = await stateOf(cluster, master, stored);
  await check(cases.filter(({ expected }) => expected !== 'executed'));
  t.deepEqual(await stateOf(cluster, master, stored), before);
  await check(cases.filter(({ expected }) => expected === 'executed'));
  await t.throwsAsync(stateOf(cluster, master, stored), { message: /^37 was answered/ });
  // What a master that has lost its disk asks, before it knows any user.
  const { extFields } = await ask(
    routes.follower,
    createRequest(RequestCode.LEDGERMQ_WATCH_MASTER, { log: 'true' }),
    null,
  );
  t.like(extFields, { nodeId: 'n2', raftRole: 'follower' });
  t.true(Number(extFields['raftLastIndex']) > 0);
  t.log(`${cases.length} cases on each of 3 routes in 2 encodings`);
});
