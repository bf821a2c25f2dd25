import { askReplicas, problemOf, refusalBy, type Cluster, type Silent } from '@ledgermq/client/internal';
import {
  decodeEntryOfReplica,
  decodeFoundClients,
  RequestCode,
  ResponseCode,
  type EntryOfReplica,
  type EntryPlace,
  type FoundClients,
} from '@ledgermq/protocol';
import { ConnectionError } from '@ledgermq/protocol/net';

/** The clients of a broker group whose id or address contains a text. */
export async function clientsOn(cluster: Cluster, brokerName: string, text: string): Promise<FoundClients> {
  const { body } = await cluster.call(brokerName, RequestCode.LEDGERMQ_FIND_CLIENTS, { text });
  return decodeFoundClients(body);
}

/** One log entry, as each replica of a broker group has it. Sorted by node. */
export async function entryOnReplicas(
  cluster: Cluster,
  brokerName: string,
  place: EntryPlace,
): Promise<{ readonly replicas: EntryOfReplica[]; readonly silent: Silent[] }> {
  const header = 'index' in place ? { index: String(place.index) } : { offset: String(place.offset) };
  const answers = await askReplicas(cluster, brokerName);
  const silent = [...answers.silent];
  const byNode = new Map<string, EntryOfReplica>();
  const ask = async (address: string): Promise<void> => {
    try {
      const answer = await cluster.askServer(address, RequestCode.LEDGERMQ_GET_LOG_ENTRY, header);
      if (answer.code !== ResponseCode.SUCCESS) {
        silent.push({ address, problem: problemOf(refusalBy(brokerName, answer)) });
        return;
      }
      const replica = decodeEntryOfReplica(answer.body);
      byNode.set(replica.nodeId, replica);
    } catch (error) {
      if (!(error instanceof ConnectionError)) throw error;
      silent.push({ address, problem: 'no response' });
    }
  };
  await Promise.all(answers.answered.map(({ address }) => ask(address)));
  return { replicas: [...byNode.values()].sort((a, b) => a.nodeId.localeCompare(b.nodeId)), silent };
}
