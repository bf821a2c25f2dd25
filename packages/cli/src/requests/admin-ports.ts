import { fetchNodeStatus, type NodeStatus, type ReplicaStatus } from '@ledgermq/cluster';
import { CommandError } from '../errors.ts';
import { postOrder, type OrderAnswer } from './admin-client.ts';
import { parseAddresses, type ClusterClient } from './cluster-client.ts';
import { brokerState } from './replica-states.ts';

const STATUS_TIMEOUT_MS = 3_000;

/** What a node can be asked to do with a group. */
export type GroupOrder = 'leader' | 'members' | 'promotion' | 'mode' | 'upgrade';

/** The master of a broker, reached over the admin port of its node. */
export interface MasterNode {
  readonly address: string;
  readonly node: NodeStatus;
  readonly status: ReplicaStatus;
}

/** The admin ports of the nodes of a cluster, over which its masters and members are changed. */
export class AdminPorts {
  readonly #addresses: readonly string[];
  readonly #token: string | undefined;

  constructor(addresses: readonly string[], token: string | undefined) {
    this.#addresses = addresses;
    this.#token = token;
  }

  /** @param listed "host:port;host:port"; if omitted, the brokers are asked for their admin addresses. */
  static async find(
    cluster: ClusterClient,
    listed: string | undefined,
    token: string | undefined,
  ): Promise<AdminPorts> {
    if (listed !== undefined) return new AdminPorts(parseAddresses(listed), token);
    const states = await Promise.all((await cluster.brokers()).map((name) => brokerState(cluster, name)));
    const found = states.flatMap(({ replicas }) =>
      replicas.flatMap(({ adminAddress }) => adminAddress ?? []),
    );
    if (found.length > 0) return new AdminPorts([...new Set(found)], token);
    throw new CommandError('no node says where its admin port is; name the admin ports with --admin');
  }

  /** The status of each node that responds. */
  async statuses(): Promise<(NodeStatus & { readonly address: string })[]> {
    const answers = await Promise.all(
      this.#addresses.map(async (address) => {
        const status = await fetchNodeStatus(address, STATUS_TIMEOUT_MS);
        // A node that does not know the host name refuses to show its status.
        return status === null || !Array.isArray(status.groups) ? [] : [{ ...status, address }];
      }),
    );
    return answers.flat();
  }

  /** As `statuses`. @throws CommandError if no node responds. */
  async requireStatuses(): ReturnType<AdminPorts['statuses']> {
    const nodes = await this.statuses();
    if (nodes.length > 0) return nodes;
    throw new CommandError(
      `no node responds at ${this.#addresses.join(';')}; name the admin ports of the nodes with --admin`,
    );
  }

  /** @throws CommandError if there is no master, or no such broker. */
  async masterOf(brokerName: string): Promise<MasterNode> {
    const nodes = await this.requireStatuses();
    const replicas = nodes.flatMap(({ address, ...node }) =>
      node.groups
        .filter((group) => group.brokerName === brokerName)
        .map((status) => ({ address, node, status })),
    );
    if (replicas.length === 0) {
      const known = [
        ...new Set(nodes.flatMap(({ groups }) => groups.map((group) => group.brokerName))),
      ].sort();
      throw new CommandError(`there is no broker "${brokerName}"; known: ${known.join(', ')}`);
    }
    const [master] = replicas
      .filter(({ status }) => status.role === 'leader')
      .sort((a, b) => b.status.term - a.status.term);
    if (master !== undefined) return master;
    throw new CommandError(
      `${brokerName} has no master now; \`ledgermq status\` shows which replicas respond`,
    );
  }

  /** Asks a node to change the master, the members or the mode of a group. */
  order(address: string, brokerName: string, what: GroupOrder, body: object): Promise<OrderAnswer> {
    return postOrder(address, `/groups/${encodeURIComponent(brokerName)}/${what}`, body, this.#token);
  }
}
