import { TAG_EXPRESSION_LENGTH_MAX } from '@ledgermq/protocol';
import Type, { type Static } from 'typebox';
import {
  answer,
  BrokerName,
  CHANGE,
  ChangeQuery,
  count,
  flag,
  GroupName,
  input,
  nullable,
  TargetTopicName,
  text,
  time,
  TopicName,
  withRule,
} from './common.ts';
import { exactTags, JOB, MessageId } from './messages.ts';

const DAY_MS = 86_400_000;
const Encoding = Type.Enum(['utf8', 'base64'], { description: 'Of `body`.' });
const word = (description: string) => Type.String({ description, minLength: 1, maxLength: 1_024 });
const ms = (description: string, minimum: number, maximum: number) =>
  Type.Optional(Type.Integer({ description, minimum, maximum }));

/** The fields of a message that a schedule can have too. */
export const CONTENT = {
  body: Type.String({
    description: 'Send JSON as a string, with its quotes escaped.',
    minLength: 1,
    examples: ['{"order":7}'],
  }),
  encoding: Type.Optional(Encoding),
  tag: Type.Optional(word('By which consumers can filter.')),
  keys: Type.Optional(Type.Array(word('By which the message can be found.'), { maxItems: 32 })),
  properties: Type.Optional(Type.Record(Type.String(), Type.String(), { maxProperties: 128 })),
  shardingKey: Type.Optional(word('Messages with the same one go to the same queue, in order.')),
  priority: Type.Optional(
    Type.Integer({
      description:
        'Higher ones are delivered first. The topic needs `priorityLevels`; a number above its highest level counts as that.',
      minimum: 0,
      maximum: 2 ** 31 - 1,
    }),
  ),
};

export const SendPath = input({ topic: TargetTopicName });

const SendId = Type.Optional(
  Type.String({
    description:
      'A dry run returns it. Sends of that message with it may be repeated, and store the message once.',
    pattern: '^[0-9A-F]{32}\\.[0-9a-f]{16}\\.[\\w-]+$',
    maxLength: 1_024,
  }),
);

export const SendQuery = input({ ...ChangeQuery.properties, sendId: SendId });

export const NewMessage = input({
  ...CONTENT,
  deduplicationKey: Type.Optional(
    word(
      'Within its `deduplicationWindowMs`, the topic stores one message with this key, so the request may be repeated.',
    ),
  ),
  brokerName: Type.Optional(BrokerName),
  delayMs: ms('Deliver it after this time.', 0, 366 * DAY_MS),
  copyOf: Type.Optional(
    Type.String({
      ...MessageId,
      description: 'The `id` of the stored message whose values replace the masks.',
    }),
  ),
});
export type NewMessage = Static<typeof NewMessage>;

const Sent = Type.Object({
  msgId: Type.String(),
  offsetMsgId: text('The id of the stored copy.'),
  brokerName: Type.String(),
  queueId: count('From 0 in each broker group.'),
  queueOffset: Type.Integer({ description: 'Means nothing for a delayed message.' }),
  sendStatus: text('`SEND_OK`, unless a fixed master could not wait for its disk or its slave.'),
  attempts: count('More than one after a failover. The message is stored once.'),
  duplicate: flag(
    'True if it was not stored, because another message had its `deduplicationKey`. The place and `offsetMsgId` are then those of the other.',
  ),
});

/** A dry run has only `sendId` and the fields of a change. */
export const SentMessage = answer('SentMessage', {
  ...Type.Partial(Sent).properties,
  sendId: SendId,
  ...CHANGE,
});
export type SentMessage = Static<typeof SentMessage>;

export const SubscriptionPath = input({ group: GroupName, topic: TopicName });

export const Receive = input({
  max: Type.Optional(Type.Integer({ description: 'Default 1.', minimum: 1, maximum: 256 })),
  waitMs: ms('How long to wait for a message. Default 0.', 0, 20_000),
  leaseMs: ms(
    'Without an acknowledgement it is delivered again after this time. Default 30,000.',
    1_000,
    DAY_MS,
  ),
  tags: Type.Optional(
    Type.String({
      description:
        'Only these, such as `paid || sent`. The group skips what none of its members has asked for lately.',
      minLength: 1,
      maxLength: TAG_EXPRESSION_LENGTH_MAX,
    }),
  ),
  exactTags,
  start: Type.Optional(
    Type.Enum(['first', 'last'], { description: 'Where a new group begins. Default `first`.' }),
  ),
});
export type Receive = Static<typeof Receive>;

export const ReceivedMessage = Type.Object(
  {
    receipt: text('Names the lease.'),
    attempt: count('1 for the first delivery.'),
    msgId: Type.String(),
    brokerName: Type.String(),
    queueId: count('From 0 in each broker group.'),
    queueOffset: count('Position in the queue.'),
    storedAt: time('When it was stored.'),
    tag: nullable(Type.String()),
    keys: Type.Array(Type.String()),
    ...JOB,
    properties: Type.Record(Type.String(), Type.String()),
    body: nullable(text('Null if it cannot be decompressed, or cannot be masked.')),
    encoding: Encoding,
    masked: flag('Whether the console has masked values in the body or the properties.'),
  },
  { title: 'ReceivedMessage' },
);
export type ReceivedMessage = Static<typeof ReceivedMessage>;

export const ReceivedMessages = answer('ReceivedMessages', {
  items: Type.Array(ReceivedMessage, { description: 'Empty in a dry run.' }),
  ...CHANGE,
});
export type ReceivedMessages = Static<typeof ReceivedMessages>;

export const Settle = withRule(
  input({
    receipts: Type.Array(
      Type.String({
        description: 'The `receipt` of a received message, unchanged.',
        pattern: '^[0-9]{1,9}\\.[0-9]{1,15}\\.[0-9]{1,16}\\.[A-Za-z0-9_-]{1,340}$',
        examples: ['0.0.1.YnJva2VyLWE'],
      }),
      { minItems: 1, maxItems: 1_024 },
    ),
    action: Type.Optional(
      Type.Enum(['acknowledge', 'retry', 'extend', 'release', 'throttle', 'dead-letter'], {
        description:
          'Default `acknowledge`. After `release` the attempt does not count. `throttle` also pauses the group in this topic.',
      }),
    ),
    ms: ms(
      'The delay of a retry, the new time of the lease, or the pause of a throttle: by default a second, and at most an hour.',
      0,
      DAY_MS,
    ),
    error: Type.Optional(word('What went wrong; it is stored with a dead letter.')),
  }),
  ({ action = 'acknowledge', ms: given, error }) => {
    if (error !== undefined && (action === 'acknowledge' || action === 'extend' || action === 'throttle'))
      return `has an error, which ${action} does not take; for a failure, set action to retry or dead-letter`;
    if (given !== undefined && (action === 'acknowledge' || action === 'dead-letter'))
      return `has ms, which ${action} does not take; set action to retry, extend or release`;
    return null;
  },
);
export type Settle = Static<typeof Settle>;

export const Settled = answer('Settled', {
  results: Type.Array(Type.Enum(['done', 'dead-letter', 'stale']), {
    description:
      'For each receipt. `stale`: the lease had ended, and another consumer may have the message. Empty in a dry run.',
  }),
  ...CHANGE,
});
export type Settled = Static<typeof Settled>;
