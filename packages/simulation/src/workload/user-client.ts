import { sleep } from '@ledgermq/platform';
import {
  createRequest,
  encodeAclInfo,
  encodeUserInfo,
  RequestCode,
  ResponseCode,
  signCommand,
  userSubject,
  type RemotingCommand,
} from '@ledgermq/protocol';
import type { Program } from '../machines/program-host.ts';
import type { ClientPorts } from './client-ports.ts';
import { RawConnections } from './raw-connections.ts';
import type { KnownUser, UserLedger } from './user-ledger.ts';

/** The first user of a secured cluster. */
export const ADMINISTRATOR = { accessKey: 'admin', secretKey: 'secret-of-the-administrator' } as const;

const SECRET = 'secret-of-a-user';
/** Mean times between two new users, between the changes of one, and between two requests of revoked ones, ms. */
const USER_GAP_MS = 800;
const CHANGE_GAP_MS = 3_000;
const PROBE_GAP_MS = 30;
const RETRY_MS = 200;
const TIMEOUT_MS = 4_000;
/** A server that lags is most likely to lack one of the latest revocations. */
const LATEST = 5;

const REVOCATIONS: Readonly<Record<string, (username: string) => RemotingCommand>> = {
  deletion: (username) => createRequest(RequestCode.AUTH_DELETE_USER, { username }),
  disabling: (username) =>
    createRequest(
      RequestCode.AUTH_UPDATE_USER,
      { username },
      encodeUserInfo({ username, userStatus: 'disable' }),
    ),
  'new password': (username) =>
    createRequest(
      RequestCode.AUTH_UPDATE_USER,
      { username },
      encodeUserInfo({ username, password: 'another-secret' }),
    ),
  'loss of policies': (username) =>
    createRequest(RequestCode.AUTH_DELETE_ACL, { subject: userSubject(username) }),
};

/**
 * Creates users, grants them a permission and revokes most of them, each change at any replica of any group. Meanwhile the revoked
 * users keep trying all replicas and name servers.
 */
export class UserClient implements Program {
  readonly #ports: ClientPorts;
  readonly #ledger: UserLedger;
  readonly #connections: RawConnections;
  readonly #replicas: readonly string[];
  readonly #servers: readonly string[];

  constructor(ports: ClientPorts, ledger: UserLedger) {
    this.#ports = ports;
    this.#ledger = ledger;
    this.#connections = new RawConnections(ports.net);
    this.#replicas = ports.topology.groups.flatMap(({ addresses }) => addresses);
    this.#servers = [...this.#replicas, ...ports.topology.namesrvAddresses];
  }

  start(): Promise<void> {
    void this.#administer();
    void this.#probe();
    return Promise.resolve();
  }

  stop(): Promise<void> {
    this.#connections.stop();
    return Promise.resolve();
  }

  async #administer(): Promise<void> {
    const { clock, random, draining } = this.#ports;
    while (!draining()) {
      this.#ledger.open += 1;
      void this.#live(this.#ledger.add()).then(() => (this.#ledger.open -= 1));
      await sleep(clock, random.exponential(USER_GAP_MS));
    }
  }

  /** A creation or a grant without a response may still be executed after a revocation, so the user then stays in doubt. */
  async #live(user: KnownUser): Promise<void> {
    const { clock, random, count } = this.#ports;
    const { name: username } = user;
    const subject = userSubject(username);
    const entries = [{ resource: 'Cluster:*', actions: ['Get'], decision: 'Allow' }];
    const info = encodeUserInfo({ username, password: SECRET });
    const acl = encodeAclInfo({ subject, policies: [{ policyType: 'Custom', entries }] });
    if (!(await this.#change(createRequest(RequestCode.AUTH_CREATE_USER, { username }, info)))) return;
    if (!(await this.#change(createRequest(RequestCode.AUTH_CREATE_ACL, { subject }, acl)))) return;
    user.state = 'allowed';
    if (random.chance(0.25)) return;
    await sleep(clock, random.exponential(CHANGE_GAP_MS));
    const [kind, revocation] = random.pick(Object.entries(REVOCATIONS));
    while (!(await this.#change(revocation(username)))) await sleep(clock, RETRY_MS);
    this.#ledger.revoked(user);
    count(`client: revocation by ${kind}`);
  }

  async #change(request: RemotingCommand): Promise<boolean> {
    const address = this.#ports.random.pick(this.#replicas);
    return (await this.#ask(address, signCommand(request, ADMINISTRATOR))) === ResponseCode.SUCCESS;
  }

  /** revoked-served */
  async #probe(): Promise<void> {
    const { clock, random, report, count } = this.#ports;
    while (this.#ledger.sweep === 'later') {
      await sleep(clock, random.exponential(PROBE_GAP_MS));
      const refused = this.#ledger.refused().sort((one, other) => other.refusedFrom - one.refusedFrom);
      if (refused.length === 0) continue;
      const { name } = random.pick(random.chance(0.7) ? refused.slice(0, LATEST) : refused);
      const address = random.pick(this.#servers);
      void this.#use(address, name).then((code) => {
        if (code === ResponseCode.SUCCESS && !this.#ledger.forgotten)
          report('revoked-served', `${address} served ${name}`);
        if (code === ResponseCode.NO_PERMISSION) count('client: revoked user refused');
      });
    }
    for (const user of this.#ledger.users) await this.#compare(user);
    this.#ledger.sweep = 'done';
  }

  /** users-differ: all servers decide alike, and as the administrator was told. */
  async #compare({ name, state }: KnownUser): Promise<void> {
    const codes = await Promise.all(this.#servers.map((address) => this.#use(address, name)));
    const served = state === 'doubtful' ? codes[0] === ResponseCode.SUCCESS : state === 'allowed';
    const expected = served ? ResponseCode.SUCCESS : ResponseCode.NO_PERMISSION;
    if (codes.every((code) => code === expected)) return;
    const answers = this.#servers.map((address, at) => `${address} ${codes[at]}`);
    this.#ports.report('users-differ', `${name} is ${state}, and got: ${answers.join(', ')}`);
  }

  /** Each server answers these requests by itself. */
  #use(address: string, accessKey: string): Promise<number | null> {
    const code = this.#replicas.includes(address)
      ? RequestCode.GET_BROKER_CONFIG
      : RequestCode.GET_NAMESRV_CONFIG;
    return this.#ask(address, signCommand(createRequest(code, {}), { accessKey, secretKey: SECRET }));
  }

  /** The code of the response; null without one. */
  #ask(address: string, request: RemotingCommand): Promise<number | null> {
    return this.#connections.request(address, request, TIMEOUT_MS).then(
      ({ code }) => code,
      () => null,
    );
  }
}
