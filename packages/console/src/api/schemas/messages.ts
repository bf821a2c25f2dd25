import { isMsSince1970 } from '@ledgermq/admin';
import Type, { type Static } from 'typebox';
import { answer, count, flag, GroupName, input, nullable, page, PAGING, text, time } from './common.ts';
import { TopicName, withRule } from './common.ts';

/** Ids of producers are any text without spaces. */
export const MessageId = Type.String({
  description: 'The id that the producer assigned, or the `id` of one stored copy.',
  pattern: '^[!-~]+$',
  maxLength: 128,
  examples: ['7F00000100002A9F00000000000001F4'],
});
export const MessagePath = input({ id: MessageId });

export const optionalText = (description: string) =>
  Type.Optional(Type.String({ description, minLength: 1, maxLength: 1_024 }));
export const optionalTime = (description: string) =>
  Type.Optional(
    withRule(
      Type.Integer({ description: `${description} In ms since 1970.`, minimum: 0, maximum: 8.64e15 }),
      (ms) =>
        ms === 0 || isMsSince1970(ms) ? null : 'must be in milliseconds since 1970, such as 1798135200000',
    ),
  );
export const spanFault = ({
  since = 0,
  until = Infinity,
}: {
  readonly since?: number;
  readonly until?: number;
}) => (since > until ? 'has a since that is later than its until' : null);
export const exactTags = Type.Optional(
  flag(
    'Accept tags that look like a list, a pattern or a condition, such as `a,b`. Otherwise they are refused.',
  ),
);

const TIME_CURSOR = /^[0-9]{1,15}(\.[0-9]{1,15})?$/;

/** The query fields of a list that is too long to count, or that changes while it is read. */
export const CURSOR = {
  limit: PAGING.limit,
  cursor: Type.Optional(
    Type.String({ description: '`next` of the page before.', pattern: TIME_CURSOR.source }),
  ),
};
export const keyCursor = (description: string) =>
  Type.Optional(Type.String({ description, pattern: '^[\\w.-]+$', maxLength: 8_192 }));
export const next = nullable(text('The `cursor` of the next page; null on the last one.'));

export const Body = Type.Object(
  {
    kind: Type.Enum(['json', 'text', 'binary', 'compressed'], {
      description: 'After decompression. `compressed`: it is damaged or too large to decompress.',
    }),
    compression: nullable(Type.Enum(['zlib', 'gzip', 'lz4', 'zstd'])),
    storedBytes: count('Size as it is stored.'),
    bytes: count('Size after decompression.'),
    content: text('The text or, for the last two kinds, base64.'),
    truncated: flag('Whether `content` is only the beginning.'),
    masked: flag(
      'Whether `content` has masks. It is empty if the masked values cannot be told from the others.',
    ),
    protobuf: nullable(
      Type.Object(
        { type: text('The message type of its topic.'), problem: nullable(text('Why it is not decoded.')) },
        { description: 'Without a problem, `content` is ProtoJSON.' },
      ),
    ),
  },
  { title: 'Body' },
);
export type Body = Static<typeof Body>;

/** A stored copy, without its body. */
export const COPY = {
  id: text('Of this stored copy: its offsetMsgId.'),
  msgId: text('The id that the producer assigned, which all copies share.'),
  topic: text('To which it was sent.'),
  storedIn: text('Another topic while it waits, and for a retry or a dead letter.'),
  brokerName: Type.String(),
  queueId: count('From 0 in each broker group.'),
  queueOffset: count('Position in the queue.'),
  storedAt: time('When this copy was stored.'),
  tag: nullable(Type.String()),
  keys: Type.Array(Type.String()),
};
export const SUMMARY = { ...COPY, body: Body };

/** Its body is cut at 200 characters. */
export const MessageSummary = Type.Object(SUMMARY, { title: 'MessageSummary' });
export type MessageSummary = Static<typeof MessageSummary>;

export const MessagesQuery = withRule(
  input({
    topic: TopicName,
    key: optionalText(
      'Only those with this key, sharding key or deduplication key, also delayed ones, open transactions and dead letters.',
    ),
    tag: optionalText('Only these tags, such as `paid || sent`. Not with `key`.'),
    exactTags,
    since: optionalTime('Only those that were stored from then on.'),
    until: optionalTime('Only those that were stored before then.'),
    ...CURSOR,
    cursor: keyCursor('`next` of the page before.'),
  }),
  (query) =>
    query.key === undefined && query.cursor !== undefined && !TIME_CURSOR.test(query.cursor)
      ? 'has a cursor of another list'
      : spanFault(query),
);

export const Messages = answer('Messages', {
  items: Type.Array(MessageSummary, { description: 'The newest first.' }),
  next,
});
export type Messages = Static<typeof Messages>;

export const SearchQuery = input({
  text: Type.String({
    description: 'An id, key, sharding key or deduplication key.',
    minLength: 1,
    maxLength: 1_024,
  }),
  topic: Type.Optional(TopicName),
  after: Type.Optional(TopicName),
  cursor: keyCursor('`older` of the page before.'),
});

export const FoundMessages = answer('FoundMessages', {
  items: Type.Array(MessageSummary, { description: 'At most 50, the newest first.' }),
  older: nullable(text('As `cursor`, finds older messages with the key. Null if there are none.')),
  unsearchedTopics: count(
    'Without `topic`, one request searches all topics for a key, and 256 for the id of a producer, in the order of their names.',
  ),
  next: nullable(text('As `after`, searches the next topics. Null if none is left.')),
});
export type FoundMessages = Static<typeof FoundMessages>;

const TopicOfId = Type.Optional(
  Type.String({ ...TopicName, description: 'Saves the search for the id of a producer.' }),
);
export const MessageQuery = input({ topic: TopicOfId });

export const Step = Type.Object(
  {
    place: Type.Enum(['half', 'abandoned', 'delayed', 'topic', 'delayed-retry', 'retry', 'dead-letter']),
    id: text('Of the copy that was stored in this step.'),
    brokerName: Type.String(),
    time: time('When it was stored.'),
    text: text('The step in words.'),
  },
  { title: 'Step' },
);
export type Step = Static<typeof Step>;

const Property = Type.Object({
  name: Type.String(),
  value: Type.String(),
  system: flag('Whether a client library or a node has set it.'),
  masked: flag('Whether `value` is a mask.'),
});

/** The fields of a message that come from its properties. */
export const JOB = {
  priority: nullable(count('With which it was sent.')),
  deduplicationKey: nullable(text('By which its topic recognises duplicates.')),
  schedule: nullable(
    Type.Object({ name: text('Of the schedule that has sent it.'), plannedAt: time('Its planned time.') }),
  ),
};

export const Message = answer('Message', {
  ...SUMMARY,
  ...JOB,
  bornAt: time('When it was sent, by the clock of the producer.'),
  bornHost: Type.String(),
  shardingKey: nullable(Type.String()),
  failures: count('Failed deliveries before this copy.'),
  properties: Type.Array(Property),
  journey: Type.Array(Step, { description: 'Until it is in its topic. Each explanation continues it.' }),
});
export type Message = Static<typeof Message>;

export const Explanation = Type.Object(
  {
    group: Type.String(),
    state: Type.Enum([
      ...(['not-committed', 'rolled-back', 'not-due', 'recalled', 'not-reached', 'filtered'] as const),
      ...(['in-flight', 'waiting-for-retry', 'skipped', 'before-start', 'dead-letter', 'expired'] as const),
      ...(['handled', 'unknown'] as const),
    ]),
    answer: text('The state in one or two sentences.'),
    doubts: Type.Array(Type.String(), {
      description: 'What the nodes cannot know. Empty if it is certain.',
    }),
    remedy: nullable(text('What would make the group get it.')),
    command: nullable(text('The command for the remedy.')),
    time: nullable(time('When it is due or delivered again, or was skipped or became a dead letter.')),
    attempt: nullable(count('The delivery that is in flight or awaited, from 1.')),
    client: nullable(text('The consumer that has it, or the message that blocks it.')),
    expression: nullable(text('The filter that rejects it.')),
    blockedBy: nullable(text('The id of the message that the group must finish first.')),
    copyId: nullable(text('The copy that the answer is about.')),
    journey: Type.Array(Step, { description: 'With the retries and dead letters of this group.' }),
  },
  { title: 'Explanation' },
);
export type Explanation = Static<typeof Explanation>;

export const ExplanationsQuery = input({
  topic: TopicOfId,
  group: Type.Optional(Type.String({ ...GroupName, description: 'Default: all that consume the topic.' })),
  ...PAGING,
});

export const Explanations = answer('Explanations', {
  ...page(Explanation),
  topic: Type.String(),
  msgId: Type.String(),
});
export type Explanations = Static<typeof Explanations>;
