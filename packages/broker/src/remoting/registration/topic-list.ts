import type { Clock } from '@ledgermq/platform';
import type { DataVersion } from '@ledgermq/protocol';
import { SharedEncoding } from '../../service/common/shared-encoding.ts';
import { RegistrationBody, type EncodedBody } from './registration-body.ts';
import type { RoutedTopics } from './routed-topics.ts';

/** Bounds the first registration, whose response shows whether the name server takes pages. */
const SHORT_LIST_TOPICS = 20_000;
/** Room in a long list beside the stored topics. */
const RETRY_TOPICS_MIN = 5_000;
/** Name servers refuse frames above 16 MiB. */
const LIST_BYTES_MAX = 15 * 1024 * 1024;
const TOPICS_PER_TURN = 2_000;
/** Added to the timestamp of a short list that omits topics, so that RocketMQ's name servers read the long one that follows. */
const SHORT_LIST_TIMESTAMP = 16;

export interface TopicListSource {
  readonly topics: RoutedTopics;
  readonly dataVersion: DataVersion;
  readonly permMask: number;
}

export interface TopicList extends EncodedBody {
  /** What did not fit. */
  readonly omits: 'nothing' | 'retry-topics' | 'stored-topics';
}

/**
 * Encodes as many topics as fit into one registration, once for all name servers: the stored ones, then the retry topics of the most
 * recently used consumer groups. Every name server accepts a short list. A long one has all stored topics that fit into a frame.
 */
export class TopicLists extends SharedEncoding<TopicListSource, TopicList> {
  constructor(clock: Pick<Clock, 'immediate'>, length: 'short' | 'long') {
    super(clock, {
      encode: (source) => encodeList(source, length),
      same: (one, other) => one.dataVersion === other.dataVersion && one.permMask === other.permMask,
    });
  }
}

function* encodeList(
  { topics, dataVersion, permMask }: TopicListSource,
  length: 'short' | 'long',
): Generator<void, TopicList> {
  const countMax = Math.max(SHORT_LIST_TOPICS, length === 'long' ? topics.storedCount + RETRY_TOPICS_MIN : 0);
  const body = new RegistrationBody(permMask);
  const isFull = (): boolean => body.count >= countMax || body.bytes >= LIST_BYTES_MAX;
  const end = (omits: TopicList['omits']): TopicList => {
    const shift = length === 'short' && omits !== 'nothing' ? SHORT_LIST_TIMESTAMP : 0;
    return { ...body.encode({ ...dataVersion, timestamp: dataVersion.timestamp + shift }), omits };
  };
  for (const topic of topics.stored()) {
    if (isFull()) return end('stored-topics');
    body.add(topic);
    if (body.count % TOPICS_PER_TURN === 0) yield;
  }
  for (const name of yield* topics.retryTopicsByUse()) {
    const topic = topics.get(name);
    if (topic === undefined) continue;
    if (isFull()) return end('retry-topics');
    body.add(topic);
    if (body.count % TOPICS_PER_TURN === 0) yield;
  }
  return end('nothing');
}
