import { asError, brokersOf, brokerStates, type Cluster } from '@ledgermq/client/internal';
import {
  adminRequest,
  type AdminRequestOptions,
  type NodeStatus,
  type ReplicaStatus,
} from '@ledgermq/cluster';
import { poll, type Clock } from '@ledgermq/platform';
import { nodeNet } from '@ledgermq/protocol/net';
import { decodeClusterView, type ClusterView, type TaskLockAnswer } from '@ledgermq/protocol';
import type { IncomingHttpHeaders } from 'node:http';
import { json, text } from 'node:stream/consumers';
import { CommandError, ForbiddenError, IncompleteError, UsageError } from '../errors.ts';
import { parseAddresses } from './addresses.ts';
import type { HeldLock } from '../task/execute.ts';
import { authorizationFor } from './authorization.ts';

const TIMEOUT_MS = 3_000;
/** A broker has no master for a moment whenever the role moves, which it also does unasked, back to the preferred leader. */
export const HANDOVER_MS_MAX = 3_000;

/** What a node can be asked to do with a group. */
export type GroupOrder = 'leader' | 'members' | 'promotion' | 'recovery' | 'mode' | 'upgrade';

/** The response to an order. */
export interface OrderAnswer {
  readonly accepted: boolean;
  readonly reason?: string;
}

export interface AdminPortOptions {
  /** Admin addresses of the nodes, "host:port;host:port". By default the brokers are asked for them. */
  readonly admin?: string;
  /** Required by the nodes for requests from other machines. */
  readonly adminToken?: string;
  /** Default: HTTP. */
  readonly transport?: AdminTransport;
}

export type AdminTransport = (
  address: string,
  path: string,
  options: AdminRequestOptions,
) => Promise<AdminResponse>;

export interface AdminResponse extends AsyncIterable<Buffer> {
  readonly statusCode?: number | undefined;
  readonly headers: IncomingHttpHeaders;
  destroy(): void;
}

/** How requests reach the admin ports, and who sends them. */
export interface AdminSession {
  readonly token: string | undefined;
  readonly tls: Cluster['ports']['tls'];
  readonly credentials: Cluster['credentials'];
  readonly clock: Clock;
  readonly transport: AdminTransport;
  /** Checked before each change. */
  readonly locks: HeldLock[];
}

const DEFAULTS: Omit<AdminSession, 'locks'> = {
  token: undefined,
  tls: undefined,
  credentials: null,
  clock: nodeNet.clock,
  transport: adminRequest,
};

/** A replica of a broker, reached over the admin port of its node. */
export interface NodeReplica {
  readonly address: string;
  readonly node: NodeStatus;
  readonly status: ReplicaStatus;
}

/** The cluster's state as the node at an admin port knows it. */
export interface ReportedView {
  readonly address: string;
  readonly view: ClusterView;
}

/** The admin ports of the nodes of a cluster, over which its masters and members are changed. */
export class AdminPorts {
  readonly #addresses: readonly string[];
  readonly #session: AdminSession;

  constructor(addresses: readonly string[], session: Partial<AdminSession> = {}) {
    // A token that was read from a file may have its line end and byte order mark.
    const token = session.token?.trim();
    if (/[^!-~\xa1-\xff]/.test(token ?? ''))
      throw new UsageError('the admin token must be one word of Latin characters');
    this.#addresses = addresses;
    this.#session = { ...DEFAULTS, locks: [], ...session, token };
  }

  static async find(
    cluster: Cluster,
    { admin, adminToken: token, transport = adminRequest }: AdminPortOptions,
  ): Promise<AdminPorts> {
    const { tls, clock } = cluster.ports;
    const session = { token, tls, clock, transport, credentials: cluster.credentials };
    if (admin !== undefined) return new AdminPorts(parseAddresses(admin), session);
    const replicas = (await brokerStates(cluster)).flatMap((state) => state.replicas);
    const found = replicas.flatMap(({ adminAddress }) => adminAddress ?? []);
    if (found.length > 0) return new AdminPorts([...new Set(found)], session);
    throw new CommandError('no node says where its admin port is; name the admin ports with --admin');
  }

  get addresses(): readonly string[] {
    return this.#addresses;
  }

  get clock(): Clock {
    return this.#session.clock;
  }

  poll<T>(ms: number, attempt: (last: boolean) => Promise<T | null | false>): Promise<T> {
    return poll(this.clock, ms, attempt);
  }

  /** Other admin ports, with the same credentials. */
  at(addresses: readonly string[]): AdminPorts {
    return new AdminPorts(addresses, this.#session);
  }

  /** The cluster's state according to each node that responds and has one. */
  async views(): Promise<ReportedView[]> {
    const answers = await Promise.all(
      this.#addresses.map(async (address) => {
        const view = await this.#send(address, 'GET', '/cluster')
          .then(text)
          .then(decodeClusterView, () => null);
        return view === null ? [] : [{ address, view }];
      }),
    );
    return answers.flat();
  }

  /** The status of each node that responds. */
  async statuses(): Promise<(NodeStatus & { readonly address: string })[]> {
    const { transport, tls } = this.#session;
    const answers = await Promise.all(
      this.#addresses.map(async (address) => {
        const status = await transport(address, '/status', { timeoutMs: TIMEOUT_MS, tls })
          .then((response) => json(response) as Promise<NodeStatus>)
          .catch(() => null);
        // A node that does not know the host name refuses to show its status.
        return status === null || !Array.isArray(status.groups) ? [] : [{ ...status, address }];
      }),
    );
    return answers.flat();
  }

  /** The replica of a broker on a node; undefined if the node does not respond, or has none. */
  async replicaOn(id: string, brokerName: string): Promise<ReplicaStatus | undefined> {
    const node = (await this.statuses()).find(({ nodeId }) => nodeId === id);
    return node?.groups.find((group) => group.brokerName === brokerName);
  }

  /** The names of the brokers, sorted. @throws CommandError if no node responds. */
  async brokers(): Promise<string[]> {
    return namesOf(await this.#replicas());
  }

  /** Waits for the end of a handover. @throws CommandError if there is no master then, or no such broker. */
  masterOf(brokerName: string): Promise<NodeReplica> {
    return this.poll(HANDOVER_MS_MAX, (last) => this.#masterOf(brokerName, last));
  }

  async #masterOf(brokerName: string, last: boolean): Promise<NodeReplica | null> {
    const all = await this.#replicas();
    const replicas = all.filter(({ status }) => status.brokerName === brokerName);
    if (replicas.length === 0)
      throw new CommandError(`there is no broker group "${brokerName}"; known: ${namesOf(all).join(', ')}`);
    const [master] = replicas
      .filter(({ status }) => status.role === 'leader')
      .sort((a, b) => b.status.term - a.status.term);
    if (master !== undefined || !last) return master ?? null;
    throw new CommandError(
      `${brokerName} has no master now; \`ledgermq status\` shows which replicas respond`,
    );
  }

  /** Asks a node to change the master, the members or the mode of a group. */
  order(address: string, brokerName: string, what: GroupOrder, body: object): Promise<OrderAnswer> {
    return this.request(address, 'POST', `/groups/${encodeURIComponent(brokerName)}/${what}`, body);
  }

  /** From now on, these ports and those that `at` derives from them send no change once the lock is lost. */
  checkBeforeChanges(lock: HeldLock): void {
    this.#session.locks.push(lock);
  }

  /** Null if the node does not respond, or accepts no changes from this caller. */
  async lockMembers(address: string, holder: string, release: boolean): Promise<TaskLockAnswer | null> {
    const answer = (await this.#send(address, 'PUT', '/locks/members', { holder, release })
      .then(json)
      .catch(() => null)) as TaskLockAnswer | null;
    return answer?.state === undefined ? null : answer;
  }

  /** Asks a node for any change. If it explains a refusal, that sentence is the `reason`. */
  async request(address: string, method: string, path: string, body?: object): Promise<OrderAnswer> {
    for (const lock of this.#session.locks) lock.check();
    let statusCode, answer;
    try {
      const response = await this.#send(address, method, path, body);
      ({ statusCode } = response);
      answer = (await json(response)) as OrderAnswer & { readonly message?: string };
    } catch (error) {
      throw new IncompleteError(
        `the node at ${address} did not respond (${asError(error).message}); run the command again to continue`,
      );
    }
    if (statusCode === 401 || statusCode === 403)
      throw new ForbiddenError(`the node at ${address} refused: ${answer.message ?? `status ${statusCode}`}`);
    return answer.message === undefined ? answer : { accepted: false, reason: answer.message };
  }

  /** Resolves when the headers have arrived. @param timeoutMs the longest time without data */
  get(address: string, path: string, timeoutMs: number): Promise<AdminResponse> {
    return this.#send(address, 'GET', path, undefined, timeoutMs);
  }

  #send(
    address: string,
    method: string,
    path: string,
    body?: object,
    timeoutMs = TIMEOUT_MS,
  ): Promise<AdminResponse> {
    const { token, credentials, tls, transport } = this.#session;
    const authorization = authorizationFor(address, { token, credentials, tls: Boolean(tls) });
    const headers = { ...(body && { 'content-type': 'application/json' }), ...authorization };
    const options = {
      method,
      headers,
      ...(body === undefined ? {} : { body: JSON.stringify(body) }),
      timeoutMs,
      tls,
    };
    return transport(address, path, options);
  }

  async #replicas(): Promise<NodeReplica[]> {
    const nodes = await this.statuses();
    if (nodes.length > 0)
      return nodes.flatMap((node) => node.groups.map((status) => ({ address: node.address, node, status })));
    throw new CommandError(
      `no node responds at ${this.#addresses.join(';')}; name the admin ports of the nodes with --admin`,
    );
  }
}

function namesOf(replicas: readonly NodeReplica[]): string[] {
  return brokersOf(replicas.map(({ status }) => status)).sort();
}
