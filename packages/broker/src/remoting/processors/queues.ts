import { Buffer } from 'node:buffer';
import {
  decodeConsumeQueueHeader,
  decodeDeleteLettersHeader,
  decodeMaxOffsetHeader,
  decodeQueryMessageHeader,
  decodeQueueHeader,
  decodeSearchOffsetHeader,
  encodeConsumeQueueEntries,
  encodeOffsetHeader,
  encodeQueryMessageResponseHeader,
  encodeTimestampHeader,
  KEY_INDEX_BUILDING,
  readOffset,
  ResponseCode,
  SEARCH_AGO_MS,
  WRITE_PROBE,
  WRITES_HEALTHY,
  WRITES_SLOW,
} from '@ledgermq/protocol';
import type { KeyLookupResult } from '../../replica/group-port.ts';
import { refused } from '../../service/common/refusal.ts';
import { TagFilter } from '../../service/filter/tag-filter.ts';
import type { RecordFound } from '../../service/pull/cold-records.ts';
import { TagSearch, type TaggedRecords } from '../../service/pull/tag-search.ts';
import { WriteProbe } from '../../service/send/write-probe.ts';
import { deleteLetters, isDeletedLetter } from '../../service/topics/deleted-letters.ts';
import { answer, answering, type Reply } from '../request/reply.ts';
import type { ProcessorParts, Processors } from './processor.ts';
import { perform } from '../../service/common/operation.ts';

type Name =
  | 'GET_MAX_OFFSET'
  | 'GET_MIN_OFFSET'
  | 'SEARCH_OFFSET_BY_TIMESTAMP'
  | 'GET_EARLIEST_MSG_STORETIME'
  | 'QUERY_CONSUME_QUEUE'
  | 'VIEW_MESSAGE_BY_ID'
  | 'QUERY_MESSAGE'
  | 'LEDGERMQ_DELETE_LETTERS';

/** Store time returned for a queue without messages. */
const NO_MESSAGE = -1;
const ENTRIES_MAX = 1_000;
/** RocketMQ's `maxMsgsNumBatch` and, for queries by unique key, `defaultQueryMaxNum`. */
const QUERY_COUNT_MAX = 64;
const UNIQ_KEY_QUERY_COUNT = 32;
/** Field of a query, from RocketMQ 5.4: its key is one of KEYS (`K`), a UNIQ_KEY (`U`) or a tag (`T`). */
const INDEX_TYPE = 'indexType';
/** Clients accept frames of up to 16 MiB, and one message may have `maxMessageSize`. */
const QUERY_BYTES_MAX = 8 * 1024 * 1024;

/**
 * Positions in queues, and stored messages. As in RocketMQ, a queue that has never received a message is treated as empty,
 * because consumers ask before the first message.
 */
export function queueProcessors({ service, group, clock }: ProcessorParts): Processors<Name> {
  const { queues } = group;
  const writes = new WriteProbe(group, service.counters, clock);
  const tags = new TagSearch(group, service.records, clock);
  return {
    GET_MAX_OFFSET({ extFields }) {
      const { topic, queueId } = decodeMaxOffsetHeader(extFields);
      const offset = queues.bounds(topic, queueId)?.maxOffset ?? 0;
      if (extFields[WRITE_PROBE] === undefined) return offsetReply(offset);
      return writes.check().then((isHealthy) => ({
        extFields: {
          ...encodeOffsetHeader({ offset }),
          [WRITE_PROBE]: isHealthy ? WRITES_HEALTHY : WRITES_SLOW,
        },
      }));
    },
    GET_MIN_OFFSET({ extFields }) {
      const { topic, queueId } = decodeQueueHeader(extFields);
      return offsetReply(queues.bounds(topic, queueId)?.minOffset ?? 0);
    },
    SEARCH_OFFSET_BY_TIMESTAMP({ extFields }) {
      const { topic, queueId, timestamp, boundaryType } = decodeSearchOffsetHeader(extFields);
      const known = queues.bounds(topic, queueId) !== null;
      const agoMs = Number(extFields[SEARCH_AGO_MS]);
      const time = agoMs > 0 ? Math.max(0, clock.now() - agoMs) : timestamp;
      return offsetReply(known ? queues.findOffsetByTime(topic, queueId, time, boundaryType) : 0);
    },
    GET_EARLIEST_MSG_STORETIME({ extFields }) {
      const { topic, queueId } = decodeQueueHeader(extFields);
      const bounds = queues.bounds(topic, queueId);
      const stored = bounds === null ? null : queues.storeTimestampAt(topic, queueId, bounds.minOffset);
      return { extFields: encodeTimestampHeader({ timestamp: stored ?? NO_MESSAGE }) };
    },
    /** Where the messages of a queue are in the log, and which of them a group's tags select. */
    QUERY_CONSUME_QUEUE({ extFields }) {
      const { topic, queueId, index, count, consumerGroup } = decodeConsumeQueueHeader(extFields);
      const bounds = queues.bounds(topic, queueId);
      if (bounds === null) {
        return refused('failed', `${queueId}@${topic} is not exist! It has not received a message.`);
      }
      const members = consumerGroup === null ? undefined : service.clients.consumerGroup(consumerGroup);
      const subscription = members?.subscriptions.get(topic) ?? null;
      const filter = subscription === null ? null : TagFilter.of(subscription);
      const from = Math.max(index, bounds.minOffset);
      const found = queues.entries(topic, queueId, from, Math.max(0, Math.min(count, ENTRIES_MAX)));
      const entries = found.map(({ physicalOffset, bytes, tagsCode }) => ({
        physicOffset: physicalOffset,
        physicSize: bytes,
        tagsCode,
        eval: subscription !== null && (filter?.mayMatch(tagsCode) ?? true),
      }));
      const { minOffset: minQueueIndex, maxOffset: maxQueueIndex } = bounds;
      return { body: encodeConsumeQueueEntries({ subscription, minQueueIndex, maxQueueIndex, entries }) };
    },
    /** A single message by its log address, which is part of every message id. */
    VIEW_MESSAGE_BY_ID({ extFields }, context) {
      const offset = readOffset(extFields, 'offset');
      const settle = answering<RecordFound>(context, (found) => {
        if (found.type === 'found') return { body: found.record };
        return refused('message-missing', `can not find message by the offset, ${offset}`);
      });
      perform(service.records.findUnexpired(offset, context), settle);
    },
    /**
     * The newest messages with a key or tag in a range of store times, in log order. RocketMQ compares only hash codes and leaves the
     * rest to the client. Here every returned message has the key.
     */
    QUERY_MESSAGE({ extFields }, context) {
      const header = decodeQueryMessageHeader(extFields);
      const { topic, key, beginTimestamp: begin, endTimestamp: end, maxNum } = header;
      const indexType = extFields[INDEX_TYPE];
      const uniqKeyOnly = header.uniqueKey || indexType === 'U';
      const countMax = uniqKeyOnly ? UNIQ_KEY_QUERY_COUNT : Math.max(0, Math.min(maxNum, QUERY_COUNT_MAX));
      if (indexType === 'T') {
        const settle = answering<TaggedRecords>(context, ({ records }) =>
          queryReply({ records, lastTimestamp: clock.now(), lastPhysicalOffset: group.appliedEnd }),
        );
        perform(
          tags.find({ topic, tag: key, begin, end, countMax, bytesMax: QUERY_BYTES_MAX }, context),
          settle,
        );
        return;
      }
      const fromAddress = group.tables.topics.expiredBefore(topic);
      const lookup = {
        topic,
        key,
        uniqKeyOnly,
        begin,
        end,
        fromAddress,
        isHidden: (record: Buffer) => isDeletedLetter(group, record),
        countMax,
        bytesMax: QUERY_BYTES_MAX,
      };
      group.keys.findByKey(lookup, (found) => answer(context, queryReply(found)));
    },
    LEDGERMQ_DELETE_LETTERS({ extFields }, context) {
      perform(deleteLetters(group, decodeDeleteLettersHeader(extFields)), answering(context));
    },
  };
}

function offsetReply(offset: number): Reply {
  return { extFields: encodeOffsetHeader({ offset }) };
}

function queryReply(found: KeyLookupResult | null): Reply {
  if (found === null) return refused('failed', 'the key index is not available');
  const extFields = encodeQueryMessageResponseHeader({
    indexLastUpdateTimestamp: found.lastTimestamp,
    indexLastUpdatePhyoffset: found.lastPhysicalOffset,
  });
  if (found.records.length > 0) return { extFields, body: Buffer.concat(found.records) };
  if (found.isBuilding === true) return refused('failed', KEY_INDEX_BUILDING);
  const remark = 'can not find message, maybe time range not correct';
  return { code: ResponseCode.QUERY_NOT_FOUND, extFields, remark };
}
