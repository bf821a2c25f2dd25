import type { Buffer } from 'node:buffer';
import {
  createOffsetMsgId,
  decodeProperties,
  dlqTopicOf,
  MessageProperty,
  parseOffsetMsgId,
  ProtocolError,
  readRecord,
  retryTopicOf,
  SystemTopic,
  type CopyPlace,
  type JourneyQuery,
  type MessageRecord,
} from '@ledgermq/protocol';
import { isWaitingTopic, stillExists } from '../../machine/incarnation.ts';
import type { GroupPort, KeyLookupResult } from '../../replica/group-port.ts';
import type { Caller } from '../common/caller.ts';
import { waitFor, type Operation } from '../common/operation.ts';
import type { Refusal } from '../common/refusal.ts';
import type { ColdRecords } from '../pull/cold-records.ts';
import { keyOfAddress } from '../relocation/lease-copy-keys.ts';

export interface FoundCopy {
  readonly place: CopyPlace;
  readonly id: string;
  readonly record: Buffer;
  readonly message: MessageRecord;
  readonly properties: ReadonlyMap<string, string>;
}

export interface FoundCopies {
  /** In the order of the log. */
  readonly copies: readonly FoundCopy[];
  readonly indexed: boolean;
  readonly letterTopicDeleted: boolean;
}

/** Of one topic. The newest one is found whatever its size. */
const LIMITS = { begin: 0, end: Number.MAX_SAFE_INTEGER, countMax: 32, bytesMax: 1024 * 1024 } as const;

/** The copy with an id that a broker assigned; null if this one did not, or if it is not part of the journey. */
export function* namedCopy(
  replica: GroupPort,
  records: ColdRecords,
  query: JourneyQuery,
  caller: Caller,
): Operation<FoundCopy | Refusal | null> {
  const id = (query.copyId ?? query.msgId).toUpperCase();
  const address = addressIn(id);
  if (address === null) return null;
  const found = yield* records.find(address, caller);
  if (found.type === 'refused') return found;
  const copies =
    found.type === 'found'
      ? [copyOf(replica, found.record, query)]
      : yield* keptForLeases(replica, keyOfAddress(address), query);
  return copies.find((copy) => copy?.id === id) ?? null;
}

/** Messages that were stored again, because they were on lease when their part of the log was to be deleted. */
function* keptForLeases(replica: GroupPort, key: string, query: JourneyQuery): Operation<FoundCopy[]> {
  if (replica.topics.get(SystemTopic.LEASED) === undefined) return [];
  const unwrapped = (record: Buffer): FoundCopy | null => copyOf(replica, readRecord(record, 0).body, query);
  const lookup = {
    ...{ ...LIMITS, topic: SystemTopic.LEASED, key, uniqKeyOnly: false },
    isHidden: (record: Buffer) => unwrapped(record) === null,
  };
  const found = yield* waitFor<KeyLookupResult | null>((done) => replica.keys.findByKey(lookup, done));
  return (found?.records ?? []).flatMap((record) => unwrapped(record) ?? []);
}

/** The newest copies with a producer's id in all topics that a message passes, including those that readers no longer get. */
export function* copiesWithId(replica: GroupPort, key: string, query: JourneyQuery): Operation<FoundCopies> {
  const { consumerGroup } = query;
  const letters = consumerGroup === undefined ? null : dlqTopicOf(consumerGroup);
  const { HALF, CHECK_MAX_TIME, SCHEDULE, TIMER } = SystemTopic;
  const topics = new Set<string>([HALF, CHECK_MAX_TIME, SCHEDULE, TIMER, query.topic]);
  if (consumerGroup !== undefined) topics.add(retryTopicOf(consumerGroup)).add(dlqTopicOf(consumerGroup));
  const copies: FoundCopy[] = [];
  let indexed = !replica.monitor.longWork().some(({ work }) => work === 'key-index');
  let letterTopicDeleted = false;
  for (const topic of topics) {
    const lookup = {
      ...{ ...LIMITS, topic, key, uniqKeyOnly: true },
      isHidden: (record: Buffer) => copyOf(replica, record, query) === null,
      // The index still has the records of a deleted topic.
      onUnreadable: (address: number): void => {
        const isGone = address >= replica.logRange().start && !stillExists(replica.topics, topic, address);
        letterTopicDeleted ||= topic === letters && isGone;
      },
    };
    const found = yield* waitFor<KeyLookupResult | null>((done) => replica.keys.findByKey(lookup, done));
    indexed &&= found !== null;
    copies.push(...(found?.records ?? []).flatMap((record) => copyOf(replica, record, query) ?? []));
  }
  for (const kept of yield* keptForLeases(replica, key, query))
    if (!copies.some(({ id }) => id === kept.id)) copies.push(kept);
  copies.sort((a, b) => a.message.physicalOffset - b.message.physicalOffset);
  return { copies, indexed, letterTopicDeleted };
}

/** Null for a record of another topic or group, which the sender of the request may not be allowed to see. */
function copyOf(replica: GroupPort, record: Buffer, query: JourneyQuery): FoundCopy | null {
  const message = readRecord(record, 0);
  const properties = decodeProperties(message.properties);
  const waits = isWaitingTopic(message.topic);
  const destination = waits ? (properties.get(MessageProperty.REAL_TOPIC) ?? '') : message.topic;
  if (!stillExists(replica.topics, destination, message.physicalOffset)) return null;
  const place = placeOf(message.topic, destination, properties.get(MessageProperty.RETRY_TOPIC), query);
  if (place === null) return null;
  const { host, port } = message.storeHost;
  return { place, id: createOffsetMsgId(host, port, message.physicalOffset), record, message, properties };
}

function placeOf(
  storedIn: string,
  destination: string,
  origin: string | undefined,
  { topic, consumerGroup }: JourneyQuery,
): CopyPlace | null {
  if (destination === topic) {
    if (storedIn === topic) return 'topic';
    if (storedIn === SystemTopic.HALF) return 'half';
    return storedIn === SystemTopic.CHECK_MAX_TIME ? 'abandoned' : 'delayed';
  }
  if (consumerGroup === undefined || origin !== topic) return null;
  if (destination === retryTopicOf(consumerGroup))
    return storedIn === destination ? 'retry' : 'delayed-retry';
  return storedIn === dlqTopicOf(consumerGroup) ? 'dead-letter' : null;
}

function addressIn(id: string): number | null {
  try {
    return parseOffsetMsgId(id).offset;
  } catch (error) {
    if (error instanceof ProtocolError) return null;
    throw error;
  }
}
