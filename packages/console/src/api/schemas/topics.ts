import { TOPIC_OPTIONS } from '@ledgermq/protocol';
import Type, { type Static } from 'typebox';
import { requestFields, responseFields } from './attributes.ts';
import { Backlog } from './backlogs.ts';
import { answer, CHANGE, count, flag, input, nullable, page, PAGING, SEARCH } from './common.ts';
import { TargetTopicName, text, time, TopicName } from './common.ts';

export const TopicPath = input({ topic: TopicName });

export const TopicsQuery = input({
  ...PAGING,
  ...SEARCH,
  all: Type.Optional(flag('Also the topics of the system, of retries and of dead letters.')),
  namesOnly: Type.Optional(flag('Leave the figures null, which is faster.')),
});

const STORED_EVER = 'Including those that have expired, so its increase is the rate of the topic.';

/** Null if a broker group does not tell them. */
const DETAILS = {
  size: nullable(
    Type.Object({
      bytes: count('Of its messages in one replica, with their headers.'),
      estimated: flag('Whether that was computed from the first and last 16 messages of some queue.'),
    }),
  ),
  oldestMessageAt: nullable(time('When the oldest message was stored.')),
  type: nullable(
    text('The messages that gRPC clients may send, such as `fifo`, `priority` or `unspecified`.'),
  ),
};

const FEATURES = responseFields(TOPIC_OPTIONS);

export const TopicSummary = Type.Object(
  {
    topic: Type.String(),
    queues: nullable(count('Those that get new messages, in all broker groups.')),
    messages: nullable(count('Stored messages.')),
    storedEver: nullable(count(STORED_EVER)),
    lastMessageAt: nullable(time('When the newest message was stored.')),
    ...DETAILS,
    features: nullable(
      Type.Object(FEATURES, { description: 'In the first broker group that it is not leaving.' }),
    ),
  },
  { title: 'TopicSummary' },
);
export type TopicSummary = Static<typeof TopicSummary>;

export const Topics = answer('Topics', page(TopicSummary));
export type Topics = Static<typeof Topics>;

export const TopicQueue = Type.Object(
  {
    brokerName: Type.String(),
    queueId: count('From 0 in each broker group.'),
    priority: nullable(count('The level that the queue stands for; null unless the topic has priorities.')),
    firstOffset: count('Of its oldest stored message.'),
    nextOffset: count('Of the next message that it stores.'),
    lastMessageAt: nullable(time('When its newest message was stored.')),
  },
  { title: 'TopicQueue' },
);
export type TopicQueue = Static<typeof TopicQueue>;

export const TopicReader = Type.Object(
  {
    group: Type.String(),
    lag: nullable(count('Messages of this topic that it has not consumed.')),
    oldestAgeMs: nullable(count('Age of the oldest of them.')),
    members: nullable(count('Connected consumers.')),
  },
  { title: 'TopicReader', description: 'Only the first 100 groups of a topic have figures.' },
);
export type TopicReader = Static<typeof TopicReader>;

export const Topic = answer('Topic', {
  topic: Type.String(),
  messages: count('Stored messages.'),
  storedEver: count(STORED_EVER),
  lastMessageAt: nullable(time('When the newest message was stored.')),
  ...DETAILS,
  brokers: Type.Array(
    Type.Object({
      brokerName: Type.String(),
      readQueues: count('Queues that consumers read.'),
      writeQueues: count('Queues that producers write.'),
      movingTo: nullable(
        text('Where the topic has moved from here. These queues only keep its old messages.'),
      ),
      readable: Type.Boolean(),
      writable: Type.Boolean(),
      retentionMs: nullable(
        count('Age at which messages expire; null for the retention of the broker group.'),
      ),
      type: text('The messages that gRPC clients may send, such as `fifo`, `priority` or `unspecified`.'),
      ...FEATURES,
      deduplicationWindowKeptMs: nullable(
        count(
          'For how long it has room for a key at the present rate; null without a window, or if it does not tell.',
        ),
      ),
    }),
  ),
  queues: Type.Array(TopicQueue, { description: 'The first 2,000.' }),
  groups: Type.Array(TopicReader),
  backlogs: Type.Array(Backlog),
});
export type Topic = Static<typeof Topic>;

const queues = Type.Integer({ description: 'Queues in each broker group.', minimum: 1, maximum: 1_024 });

const SETTINGS = {
  queues: Type.Optional(queues),
  ...requestFields(TOPIC_OPTIONS),
  colocateWith: Type.Optional(
    Type.String({
      ...TopicName,
      description:
        'Keeps it in the one broker group of this topic, and moves it there. With it, `oneBrokerGroup` cannot be false.',
    }),
  ),
};

export const NewTopic = input({
  topic: TargetTopicName,
  ...SETTINGS,
});
export type NewTopic = Static<typeof NewTopic>;

export const TopicUpdate = input(SETTINGS);
export type TopicUpdate = Static<typeof TopicUpdate>;

export const TopicChange = answer('TopicChange', {
  ...CHANGE,
  topic: Type.String(),
  messages: count('Messages that the topic had.'),
  groups: Type.Array(Type.String(), { description: 'The consumer groups that use it.' }),
});
export type TopicChange = Static<typeof TopicChange>;
