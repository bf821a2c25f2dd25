import { json } from 'node:stream/consumers';
import {
  BackupError,
  clusterPoints,
  hasReached,
  pointOf,
  type NodeOffer,
  type RemoteReplica,
} from '@ledgermq/broker';
import type { AdminPorts, AdminResponse } from '../admin-ports/admin-ports.ts';
import { CommandError } from '../errors.ts';

const OFFER_MS_MAX = 10_000;
/** A transfer pauses while the node gives way to sends, ms. */
const SILENCE_MS_MAX = 60_000;
/** How long a backup waits for a follower to apply what the master has, ms. */
const FOLLOWER_MS_MAX = 2_000;

/** A broker group at the moment of a backup. */
export interface RemoteGroup {
  readonly brokerName: string;
  /** Undefined if no replica offers a backup. */
  readonly point: NodeOffer | undefined;
  readonly replicas: readonly RemoteReplica[];
}

export interface RemoteCluster {
  /** In the order in which they must be copied. */
  readonly groups: readonly RemoteGroup[];
  /** The groups that were removed before. */
  readonly retired: readonly string[];
  /** Asks the replicas of a group again. */
  readonly replicasOf: (brokerName: string) => Promise<RemoteReplica[]>;
}

/**
 * Asks all groups at once, so that their backups end at nearly the same moment.
 *
 * @param clusterName groups of other clusters are left out
 */
export async function remoteCluster(ports: AdminPorts, clusterName?: string): Promise<RemoteCluster> {
  const [names, nodes] = await Promise.all([ports.brokers(), ports.statuses()]);
  const ofOtherClusters = new Set<string>();
  const replicasOf = async (brokerName: string): Promise<RemoteReplica[]> => {
    const hosts = nodes.filter(({ groups }) => groups.some((one) => one.brokerName === brokerName));
    const replicas = await Promise.all(
      hosts.map(async ({ address }) => {
        const found = await replicaAt(ports, address, brokerName);
        if (found.every(({ offer }) => offer.clusterName === (clusterName ?? offer.clusterName)))
          return found;
        ofOtherClusters.add(brokerName);
        return [];
      }),
    );
    return replicas.flat();
  };
  const { points, retired } = await clusterPoints(async () => {
    const found = await Promise.all(
      names.map(async (name) => {
        const point = pointOf((await replicasOf(name)).map(({ offer }) => offer));
        return point === undefined ? [] : [[name, point] as const];
      }),
    );
    return new Map(found.flat());
  });
  const offering = await Promise.all(
    [...points].map(async ([brokerName, point]) => {
      const replicas = await ports.poll(FOLLOWER_MS_MAX, async (last) => {
        const all = await replicasOf(brokerName);
        const isReady =
          all.length === 1 || all.some(({ offer }) => !offer.master && hasReached(offer, point));
        return (isReady || last) && all;
      });
      return { brokerName, point, replicas };
    }),
  );
  // Read after the points, so that it has every group that existed then, also one whose replicas are all down.
  const views = await ports.at(nodes.map(({ address }) => address)).views();
  const known = [...nodes, ...views.map(({ view }) => view)]
    .map(({ groups }) => groups.map(({ brokerName }) => brokerName))
    .filter(
      (list) => list.some((name) => points.has(name)) || !list.some((name) => ofOtherClusters.has(name)),
    );
  const silent = [...new Set(known.flat())]
    .filter((name) => !points.has(name) && !retired.includes(name))
    .sort();
  return {
    groups: [...silent.map((brokerName) => ({ brokerName, point: undefined, replicas: [] })), ...offering],
    retired,
    replicasOf,
  };
}

/** None if the node does not respond, or is starting. */
async function replicaAt(ports: AdminPorts, address: string, brokerName: string): Promise<RemoteReplica[]> {
  const path = `/groups/${encodeURIComponent(brokerName)}/backup`;
  const response = await ports.get(address, path, OFFER_MS_MAX).catch(() => null);
  if (response === null) return [];
  if (response.statusCode !== 200) {
    const message = await refusalIn(response);
    if (response.statusCode === 401 || response.statusCode === 403)
      throw new CommandError(`${address}: ${message}`);
    return [];
  }
  const offer = (await json(response).catch(() => null)) as NodeOffer | null;
  if (offer === null) return [];
  const read = (query: string): AsyncIterable<Buffer> =>
    download(
      () => ports.get(address, `${path}/${query}`, SILENCE_MS_MAX),
      `${brokerName} from ${offer.nodeId}`,
    );
  return [
    {
      offer,
      entries: (first, last) => read(`entries?first=${first}&last=${last}`),
      snapshot: (index) => read(`snapshot?index=${index}`),
    },
  ];
}

async function* download(request: () => Promise<AdminResponse>, what: string): AsyncGenerator<Buffer> {
  try {
    const response = await request();
    if (response.statusCode !== 200) throw new Error(await refusalIn(response));
    yield* response;
  } catch (error) {
    const why = error instanceof Error ? error.message : String(error);
    throw new BackupError(`cannot read ${what}: ${why}; the same command continues where it stopped`);
  }
}

async function refusalIn(response: AdminResponse): Promise<string> {
  const body = (await json(response).catch(() => null)) as { message?: string; reason?: string } | null;
  return body?.message ?? body?.reason ?? `status ${response.statusCode}`;
}
