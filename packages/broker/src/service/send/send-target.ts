import {
  DeadLetterResend,
  DLQ_TOPIC_PREFIX,
  JobProperty,
  MessageProperty,
  plainTopic,
  RETRY_TOPIC_PREFIX,
  staysInOneBrokerGroup,
  SysFlag,
  SystemTopic,
  TopicPerm,
  validateTopic,
  type TopicConfig,
} from '@ledgermq/protocol';
import type { Caller } from '../common/caller.ts';
import { refused, refusedWhileRetiring, type Refusal } from '../common/refusal.ts';
import type { MessageProposer, SubscriptionGroupView } from '../../replica/group-port.ts';
import type { JobPlacement } from '../topics/job-placement.ts';
import type { TopicAutoCreation } from '../topics/topic-auto-creation.ts';
import { valueOf } from '../properties/stored-properties.ts';
import { isHalfMessage } from './half-message.ts';
import { headerRefusal } from './message-limits.ts';
import type { SentMessage } from './sent-message.ts';
import type { ServiceContext } from '../common/service-context.ts';

export interface SendTargetParts {
  readonly topics: TopicAutoCreation;
  /**
   * Whether the group currently consumes in order. Clients of such groups send only exhausted messages to the retry
   * topic.
   */
  consumesInOrder(group: string): boolean;
}

/** The topic and queue for a message. */
export interface SendTarget {
  readonly type: 'target';
  readonly topic: string;
  readonly queueId: number;
  readonly config: TopicConfig;
  /** Stores the message, and creates the topic if necessary. */
  readonly messages: MessageProposer;
  /** Whether the producer must commit the message before it is stored in this queue. */
  readonly half?: boolean;
  /** Absent for retries and dead letters, which have no job features. */
  readonly placement?: Pick<JobPlacement, 'sendRefusal'>;
}

export type SendTargetFound = SendTarget | Refusal;

/** Internal topics. Clients that write to them could forge messages. */
export const FORBIDDEN_TOPICS: ReadonlySet<string> = new Set([
  SystemTopic.SCHEDULE,
  SystemTopic.TIMER,
  SystemTopic.HALF,
  SystemTopic.OP_HALF,
  SystemTopic.CHECK_MAX_TIME,
  SystemTopic.LEASED,
  SystemTopic.RUNS,
  SystemTopic.SELF_TEST,
  SystemTopic.OFFSET_MOVED_EVENT,
]);

/**
 * Checks a send in the same order as RocketMQ, and returns the topic and queue for the message.
 *
 * @param finishesWork whether a closed broker group accepts it too, as it does retries
 */
export function findSendTarget(
  { replica, config, random }: ServiceContext,
  parts: SendTargetParts,
  message: SentMessage,
  caller: Caller,
  finishesWork: boolean = false,
): SendTargetFound {
  const { topic } = message;
  try {
    validateTopic(topic);
  } catch (error) {
    const remark = error instanceof Error ? error.message : String(error);
    return refused('parameter-illegal', remark);
  }
  const refusal = headerRefusal(message);
  if (refusal !== null) return refusal;
  if (FORBIDDEN_TOPICS.has(topic)) {
    return refused('forbidden', `Sending message to topic[${topic}] is forbidden.`);
  }
  if (replica.tables.retirement.closed && !finishesWork)
    return refusedWhileRetiring(replica.brokerName, 'messages');
  const groupName = topic.startsWith(RETRY_TOPIC_PREFIX) ? topic.slice(RETRY_TOPIC_PREFIX.length) : null;
  const group = groupName === null ? null : replica.groups.get(groupName);
  if (group === undefined) return refused('group-missing', `subscription group not exist, ${groupName}`);
  const found = parts.topics.find(message, caller);
  if (found.type === 'missing')
    return refused('topic-missing', `topic[${topic}] not exist, apply first please!`);
  if (found.type === 'refused') return found;
  const { perm, order, readQueueNums, writeQueueNums } = found.topic;
  const brokerWritable = (config.brokerPermission & TopicPerm.write) !== 0;
  if ((!brokerWritable && order) || (perm & TopicPerm.write) === 0) {
    return refused('forbidden', `sending message to topic[${topic}] is forbidden`);
  }
  // A guard shows that the queue count may just have been reduced. A topic of one broker group may have replaced a larger one.
  const isDraining =
    message.queueId >= writeQueueNums &&
    (replica.tables.keyEpochs.get(topic)?.guarded === true ||
      (staysInOneBrokerGroup(found.topic.attributes) && (message.sysFlag & SysFlag.QUEUE_BY_CALLER) === 0));
  const removedQueue = isDraining || message.queueId >= Math.max(readQueueNums, writeQueueNums);
  // A queue that has ever received a message has bounds, even if the topic has fewer queues now.
  if (
    writeQueueNums < 1 ||
    (removedQueue && !isDraining && replica.queues.bounds(topic, message.queueId) === null)
  ) {
    return refused(
      'parameter-illegal',
      `request queueId[${message.queueId}] is illegal, topic[${topic}] has ${writeQueueNums} write queues`,
    );
  }
  const half = isHalfMessage(message);
  const unsupported = half ? null : unsupportedFeature(message);
  if (unsupported !== null) {
    return refused('message-type-unsupported', unsupported);
  }
  const queueId = removedQueue
    ? // Producers keep using the old queues for up to 30 s after the queue count was reduced.
      message.queueId % writeQueueNums
    : message.queueId < 0
      ? random.nextInt(writeQueueNums)
      : message.queueId;
  const { topic: topicConfig, messages } = found;
  const { placement } = parts.topics;
  if (finishesWork && dependsOnPlacement(message)) placement.use(topic);
  if (group === null)
    return { type: 'target', topic, queueId, config: topicConfig, messages, half, placement };
  if (isDeadLetter(parts, message, group)) return deadLetterTarget(parts.topics, group.groupName, caller);
  return { type: 'target', topic, queueId, config: topicConfig, messages };
}

/** As `findSendTarget`, for a message that is only checked: no quota is charged for a new topic, and no placement is chosen. */
export function foreseenTarget(
  context: ServiceContext,
  parts: SendTargetParts,
  message: SentMessage,
  caller: Caller,
): SendTargetFound {
  const { topic } = message;
  if (topic.startsWith(RETRY_TOPIC_PREFIX))
    return refused('forbidden', 'a send to a retry topic cannot be checked');
  if (context.replica.topics.get(topic) === undefined && parts.topics.mayCreate(message)) {
    validateTopic(topic);
    const config = plainTopic(topic, 1, TopicPerm.read | TopicPerm.write);
    return (
      headerRefusal(message) ?? {
        type: 'target',
        topic,
        queueId: 0,
        config,
        messages: context.replica.proposer,
      }
    );
  }
  const found = findSendTarget(context, parts, message, caller);
  const { placement } = parts.topics;
  return found.type === 'refused'
    ? found
    : {
        ...found,
        placement: { sendRefusal: (config, features) => placement.spreadRefusal(config, features) },
      };
}

/** Of the outputs of steps and the messages of schedules, only the latter work in any broker group, unless they have a sharding key. */
function dependsOnPlacement({ properties }: SentMessage): boolean {
  return (
    valueOf(properties, JobProperty.SCHEDULE_NAME) === null ||
    valueOf(properties, MessageProperty.SHARDING_KEY) !== null
  );
}

/**
 * A retry that a consumer sends itself goes to the dead letter topic if its attempts are exhausted, or if the group
 * consumes in order, because such groups send only exhausted messages. A dead letter that an operator sends again is delivered.
 */
function isDeadLetter(parts: SendTargetParts, message: SentMessage, group: SubscriptionGroupView): boolean {
  const exhausted = message.reconsumeTimes > (message.maxReconsumeTimes ?? group.retryMaxTimes);
  const resent = message.producerGroup === DeadLetterResend.PRODUCER_GROUP;
  return exhausted || (!resent && parts.consumesInOrder(group.groupName));
}

/** Queue 0 of the group's dead letter topic, which is created on first use. */
export function deadLetterTarget(
  topics: TopicAutoCreation,
  groupName: string,
  caller: Caller,
): SendTargetFound {
  const topic = `${DLQ_TOPIC_PREFIX}${groupName}`;
  const found = topics.ensure(topic, 1, caller);
  if (found.type === 'refused') return found;
  return { type: 'target', topic, queueId: 0, config: found.topic, messages: found.messages };
}

/** The feature that prevents a message from being stored; null if there is none. */
function unsupportedFeature({ topic, sysFlag }: SentMessage): string | null {
  if (topic.startsWith(RETRY_TOPIC_PREFIX)) return null;
  return (sysFlag & SysFlag.TRANSACTION_MASK) === SysFlag.TRANSACTION_ROLLBACK
    ? 'a message that is rolled back cannot be sent'
    : null;
}
