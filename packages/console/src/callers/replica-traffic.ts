import { problemOf, refusalBy, type Cluster, type Gaps } from '@ledgermq/client/internal';
import {
  decodeClusterView,
  decodeTrafficPoints,
  RequestCode,
  ResponseCode,
  type RemotingCommand,
  type TrafficPoint,
} from '@ledgermq/protocol';
import { ConnectionError } from '@ledgermq/protocol/net';

type Servers = Pick<Cluster, 'info' | 'askServer'>;

export interface TrafficQuestion {
  readonly code: number;
  readonly header?: Readonly<Record<string, string>>;
}

/**
 * Asks all replicas, because each has only the time in which it ran. Returns the points of the replicas for each broker group that
 * may have the subject. One that does not tell has no points, and is added to `gaps`.
 *
 * @throws AccessDeniedException
 */
export async function trafficOnReplicas(
  cluster: Servers,
  question: TrafficQuestion,
  gaps: Pick<Gaps, 'add'>,
): Promise<TrafficPoint[][]> {
  const { brokerAddrTable } = await cluster.info();
  let responding: string | undefined;
  const onBrokerGroup = async (source: string, addresses: Iterable<string>): Promise<TrafficPoint[][]> => {
    const responses = await Promise.all(
      Array.from(new Set(addresses), async (address) => {
        const response = await ask(cluster, address, question);
        if (response !== null) responding ??= address;
        return response;
      }),
    ).then((all) => all.filter((response) => response !== null));
    const told = responses.filter(({ code }) => code === ResponseCode.SUCCESS);
    if (told.length === 0) {
      gaps.add({ source, reason: reasonOf(source, responses[0]) });
      return [[]];
    }
    const lists = told.map(({ body }) => decodeTrafficPoints(body).points);
    return lists.every((points) => points === null) ? [] : [lists.flatMap((points) => points ?? [])];
  };
  const registered = await Promise.all(
    Array.from(brokerAddrTable, ([name, { brokerAddrs }]) => onBrokerGroup(name, brokerAddrs.values())),
  );
  // Name servers forget a broker group whose replicas are all down. The other nodes do not.
  const known = responding === undefined ? [] : await brokerGroupsKnownTo(cluster, responding);
  const down = known.filter((name) => !brokerAddrTable.has(name));
  for (const source of down) gaps.add({ source, reason: 'it is not registered at the name servers' });
  return [...registered.flat(), ...down.map(() => [])];
}

/** Null if the server does not respond. */
async function ask(
  cluster: Servers,
  address: string,
  { code, header }: TrafficQuestion,
): Promise<RemotingCommand | null> {
  try {
    return await cluster.askServer(address, code, header);
  } catch (error) {
    if (error instanceof ConnectionError) return null;
    throw error;
  }
}

async function brokerGroupsKnownTo(cluster: Servers, address: string): Promise<string[]> {
  const response = await ask(cluster, address, { code: RequestCode.LEDGERMQ_GET_CLUSTER });
  if (response?.code !== ResponseCode.SUCCESS) return [];
  return decodeClusterView(response.body)?.groups.map(({ brokerName }) => brokerName) ?? [];
}

function reasonOf(brokerName: string, response: RemotingCommand | undefined): string {
  if (response === undefined) return 'no replica responds';
  return problemOf(refusalBy(brokerName, response));
}
