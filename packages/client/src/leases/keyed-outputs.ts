import { createHash } from 'node:crypto';
import {
  ResponseCode,
  createRequest,
  encodeSendHeaderV2,
  queueOfShardingKey,
  RequestCode,
  SysFlag,
  type MessageQueue,
} from '@ledgermq/protocol';
import { staysInOneBrokerGroup, type StepResult } from '@ledgermq/protocol/internal';
import { unexpectedAnswer, requireSuccess } from '../network/broker-requests.ts';
import type { TopicRoute } from '../network/route-cache.ts';
import { keyIn } from '../producer/moved-keys.ts';
import { badMessage, type OutgoingMessage } from '../producer/outgoing-message.ts';
import { noRoute } from '../producer/queue-selector.ts';
import { readSendAnswer } from '../producer/send-answer.ts';
import type { Lease } from './lease.ts';
import { PERSISTENT } from './lease-answers.ts';
import type { SettlerPorts } from './settler.ts';

export function isKeyed({ sysFlag, deduplicated }: OutgoingMessage): boolean {
  return (sysFlag & SysFlag.QUEUE_BY_KEY) !== 0 || deduplicated === true;
}

/**
 * Returns the outputs that belong to the broker group of their input. While that group retires, keys belong to its heir, where storing
 * them here would reorder or duplicate them. Such outputs are sent first, with ids that are the same for every delivery of the input.
 * Returns a passing refusal while a topic is on its way to the heir.
 *
 * @throws MQError if a key belongs elsewhere for good, or a send fails
 */
export async function placeKeyedOutputs(
  ports: SettlerPorts,
  lease: Lease,
  outputs: readonly OutgoingMessage[],
): Promise<OutgoingMessage[] | Exclude<StepResult, string>> {
  const { routes } = ports.core;
  const { brokerName } = lease.message;
  const isHere = (queue: MessageQueue): boolean => queue.brokerName === brokerName;
  const isAllHere = (route: TopicRoute | null): boolean =>
    route !== null && route.keyQueues.length > 0 && route.keyQueues.every(isHere);
  const own: OutgoingMessage[] = [];
  for (const [at, output] of outputs.entries()) {
    const { topic } = output;
    const route = !isKeyed(output) || isAllHere(routes.peek(topic)) ? undefined : await routes.refresh(topic);
    if (route === undefined || isAllHere(route)) {
      // A retirement moves a failed input to the retry topic of the heir, which may have got this output already.
      own.push(isKeyed(output) && lease.isFromRetryTopic ? withLastingId(ports, lease, output, at) : output);
      continue;
    }
    if (route === null || route.keyQueues.length === 0) throw noRoute(topic);
    const homes = [...new Set(route.keyQueues.map((queue) => queue.brokerName))];
    if (homes.length > 1 || !route.subscribeQueues.some(isHere)) {
      const remark = `an output with a key needs a topic that is only in ${brokerName}, like its input, and ${topic} is in ${homes.join(', ')}`;
      if (await mayBeMoving(ports, brokerName, topic))
        return { code: ResponseCode.SERVICE_NOT_AVAILABLE, remark };
      throw badMessage(`${remark}: create it with colocateWith`);
    }
    await send(ports, route, withLastingId(ports, lease, output, at));
  }
  return own;
}

/** A topic that stays in one broker group is in two for a part of a retirement. */
async function mayBeMoving(ports: SettlerPorts, brokerName: string, topic: string): Promise<boolean> {
  const request = createRequest(RequestCode.LEDGERMQ_GET_TOPIC_QUEUES, { topic });
  return staysInOneBrokerGroup(
    requireSuccess(await ports.core.requests.request(brokerName, request, PERSISTENT)).extFields,
  );
}

/** A `msgId` alone is no identity, because RocketMQ's clients may create equal ones. */
function withLastingId(
  { config }: SettlerPorts,
  { message }: Lease,
  output: OutgoingMessage,
  position: number,
): OutgoingMessage {
  const { topic, msgId, bornTimestamp, bornHost } = message;
  const origin = `${config.consumerGroup} ${topic} ${msgId} ${bornTimestamp} ${bornHost} ${position} ${output.topic}`;
  const uniqKey = createHash('sha256').update(origin).digest('hex').slice(0, 32).toUpperCase();
  return { ...output, uniqKey, properties: output.properties.replace(output.uniqKey, uniqKey) };
}

async function send(ports: SettlerPorts, route: TopicRoute, output: OutgoingMessage): Promise<void> {
  const { topic, sysFlag, flag, bornTimestamp, body } = output;
  const queue = queueOfShardingKey(route.keyQueues, keyIn(output)) as MessageQueue;
  const header = encodeSendHeaderV2({
    producerGroup: ports.config.consumerGroup,
    topic,
    defaultTopic: topic,
    defaultTopicQueueNums: 0,
    queueId: queue.queueId,
    sysFlag,
    bornTimestamp,
    flag,
    properties: output.properties,
    reconsumeTimes: 0,
    unitMode: false,
    maxReconsumeTimes: null,
    batch: false,
    brokerName: null,
  });
  const response = await ports.core.requests.request(
    queue.brokerName,
    createRequest(RequestCode.SEND_MESSAGE_V2, header, body),
    { ...PERSISTENT, repeatable: true },
  );
  if (readSendAnswer(response, 1).type !== 'stored') throw unexpectedAnswer(response);
}
