import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { ServerProcess } from '@ledgermq/cluster';
import { scratchFolder, until } from '@ledgermq/harness';
import {
  createRequest,
  decodeUserInfos,
  RequestCode,
  ResponseCode,
  signCommand,
  type RemotingCommand,
} from '@ledgermq/protocol';
import { freePorts } from '@ledgermq/protocol/net';
import test, { type ExecutionContext } from 'ava';
import { connectTo } from './connect-to.ts';

const WAIT_MS_MAX = 60_000;
const [OLD_KEY, NEW_KEY] = ['the-old-credential-key', 'the-new-credential-key'];
/** Every password begins with this. */
const PLAIN = 'plain-text-';
const INITIAL = { accessKey: 'admin', secretKey: `${PLAIN}initial` };
const ADMIN = { accessKey: 'admin', secretKey: `${PLAIN}replaced` };
const ALICE = { accessKey: 'alice', secretKey: `${PLAIN}alice` };
const BOB = { accessKey: 'bob', secretKey: `${PLAIN}bob` };
type Credentials = typeof ADMIN;

/** No node is in two groups. The first member is the master. */
const GROUPS = { a: ['a1', 'a2'], b: ['b1'], c: ['c1'] } as const;
const NODES = Object.values(GROUPS).flat();
type Node = (typeof NODES)[number];

/** A name server and groups with fixed masters, as processes with access control. */
class Groups {
  readonly directory: string;
  readonly #processes = new Map<string, ServerProcess>();
  readonly #ports: readonly number[];

  constructor(t: ExecutionContext, ports: readonly number[]) {
    this.directory = scratchFolder(t);
    this.#ports = ports;
    writeFileSync(join(this.directory, 'secret'), 'the-secret-of-the-cluster\n');
    const account = (user: Credentials): string =>
      `- accessKey: ${user.accessKey}\n  secretKey: ${user.secretKey}\n  topicPerms: [orders=PUB, bills=PUB]\n`;
    writeFileSync(join(this.directory, 'plain_acl.yml'), `accounts:\n${account(ALICE)}${account(BOB)}`);
    this.setKeys(OLD_KEY);
    t.teardown(() => this.kill(...this.#processes.keys()));
  }

  setKeys(...keys: string[]): void {
    writeFileSync(join(this.directory, 'key'), keys.join('\n'));
  }

  async start(...names: (Node | 'namesrv')[]): Promise<void> {
    await Promise.all(names.map((name) => this.#processOf(name).start()));
  }

  async kill(...names: string[]): Promise<void> {
    await Promise.all(names.map(async (name) => this.#processes.get(name)?.kill()));
  }

  log(node: Node): string {
    return readFileSync(join(this.directory, 'written', `${node}.log`), 'utf8');
  }

  async promote(node: Node): Promise<boolean> {
    const authorization = `Basic ${btoa(`${ADMIN.accessKey}:${ADMIN.secretKey}`)}`;
    const headers = { 'content-type': 'application/json', authorization };
    const request = { method: 'POST', headers, body: '{}' };
    return (await fetch(`http://${this.#address(node, 2)}/groups/a/promotion`, request)).ok;
  }

  /** Repeats the request while the node is starting. */
  async ask(node: Node, as: Credentials, code: number, fields = {}, body?: object): Promise<RemotingCommand> {
    const request = signCommand(createRequest(code, fields, Buffer.from(JSON.stringify(body ?? {}))), as);
    const connection = await connectTo(this.#address(node, 0));
    try {
      return await until(async () => {
        const response = await connection.request(request, WAIT_MS_MAX);
        return response.code !== ResponseCode.SERVICE_NOT_AVAILABLE && response;
      }, `${node} is available`);
    } finally {
      connection.close();
    }
  }

  async change(node: Node, as: Credentials, code: number, fields: object, body?: object): Promise<void> {
    const response = await this.ask(node, as, code, fields, body);
    if (response.code !== 0)
      throw new Error(`${node} answered ${code} with ${response.code}: ${response.remark}`);
  }

  /** Whether the node itself, without a master, lets this user in. */
  async knows(node: Node, user: Credentials): Promise<boolean> {
    const fields = { clientID: 'probe', producerGroup: 'probe' };
    return (await this.ask(node, user, RequestCode.UNREGISTER_CLIENT, fields)).code === 0;
  }

  /** The users with their passwords, and the resources of their entries. */
  async listed(node: Node): Promise<string[]> {
    const users = decodeUserInfos((await this.ask(node, ADMIN, RequestCode.AUTH_LIST_USER)).body);
    const { body } = await this.ask(node, ADMIN, RequestCode.AUTH_LIST_ACL);
    const resources = body.toString().match(/Topic:(orders|bills)/g) ?? [];
    return [...users.map(({ username, password }) => `${username} ${password}`), ...resources];
  }

  #address(node: Node | 'namesrv', offset: number): string {
    return `127.0.0.1:${this.#ports.at(node === 'namesrv' ? -1 : 3 * NODES.indexOf(node) + offset)}`;
  }

  #processOf(name: Node | 'namesrv'): ServerProcess {
    const file = (one: string): string => join(this.directory, one);
    const dataDir = file(`written/${name}`);
    const shared = { clusterSecretFile: file('secret'), credentialKeyFile: file('key'), dataDir };
    const own = name === 'namesrv' ? { listen: this.#address(name, 0) } : this.#settingsOf(name);
    writeFileSync(file(`${name}.json`), JSON.stringify({ ...shared, ...own }));
    const server = new ServerProcess({
      name,
      modulePath: () =>
        fileURLToPath(import.meta.resolve(`@ledgermq/${name === 'namesrv' ? name : 'broker'}/main`)),
      args: ['-c', file(`${name}.json`)],
      env: { ROCKETMQ_HOME: '' },
      logFile: `${dataDir}.log`,
      readyTimeoutMs: WAIT_MS_MAX,
    });
    this.#processes.set(name, server);
    return server;
  }

  #settingsOf(nodeId: Node): object {
    const brokerName = nodeId[0] as keyof typeof GROUPS;
    const ids: readonly Node[] = GROUPS[brokerName];
    const members = ids.map((id, i) => {
      return { id, listenAddress: this.#address(id, 0), brokerRole: i === 0 ? 'ASYNC_MASTER' : 'SLAVE' };
    });
    return {
      nodeId,
      namesrvAddr: this.#address('namesrv', 0),
      peerListen: this.#address(nodeId, 1),
      adminListen: this.#address(nodeId, 2),
      peers: ids.map((id) => ({ id, peerAddress: this.#address(id, 1) })),
      groups: [{ brokerName, members }],
      store: { segmentBytes: 1_048_576, diskSpace: { diskReserveBytes: 4_194_304 } },
      aclEnable: true,
      initAuthenticationUser: { username: INITIAL.accessKey, password: INITIAL.secretKey },
    };
  }
}

test('all groups have the same users, through a killed master, a later group and a new key', async (t) => {
  t.timeout(4 * WAIT_MS_MAX);
  const groups = new Groups(t, await freePorts('127.0.0.1', 3 * NODES.length + 1));
  await groups.start('namesrv', 'a1', 'a2', 'b1');
  for (const node of ['a1', 'a2', 'b1'] as const)
    await until(() => groups.knows(node, BOB), 'bob is imported');

  // A change is answered when all have it.
  await groups.change(
    'a2',
    INITIAL,
    RequestCode.AUTH_UPDATE_USER,
    { username: 'admin' },
    { password: ADMIN.secretKey },
  );
  t.deepEqual([await groups.knows('b1', INITIAL), await groups.knows('b1', ADMIN)], [false, true]);

  // A slave without a master learns of a deletion in another group.
  await groups.kill('a1');
  await groups.change('b1', ADMIN, RequestCode.AUTH_DELETE_USER, { username: 'bob' });
  t.deepEqual([await groups.knows('a2', BOB), await groups.knows('a2', ALICE)], [false, true]);

  // Group b misses a revocation, and the name server forgets everything.
  await groups.kill('b1');
  await until(() => groups.promote('a2'), 'the slave is promoted');
  await groups.change('a2', ADMIN, RequestCode.AUTH_DELETE_ACL, {
    subject: 'User:alice',
    resource: 'Topic:bills',
  });
  await groups.kill('namesrv');
  groups.setKeys(NEW_KEY, OLD_KEY);
  await groups.start('namesrv');
  await groups.start('b1', 'c1');
  const expected = [`admin ${ADMIN.secretKey}`, `alice ${ALICE.secretKey}`, 'Topic:orders'];
  for (const node of ['c1', 'b1', 'a2'] as const) {
    t.deepEqual([await groups.knows(node, INITIAL), await groups.knows(node, BOB)], [false, false], node);
  }
  for (const node of ['c1', 'b1'] as const) t.deepEqual(await groups.listed(node), expected, node);
  // This node lacks the new key, with which the others now seal the secrets.
  await until(() => groups.log('a2').includes('cannot decrypt the secrets of users'), 'it says so');
  await until(async () => !(await groups.knows('a2', ADMIN)), 'it refuses everyone');

  // The later group has it all on its own disk, under the new key.
  await groups.change('c1', ADMIN, RequestCode.AUTH_DELETE_USER, { username: 'nobody' });
  await groups.kill('namesrv', 'a2', 'b1', 'c1');
  groups.setKeys(NEW_KEY);
  await groups.start('c1');
  t.deepEqual(await groups.listed('c1'), expected);
  await groups.kill('c1');

  const written = join(groups.directory, 'written');
  const files = readdirSync(written, { recursive: true, encoding: 'utf8' }).map((name) =>
    join(written, name),
  );
  const containing = (text: string): string[] =>
    files.filter((file) => statSync(file).isFile() && readFileSync(file).includes(text));
  t.true(containing('entry Custom Topic:orders').length >= NODES.length);
  t.deepEqual(containing(PLAIN), []);
});
