import { countOf, listed } from '@ledgermq/platform';
import { DLQ_TOPIC_PREFIX, SystemTopic } from '@ledgermq/protocol';
import { missingAccess, missingGroups, movesOf, phaseOf, type Phase } from './moves.ts';
import type { LetterRecord, MigrationState } from './state.ts';
import { endsOf, isAbandoned, namesIn, readersIn } from './survey.ts';
import type { BrokerSurvey, ClusterSurvey, Offsets, QueueBounds, Reader, Survey } from './survey.ts';

/** Something that would be lost if the source stopped now. */
export interface Remainder {
  readonly kind:
    | 'not-moved'
    | 'unconsumed'
    | 'unread'
    | 'timers'
    | 'open-transactions'
    | 'parked-transactions'
    | 'dead-letters';
  /** What ends it: time, the copying of dead letters, or only the operator. */
  readonly ends: 'waiting' | 'copying' | 'operator';
  readonly topic: string | null;
  readonly count: number;
  readonly text: string;
}

export interface TopicCount {
  readonly topic: string;
  readonly ordered: boolean;
  readonly phase: Phase;
  /** Stored messages. */
  readonly rocketmq: number;
  readonly ledgermq: number;
  /** Messages in the source that a group has not consumed, summed over the groups. */
  readonly unconsumed: number;
}

/** Dead letters that have to be copied. */
export interface LetterRange {
  readonly broker: string;
  readonly topic: string;
  readonly queueId: number;
  readonly from: number;
  readonly to: number;
}

/** Everything that the source of the migration still has to give. */
export function remaindersOf(state: MigrationState, survey: Survey): Remainder[] {
  const { source } = endsOf(survey, state.direction);
  return [...notMoved(state, survey), ...inQueues(state, source), ...inBrokers(state, source)];
}

function notMoved(state: MigrationState, survey: Survey): Remainder[] {
  const { source, target } = endsOf(survey, state.direction);
  const command = `\`ledgermq migrate ${state.direction === 'in' ? 'start' : 'rollback'}\``;
  const { users, acls } = state.direction === 'in' ? missingAccess(survey) : { users: [], acls: [] };
  const missing = {
    topic: movesOf(state, survey).flatMap((move) => (phaseOf(move) === 'moved' ? [] : move.topic)),
    'consumer group': [...new Set(missingGroups(source, target).map(({ config }) => config.groupName))],
    user: users.map(({ username = '' }) => username),
    'access list': acls.map(({ subject = '' }) => subject),
  };
  return Object.entries(missing)
    .filter(([, names]) => names.length > 0)
    .map(([noun, names]) => ({
      kind: 'not-moved',
      ends: 'operator',
      topic: null,
      count: names.length,
      text: `${countOf(names.length, noun)} not moved to ${target.name} yet (${listed(names)}); run ${command}`,
    }));
}

function inQueues(state: MigrationState, source: ClusterSurvey): Remainder[] {
  const readersOf = readersIn(source);
  const letters = new Map<string, number>();
  for (const { topic, from, to } of lettersToCopy(state, source))
    letters.set(topic, (letters.get(topic) ?? 0) + to - from);
  return namesIn(source, ({ queues }) => queues.keys())
    .filter((topic) => !state.abandonedTopics.includes(topic))
    .flatMap((topic): Remainder[] => {
      const readers = readersOf(topic);
      if (readers.length > 0) {
        return readers
          .filter(({ group }) => !isAbandoned(state, group, topic))
          .map((reader) => unconsumed(source, topic, reader));
      }
      if (topic.startsWith(DLQ_TOPIC_PREFIX)) {
        const count = letters.get(topic) ?? 0;
        const text = `${countOf(count, 'dead letter')} of ${topic.slice(DLQ_TOPIC_PREFIX.length)} to copy`;
        return [{ kind: 'dead-letters', ends: 'copying', topic, count, text }];
      }
      const count = storedIn(source, topic);
      const text = `${topic} has ${countOf(count, 'message')} in ${source.name} and no known consumer; start one, or give --abandon-topic ${topic}`;
      return [{ kind: 'unread', ends: 'operator', topic, count, text }];
    })
    .filter(({ count }) => count > 0);
}

function unconsumed(
  { name, brokers }: ClusterSurvey,
  topic: string,
  { group, broadcasting }: Reader,
): Remainder {
  const count = sum(brokers, ({ queues, offsets, members }) => {
    const lag = (known: Offsets | undefined): number =>
      sum(queues.get(topic) ?? [], ({ queueId, minOffset, maxOffset }) =>
        Math.max(0, maxOffset - Math.max(minOffset, known?.get(queueId) ?? 0)),
      );
    if (!broadcasting) return lag(offsets.get(topic)?.get(group));
    const ofMembers = members.get(group)?.offsets.get(topic) ?? [];
    return ofMembers.length === 0 ? lag(undefined) : Math.max(...ofMembers.map(lag));
  });
  const isAbsent = brokers.every(({ members }) => members.get(group)?.topics.includes(topic) !== true);
  const remedy = isAbsent
    ? `, and no member subscribes to it; start one, or give --abandon-group ${group}@${topic}`
    : '';
  const text = `${group} has not consumed ${countOf(count, 'message')} of ${topic} in ${name}${remedy}`;
  return { kind: 'unconsumed', ends: 'waiting', topic, count, text };
}

function inBrokers(state: MigrationState, { brokers }: ClusterSurvey): Remainder[] {
  const parkedTopic = SystemTopic.CHECK_MAX_TIME;
  return brokers
    .flatMap(({ name, timers, openTransactions, parkedTransactions }): Remainder[] => [
      {
        kind: 'timers',
        ends: 'waiting',
        topic: null,
        count: timers,
        text: `${name} has ${countOf(timers, 'delayed message')} to deliver, including retries`,
      },
      {
        kind: 'open-transactions',
        ends: 'waiting',
        topic: null,
        count: openTransactions,
        text: `${name} has up to ${countOf(openTransactions, 'open transaction')}`,
      },
      {
        kind: 'parked-transactions',
        ends: 'operator',
        topic: parkedTopic,
        count: state.abandonedTopics.includes(parkedTopic) ? 0 : parkedTransactions,
        text: `${name} has given up on ${countOf(parkedTransactions, 'transaction')}; decide on them, then give --abandon-topic ${parkedTopic}`,
      },
    ])
    .filter(({ count }) => count > 0);
}

/** Dead letters that a group consumes are waited for instead. Copies do not go back to where they came from. */
export function lettersToCopy(state: MigrationState, source: ClusterSurvey): LetterRange[] {
  const readersOf = readersIn(source);
  const isCopied = (topic: string): boolean =>
    topic.startsWith(DLQ_TOPIC_PREFIX) &&
    !state.abandonedTopics.includes(topic) &&
    readersOf(topic).length === 0;
  return source.brokers.flatMap(({ name: broker, queues }) =>
    [...queues]
      .filter(([topic]) => isCopied(topic))
      .flatMap(([topic, bounds]) =>
        bounds.flatMap((queue) =>
          uncopied(letterRecord(state, { broker, topic, queueId: queue.queueId }), queue),
        ),
      ),
  );
}

function uncopied(
  { next, arrived, ...queue }: LetterRecord,
  { minOffset, maxOffset }: QueueBounds,
): LetterRange[] {
  const ranges: LetterRange[] = [];
  let from = Math.max(minOffset, next);
  for (const [start, end] of [...arrived, [maxOffset, maxOffset] as const]) {
    const to = Math.min(start, maxOffset);
    if (from < to) ranges.push({ ...queue, from, to });
    from = Math.max(from, end);
  }
  return ranges;
}

type LetterQueue = Pick<LetterRecord, 'broker' | 'topic' | 'queueId'>;

function letterRecord({ letters }: MigrationState, { broker, topic, queueId }: LetterQueue): LetterRecord {
  const known = letters.find(
    (one) => one.broker === broker && one.topic === topic && one.queueId === queueId,
  );
  return known ?? { broker, topic, queueId, next: 0, arrived: [] };
}

/** Records that a dead letter has been copied. */
export function withCopy(
  state: MigrationState,
  letter: LetterQueue & { readonly offset: number },
  copy: LetterQueue & { readonly offset: number },
): MigrationState {
  const [from, to] = [letterRecord(state, letter), letterRecord(state, copy)];
  const last = to.arrived.at(-1);
  const arrived =
    last?.[1] === copy.offset
      ? [...to.arrived.slice(0, -1), [last[0], copy.offset + 1] as const]
      : [...to.arrived, [copy.offset, copy.offset + 1] as const];
  const others = state.letters.filter((one) => one !== from && one !== to);
  return { ...state, letters: [...others, { ...from, next: letter.offset + 1 }, { ...to, arrived }] };
}

/** Records that a range has no further letters. */
export function withRangeRead(state: MigrationState, range: LetterRange): MigrationState {
  const record = letterRecord(state, range);
  return {
    ...state,
    letters: [...state.letters.filter((one) => one !== record), { ...record, next: range.to }],
  };
}

/** Changes whenever a message is stored in a queue. A message that moves on between two requests of a survey is not seen by it. */
export function messagesEverIn({ brokers }: ClusterSurvey): number {
  return sum(brokers, ({ queues }) => sum([...queues.values()].flat(), ({ maxOffset }) => maxOffset));
}

export function storedIn({ brokers }: ClusterSurvey, topic: string): number {
  return sum(brokers, ({ queues }: BrokerSurvey) =>
    sum(queues.get(topic) ?? [], ({ minOffset, maxOffset }) => maxOffset - minOffset),
  );
}

/** By topic. */
export function unconsumedIn(remainders: readonly Remainder[]): Map<string, number> {
  const counts = new Map<string, number>();
  for (const { kind, topic, count } of remainders) {
    if (kind === 'unconsumed' && topic !== null) counts.set(topic, (counts.get(topic) ?? 0) + count);
  }
  return counts;
}

export function topicCounts(state: MigrationState, survey: Survey): TopicCount[] {
  const left = unconsumedIn(remaindersOf(state, survey));
  const ordered = new Set(state.ordered);
  return movesOf(state, survey).map((move) => ({
    topic: move.topic,
    ordered: ordered.has(move.topic),
    phase: phaseOf(move),
    rocketmq: storedIn(survey.rocketmq, move.topic),
    ledgermq: storedIn(survey.ledgermq, move.topic),
    unconsumed: left.get(move.topic) ?? 0,
  }));
}

function sum<Item>(items: readonly Item[], count: (item: Item) => number): number {
  return items.reduce((total, item) => total + count(item), 0);
}
