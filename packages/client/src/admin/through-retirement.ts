import { MQBrokerException, RemotingConnectException } from '../errors.ts';
import type { Brokers, Cluster } from './cluster.ts';

const ATTEMPTS_MAX = 4;

/**
 * Makes a call that asks all broker groups, and repeats it if one of them has retired meanwhile. The end of a retirement must fail neither
 * the start of an application nor its monitoring. The replicas stop one by one: the master leaves the outcome of its last requests unknown,
 * and the broker group is gone only when all have stopped.
 *
 * @param call must be safe to repeat
 * @param listBrokers returns the current broker groups
 */
export async function throughRetirement<T>(
  cluster: Cluster,
  call: (brokers: string[]) => Promise<T>,
  listBrokers: () => Promise<string[]> = () => cluster.brokers(),
): Promise<T> {
  let brokers = await listBrokers();
  for (let attempt = 1; ; attempt += 1) {
    try {
      return await call(brokers);
    } catch (error) {
      if (attempt === ATTEMPTS_MAX || cluster.isClosed) throw error;
      const isInDoubt = error instanceof MQBrokerException && error.outcome === 'unknown';
      if (!isInDoubt && !(error instanceof RemotingConnectException)) throw error;
      if (await hasRetiredSince(cluster, brokers).catch(() => false)) brokers = await listBrokers();
      else if (!isInDoubt) throw error;
    }
  }
}

/** Whether some of these broker groups have left, and no other takes them for active. One that has crashed may return with what it was told. */
async function hasRetiredSince(cluster: Cluster, before: Brokers): Promise<boolean> {
  cluster.forgetInfo();
  const remaining = await cluster.brokers();
  const gone = before.filter((name) => !remaining.includes(name));
  if (gone.length === 0) return false;
  const views = await Promise.all(remaining.map((name) => cluster.viewOf(name)));
  return views.every(
    (view) =>
      view !== null &&
      !view.groups.some(({ brokerName, state }) => state === 'active' && gone.includes(brokerName)),
  );
}
