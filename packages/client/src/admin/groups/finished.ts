import {
  decodeFinished,
  encodeFinishedQuery,
  RequestCode,
  type Finished,
  type FinishedQuery,
  type MessageQueue,
  type QueuedPlace,
} from '@ledgermq/protocol';
import { ELECTION_MS, type Cluster } from '../cluster.ts';
import { onEach } from '../concurrently.ts';
import { isUnknownRequest, notPossible } from '../errors.ts';

type Place = MessageQueue & QueuedPlace;

/** Those of these places, at most `FINISHED_ASKED_MAX` of a topic, that the group has not finished. */
export async function unfinishedOf(
  cluster: Cluster,
  consumerGroup: string,
  all: readonly Place[],
): Promise<Set<Place>> {
  const byTopic = Map.groupBy(new Set(all), ({ brokerName, topic }) => `${brokerName} ${topic}`);
  const found = await onEach([...byTopic.values()], async (places) => {
    const { brokerName, topic } = places[0] as Place;
    const { unfinished } = await askFinished(cluster, brokerName, { consumerGroup, topic, places });
    return unfinished.flatMap((at) => places[at] ?? []);
  });
  return new Set(found.flat());
}

export async function askFinished(
  cluster: Cluster,
  brokerName: string,
  query: FinishedQuery,
): Promise<Finished> {
  try {
    const code = RequestCode.LEDGERMQ_GET_FINISHED;
    const answer = await cluster.call(brokerName, code, encodeFinishedQuery(query), { retryMs: ELECTION_MS });
    return decodeFinished(answer.body);
  } catch (error) {
    if (!isUnknownRequest(error)) throw error;
    throw notPossible(`${brokerName} cannot replay: it runs RocketMQ or an earlier release`);
  }
}
