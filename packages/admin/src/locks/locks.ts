import { refusalBy, type Cluster } from '@ledgermq/client/internal';
import { encodeLockQueues, RequestCode, ResponseCode, type TaskLockAnswer } from '@ledgermq/protocol';
import type { AdminPorts } from '../admin-ports/admin-ports.ts';
import type { Lock } from '../task/execute.ts';
import { RenewedLock, type LockServer } from './renewed-lock.ts';

/** Long enough for an election, and short enough for the grants of the other servers to stay valid. */
const PATIENCE_MS = 5_000;
const PATH_CHARS_MAX = 200;

/** For tasks that add or remove broker groups, or rely on those that exist. It is stored in the log of every group. */
export function brokersLock(cluster: Cluster, ports?: AdminPorts): Lock {
  return lockAt(cluster, ports, async () => allBrokers(cluster, await removedGroups(ports)));
}

/** The same lock for the commands of one migration. Its state file decides which of them continues. */
export function migrationLock(cluster: Cluster, stateFile: string): Lock {
  const name = `the migration of ${stateFile.slice(-PATH_CHARS_MAX)}`;
  return {
    take: (task, onWait) =>
      new RenewedLock(cluster.ports, task, name).take(() => allBrokers(cluster), onWait),
  };
}

/**
 * For tasks that change the queues of topics.
 *
 * @param brokers the groups that store the lock; they must include all that have one of the topics. Default: all.
 */
export function topicLock(
  cluster: Cluster,
  topics: readonly string[] | (() => Promise<readonly string[]>),
  brokers: () => Promise<readonly string[]> = () => cluster.brokers(),
): Lock {
  return lockAt(cluster, undefined, async () => {
    cluster.forgetInfo();
    const names = typeof topics === 'function' ? await topics() : topics;
    if (names.length === 0) return [];
    const mqSet = names.map((topic) => ({ topic, brokerName: '', queueId: 0 }));
    const body = encodeLockQueues({ consumerGroup: '-', clientId: '-', onlyThisBroker: false, mqSet });
    return (await brokers()).map((name) =>
      brokerServer(cluster, name, RequestCode.LEDGERMQ_LOCK_TOPICS, body),
    );
  });
}

/**
 * For tasks that change nodes, members or modes, rescue included. It needs no quorum: every node that accepts changes from this caller
 * holds it in memory, and a task can change a group only through such a node.
 */
export function membersLock(cluster: Cluster, ports: AdminPorts): Lock {
  return lockAt(cluster, ports, async () => {
    const nodes = (await ports.views()).flatMap(({ view }) => view.nodes);
    const addresses = new Set([
      ...ports.addresses,
      ...nodes.flatMap(({ adminAddress }) => adminAddress ?? []),
    ]);
    return [...addresses].map(
      (address) => (holder, action) => ports.lockMembers(address, holder, action === 'release'),
    );
  });
}

function lockAt(cluster: Cluster, ports: AdminPorts | undefined, servers: () => Promise<LockServer[]>): Lock {
  return {
    async take(task, onWait) {
      const lock = await new RenewedLock(cluster.ports, task).take(servers, onWait);
      ports?.checkBeforeChanges(lock);
      return lock;
    },
  };
}

/** Name servers list a removed group until the registration of a dead member expires. */
async function removedGroups(ports?: AdminPorts): Promise<string[]> {
  const views = ((await ports?.views()) ?? []).map(({ view }) => view);
  const present = views.flatMap(({ groups }) => groups.map(({ brokerName }) => brokerName));
  return views.flatMap(({ removed }) => removed?.groups ?? []).filter((name) => !present.includes(name));
}

async function allBrokers(cluster: Cluster, except: readonly string[] = []): Promise<LockServer[]> {
  cluster.forgetInfo();
  return (await cluster.brokers())
    .filter((name) => !except.includes(name))
    .map((name) => brokerServer(cluster, name, RequestCode.LEDGERMQ_LOCK_BROKER));
}

function brokerServer(cluster: Cluster, brokerName: string, code: number, body?: Buffer): LockServer {
  return async (holder, action) => {
    const header = { holder, release: String(action === 'release') };
    const options = { ...(body && { body }), retryMs: action === 'take' ? PATIENCE_MS : 0 };
    const response = await cluster.askBroker(brokerName, code, header, options);
    if (response.code === ResponseCode.REQUEST_CODE_NOT_SUPPORTED) return null;
    if (response.code !== ResponseCode.SUCCESS) throw refusalBy(brokerName, response);
    return response.extFields as TaskLockAnswer;
  };
}
