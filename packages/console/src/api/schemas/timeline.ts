import { TIMELINE_LIMIT, TIMELINE_LIMIT_MAX } from '@ledgermq/client/internal';
import Type, { type Static } from 'typebox';
import { answer, flag, input, nullable, text, time, TopicName, withRule } from './common.ts';
import { Explanation, keyCursor, optionalTime, spanFault } from './messages.ts';

export const TimelineQuery = withRule(
  input({
    key: Type.String({
      description: 'A key, sharding key or deduplication key.',
      ...{ minLength: 1, maxLength: 1_024, examples: ['order-4711'] },
    }),
    topic: Type.Optional(Type.String({ ...TopicName, description: 'Only its messages, and their outputs.' })),
    since: optionalTime('Only what was stored from then on.'),
    until: optionalTime('Only what was stored before then.'),
    limit: Type.Optional(
      Type.Integer({
        description: `Messages with the key, the newest ones. Default: ${TIMELINE_LIMIT}.`,
        ...{ minimum: 1, maximum: TIMELINE_LIMIT_MAX },
      }),
    ),
    cursor: keyCursor('`earlier` of a page, to get the page before it.'),
  }),
  spanFault,
);

const preview = nullable(text('The first 200 bytes of the body, masked. Null if it is no text.'));

export const TimelineGroup = Type.Object(
  {
    ...Explanation.properties,
    error: nullable(text('Of the last failure, if the nodes have recorded one.')),
    nextRetryAt: nullable(time('When it is delivered again, if it waits for a retry.')),
    deadLetterId: nullable(text('If it is a dead letter that is still stored.')),
    resent: flag('Whether a dead letter of it was sent again.'),
    correction: nullable(
      Type.Object(
        { id: text('Of the corrected copy.'), preview },
        { description: 'The state is about this body.' },
      ),
    ),
    replayed: flag('Whether a replay has delivered it again.'),
  },
  { title: 'TimelineGroup' },
);
export type TimelineGroup = Static<typeof TimelineGroup>;

export const TimelineMessage = Type.Object(
  {
    topic: text('To which it was sent.'),
    msgId: text('The id that the producer assigned, which all copies share.'),
    id: text(
      'Of its copy in the topic or, without one, of the copy that waits, or of a retry or dead letter.',
    ),
    brokerName: Type.String(),
    time: time('When its first copy was stored.'),
    state: Type.Enum(['stored', 'not-due', 'recalled', 'not-committed', 'rolled-back', 'unknown']),
    timer: nullable(Type.Object({ id: text('Of the pending timer.'), dueAt: time('When it is due.') })),
    tags: nullable(Type.String()),
    keys: Type.Array(Type.String()),
    shardingKey: nullable(Type.String()),
    deduplicationKey: nullable(Type.String()),
    hasKey: flag('False for an output that does not have the key itself.'),
    emittedBy: nullable(text('The `msgId` of the input from which a step emitted it.')),
    preview,
    groups: Type.Array(TimelineGroup, { description: 'Empty until it has reached its topic.' }),
  },
  { title: 'TimelineMessage' },
);
export type TimelineMessage = Static<typeof TimelineMessage>;

export const Timeline = answer('Timeline', {
  key: Type.String(),
  items: Type.Array(TimelineMessage, { description: 'The oldest first, and pending timers last.' }),
  earlier: nullable(text('The `cursor` of the page with earlier messages; null if there are none.')),
});
export type Timeline = Static<typeof Timeline>;
