import { ELECTION_MS, isOwnProperty, pullQueue, refusalBy, type Pulled } from '@ledgermq/client/internal';
import { countText } from '@ledgermq/platform';
import {
  DeadLetterFailure,
  decodeSendResponseHeader,
  encodeSendHeaderV2,
  MessageProperty,
  plainTopic,
  PropertyPairs,
  RequestCode,
  ResponseCode,
  SysFlag,
  SystemTopic,
  TopicPerm,
  type MessageRecord,
} from '@ledgermq/protocol';
import { CommandError } from '../errors.ts';
import type { Progress } from '../task/task.ts';
import { lettersToCopy, withCopy, withRangeRead, type LetterRange } from './account.ts';
import type { Migration } from './migration.ts';
import { can } from './moves.ts';
import type { Side } from './side.ts';
import { endsOf, type BrokerSurvey } from './survey.ts';

/** After a crash, at most this many letters are copied again. */
const LETTERS_PER_SAVE = 100;
/** Longer properties leave no room for the time of the failure. */
const DATED_BYTES_MAX = 31_500;
/** Of the protocol's properties, those that say what the message is and where it came from. Others would delay it, or open a transaction. */
const KEPT: ReadonlySet<string> = new Set([
  MessageProperty.KEYS,
  MessageProperty.TAGS,
  MessageProperty.UNIQ_CLIENT_MESSAGE_ID_KEYIDX,
  MessageProperty.ORIGIN_MESSAGE_ID,
  MessageProperty.SHARDING_KEY,
  MessageProperty.BUYER_ID,
  MessageProperty.TRACE_CONTEXT,
  MessageProperty.RETRY_TOPIC,
  MessageProperty.DLQ_ORIGIN_TOPIC,
  MessageProperty.DLQ_ORIGIN_MESSAGE_ID,
  ...Object.values(DeadLetterFailure),
]);

/** Copies the dead letters of the source to the same topics of the target, in order. Returns their number. */
export async function copyLetters(migration: Migration, progress: Progress): Promise<number> {
  const { direction } = migration.state;
  const { source, target } = endsOf(await migration.survey(), direction);
  const sides = endsOf(migration, direction);
  const ranges = lettersToCopy(migration.state, source);
  const total = ranges.reduce((sum, { from, to }) => sum + to - from, 0);
  let copied = 0;
  for (const [at, origin] of source.brokers.entries()) {
    const destination = target.brokers[at % target.brokers.length];
    if (destination === undefined) continue;
    for (const range of ranges.filter(({ broker }) => broker === origin.name)) {
      const { topic } = range;
      if (!destination.topics.has(topic))
        await sides.target.putTopic(destination, plainTopic(topic, 1, TopicPerm.read | TopicPerm.write));
      const expected = copied + range.to - range.from;
      try {
        for await (const letter of lettersIn(sides.source, origin, range)) {
          const offset = await store(sides.target, destination.name, topic, letter);
          const copy = { broker: destination.name, topic, queueId: 0, offset };
          migration.state = withCopy(migration.state, { ...range, offset: letter.queueOffset }, copy);
          copied += 1;
          if (copied % LETTERS_PER_SAVE === 0) migration.save();
          progress(`${countText(copied)} of ${countText(total)}`);
        }
        // Only in LedgerMQ can single letters be deleted.
        if (origin.isRocketMQ && copied < expected) throw tooFew(range);
        migration.state = withRangeRead(migration.state, range);
      } finally {
        migration.save();
      }
    }
  }
  return copied;
}

/** RocketMQ 4 creates the topics of dead letters write-only. */
async function* lettersIn(
  side: Side,
  broker: BrokerSurvey,
  range: LetterRange,
): AsyncGenerator<MessageRecord> {
  const { topic, queueId } = range;
  const config = broker.topics.get(topic);
  const hidden = config === undefined || can(config.perm, TopicPerm.read) ? null : config;
  if (hidden !== null) await side.putTopic(broker, { ...hidden, perm: hidden.perm | TopicPerm.read });
  try {
    const queue = { topic, brokerName: broker.name, queueId };
    const options = { masterOnly: true, retryMs: ELECTION_MS };
    yield* wholeRange(range, (offset) => pullQueue(side.cluster, queue, offset, options));
  } finally {
    if (hidden !== null) await side.putTopic(broker, hidden);
  }
}

/**
 * The letters of a range, which may have gaps where some were deleted.
 *
 * @throws CommandError if the queue ends before the range: a slave that lags answers in place of a master that is away.
 */
export async function* wholeRange(
  range: LetterRange,
  pull: (offset: number) => Promise<Pick<Pulled, 'records' | 'nextOffset'>>,
): AsyncGenerator<MessageRecord> {
  for (let offset = range.from; offset < range.to;) {
    const { records, nextOffset } = await pull(offset);
    if (nextOffset <= offset) throw tooFew(range);
    yield* records.filter(({ queueOffset }) => queueOffset < range.to);
    offset = nextOffset;
  }
}

function tooFew({ broker, topic }: LetterRange): CommandError {
  return new CommandError(`${broker} returned too few letters of ${topic}; run the command again`);
}

/** Returns the offset of the copy. */
async function store(
  { cluster }: Side,
  brokerName: string,
  topic: string,
  record: MessageRecord,
): Promise<number> {
  const properties = new PropertyPairs(record.properties).remove(
    (name) => !isOwnProperty(name) && !KEPT.has(name),
  );
  // The copy gets a new store time.
  const isDated = properties.sizes().some(([name]) => name === DeadLetterFailure.SINCE);
  if (!isDated && properties.encode().length <= DATED_BYTES_MAX)
    properties.change([[DeadLetterFailure.SINCE, String(record.storeTimestamp)]]);
  const header = encodeSendHeaderV2({
    producerGroup: 'ledgermq_migrate',
    topic,
    defaultTopic: SystemTopic.AUTO_CREATE_KEY,
    defaultTopicQueueNums: 1,
    queueId: 0,
    sysFlag: record.sysFlag & (SysFlag.COMPRESSED | SysFlag.COMPRESSION_MASK | SysFlag.MULTI_TAGS),
    bornTimestamp: record.bornTimestamp,
    flag: record.flag,
    properties: properties.encode().toString(),
    reconsumeTimes: record.reconsumeTimes,
    unitMode: false,
    maxReconsumeTimes: null,
    batch: false,
    brokerName,
  });
  const options = {
    body: Buffer.from(record.body),
    masterOnly: true,
    retryMs: ELECTION_MS,
  };
  const answer = await cluster.askBroker(brokerName, RequestCode.SEND_MESSAGE_V2, header, options);
  // A copy that lacks its replicas does not count: the original is about to be switched off.
  if (answer.code !== ResponseCode.SUCCESS) throw refusalBy(brokerName, answer);
  return decodeSendResponseHeader(answer.extFields).queueOffset;
}
