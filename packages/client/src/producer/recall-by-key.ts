import {
  createRequest,
  deduplicationKeyFault,
  readRecallOutcome,
  RecallByKey,
  RequestCode,
  ResponseCode,
  type KeyRecallOutcome,
  type MessageQueue,
} from '@ledgermq/protocol';
import { badOptions, MQBrokerException, MQClientException, RemotingConnectException } from '../errors.ts';
import { nameOf, type Topic } from '../message/topic.ts';
import { requireSuccess, type BrokerRequests, type RequestLimits } from '../network/broker-requests.ts';
import { withReason } from '../network/failure-reason.ts';
import type { RouteCache, RouteLookup } from '../network/route-cache.ts';
import { requireNames, type Names } from '../options/option-names.ts';

/** Names the delayed messages that `recall` cancels. */
export interface RecallKey {
  /** The topic to which they were sent: its name, or a typed topic. */
  readonly topic: string | Topic<unknown>;
  /** The `deduplicationKey` with which they were sent or emitted. */
  readonly deduplicationKey: string;
}

/**
 * What became of the latest message with a deduplication key. In each case, no message with the key waits any more.
 *
 * - `recalled`: it will never be delivered, because of this recall or an earlier one.
 * - `delivered`: it has entered its queue, so consumers get it or have got it.
 * - `not-found`: none was sent, or its record has been deleted since.
 */
export type RecallOutcome = 'recalled' | 'delivered' | 'not-found';

export interface RecallPorts {
  readonly routes: Pick<RouteCache, 'lookUp' | 'peek'>;
  readonly requests: Pick<BrokerRequests, 'request'>;
  readonly limits: RequestLimits;
}

type CheckedKey = RecallKey & { readonly topic: string };

const NAMES: Names<RecallKey> = { topic: true, deduplicationKey: true };

/** @throws MQClientException for an argument that names no message. */
export function readRecallKey(given: RecallKey): CheckedKey {
  requireNames(given, NAMES);
  const { topic, deduplicationKey: key } = given;
  const fault = typeof key === 'string' ? deduplicationKeyFault(key) : 'a deduplication key must be a string';
  if (fault !== null) throw badOptions(fault);
  return { topic: nameOf(topic), deduplicationKey: key };
}

/** Asks every broker group of the topic, because delayed messages stay where they were sent when their topic moves. */
export async function recallByKey(ports: RecallPorts, key: CheckedKey): Promise<RecallOutcome> {
  const left = new Set<string>();
  for (;;) {
    const { route, absent } = await currentRoute(ports, key.topic);
    if (route === null && absent.size === 0) {
      const text = `the topic ${key.topic} does not exist`;
      throw new MQClientException('ERR_MQ_NO_ROUTE', text, { outcome: 'rejected' });
    }
    const writable = brokersIn(route?.publishQueues);
    // Of equal store times, that of a group that takes sends counts.
    const brokers = [...writable.union(brokersIn(route?.subscribeQueues))];
    const answers = await Promise.all(brokers.map((brokerName) => recallAt(ports, brokerName, key)));
    if (absent.size > 0) throw groupsDown(key.topic, [...absent.keys()]);
    const movedFrom = brokers.filter((name, at) => answers[at]?.outcome === 'moved' && !left.has(name));
    // The group that has taken the message over may have been asked before it did.
    for (const name of movedFrom) left.add(name);
    if (movedFrom.length > 0) continue;
    const newestFirst = answers.sort((a, b) => b.storedAt - a.storedAt).map(({ outcome }) => outcome);
    return newestFirst.find((one) => one === 'recalled' || one === 'delivered') ?? 'not-found';
  }
}

/** Without a name server the last route has to do, as for a send. */
async function currentRoute({ routes }: RecallPorts, topic: string): Promise<RouteLookup> {
  try {
    return await routes.lookUp(topic);
  } catch (error) {
    const route = routes.peek(topic);
    if (route === null || !(error instanceof RemotingConnectException)) throw error;
    return { route, absent: new Map() };
  }
}

async function recallAt(
  { requests, limits }: RecallPorts,
  brokerName: string,
  { topic, deduplicationKey }: CheckedKey,
): Promise<{ readonly outcome: KeyRecallOutcome; readonly storedAt: number }> {
  const fields = { topic, recallHandle: RecallByKey.HANDLE, [RecallByKey.KEY]: deduplicationKey };
  const command = createRequest(RequestCode.RECALL_MESSAGE, { ...fields, bname: brokerName });
  const response = await requests.request(brokerName, command, limits);
  const { code: responseCode, remark } = response;
  if (remark === RecallByKey.HANDLE_INVALID || responseCode === ResponseCode.REQUEST_CODE_NOT_SUPPORTED) {
    const text = `${brokerName} cannot recall by key: it runs RocketMQ, or LedgerMQ 0.5.0 or earlier`;
    throw new MQClientException('ERR_MQ_NOT_SUPPORTED', text, { outcome: 'rejected', responseCode });
  }
  if (responseCode === ResponseCode.SYSTEM_BUSY)
    throw new MQBrokerException(remark ?? `${brokerName} is busy`, { outcome: 'unavailable', responseCode });
  const { extFields } = requireSuccess(response);
  return { outcome: readRecallOutcome(extFields), storedAt: Number(extFields[RecallByKey.STORED_AT] ?? 0) };
}

function brokersIn(queues: readonly MessageQueue[] = []): Set<string> {
  return new Set(queues.map(({ brokerName }) => brokerName));
}

function groupsDown(topic: string, brokerNames: readonly string[]): RemotingConnectException {
  const text = `a message of ${topic} may wait in a broker group that is down: ${brokerNames.join(', ')}`;
  const error = new RemotingConnectException(text, { outcome: 'unavailable' });
  return withReason(error, { type: 'waited', brokerNames });
}
