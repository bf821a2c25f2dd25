import {
  addedLevels,
  defaultSubscriptionGroup,
  encodeDeliveryPolicy,
  encodeTopicQueues,
  PLACEMENT,
  readText,
  SystemTopic,
  TopicPerm,
  WAS_NOWHERE,
  type TopicQueues,
} from '@ledgermq/protocol';
import { DelayLevels } from '../../service/delay/delay-levels.ts';
import { FIRST_RETRY_LEVEL } from '../../service/send/send-back.ts';
import { writableQueues } from '../../service/keys/key-answer.ts';
import type { ProcessorParts, Processors } from './processor.ts';

type Name = 'LEDGERMQ_GET_TOPIC_QUEUES' | 'LEDGERMQ_GET_DELIVERY_POLICY';

const NO_QUEUES = { readQueues: 0, writeQueues: 0, messageType: 'UNSPECIFIED' };

/** What a gateway tells gRPC clients about a topic or a consumer group. */
export function clientConfigurationProcessors({ service, group }: ProcessorParts): Processors<Name> {
  const { context, topics, topicCreation } = service;
  const queuesOf = (name: string): TopicQueues => {
    const topic = topics.stored(name);
    if (topic === undefined) {
      const wanted = { topic: name, defaultTopic: SystemTopic.AUTO_CREATE_KEY, defaultTopicQueueNums: 1 };
      // Retry and dead letter topics are made by the broker alone.
      const creatable = !name.startsWith('%') && topicCreation.mayCreate(wanted);
      return { state: creatable ? 'creatable' : 'missing', ...NO_QUEUES };
    }
    const perm = topic.perm & context.config.brokerPermission;
    return {
      state: 'stored',
      readQueues: (perm & TopicPerm.read) === 0 ? 0 : topic.readQueueNums,
      writeQueues: writableQueues(context, name),
      messageType: topic.attributes['message.type'] ?? NO_QUEUES.messageType,
      ...(addedLevels(topic.attributes) > 0 && { hasAddedLevels: true }),
    };
  };
  const retryLevelsMs = (): number[] => {
    const levels = new DelayLevels(context.config.messageDelayLevel);
    const first = levels.clamp(FIRST_RETRY_LEVEL);
    return Array.from({ length: levels.max - first + 1 }, (_, i) => levels.delayMs(first + i));
  };
  return {
    LEDGERMQ_GET_TOPIC_QUEUES({ extFields }, { forwardedFor, connection }) {
      const name = readText(extFields, 'topic');
      if (extFields[WAS_NOWHERE] !== undefined && topics.stored(name) === undefined)
        service.missingTopics.asked(name, forwardedFor?.replace(/:\d+$/, '') ?? connection.remoteHost);
      // For a worker that may only send to the topic.
      const placement = topics.stored(name)?.attributes[PLACEMENT];
      return {
        extFields: {
          ...encodeTopicQueues(queuesOf(name)),
          ...(placement !== undefined && { [PLACEMENT]: placement }),
        },
      };
    },
    LEDGERMQ_GET_DELIVERY_POLICY({ extFields }) {
      const name = readText(extFields, 'consumerGroup');
      const config = group.groups.get(name) ?? defaultSubscriptionGroup(name);
      return {
        body: encodeDeliveryPolicy({
          ordered: config.consumeMessageOrderly,
          retries: config.retryMaxTimes,
          retryPolicy: config.retryPolicy ?? { type: 'CUSTOMIZED', next: retryLevelsMs() },
        }),
      };
    },
  };
}
