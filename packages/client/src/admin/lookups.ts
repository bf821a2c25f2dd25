import { readRecords, RequestCode, ResponseCode } from '@ledgermq/protocol';
import { decodeEntryOfReplica, decodeFoundClients } from '@ledgermq/protocol/internal';
import type { EntryOfReplica, EntryPlace, FoundClients } from '@ledgermq/protocol/internal';
import { ConnectionError } from '@ledgermq/protocol/net';
import type { Cluster } from './cluster.ts';
import { problemOf } from './doctor/asking.ts';
import { refusalBy } from './errors.ts';
import { askReplicas, type Silent } from './replica-answers.ts';
import { storedMessage, type StoredMessage } from './stored-message.ts';

/** The clients of a broker group whose id or address contains a text. */
export async function clientsOn(cluster: Cluster, brokerName: string, text: string): Promise<FoundClients> {
  const { body } = await cluster.call(brokerName, RequestCode.LEDGERMQ_FIND_CLIENTS, { text });
  return decodeFoundClients(body);
}

/** A message that a search has found. Null only if it is gone; a broker that is busy or cannot read it makes this fail. */
export async function foundMessageAt(
  cluster: Cluster,
  brokerName: string,
  address: number,
): Promise<StoredMessage | null> {
  const answer = await cluster.askBroker(brokerName, RequestCode.VIEW_MESSAGE_BY_ID, {
    offset: String(address),
  });
  // RocketMQ has no response code for this.
  if (answer.remark?.includes('can not find message') === true) return null;
  if (answer.code !== ResponseCode.SUCCESS) throw refusalBy(brokerName, answer);
  const [record] = readRecords(answer.body);
  return record === undefined ? null : storedMessage(record, brokerName);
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
