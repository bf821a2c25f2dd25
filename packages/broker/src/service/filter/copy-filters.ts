import { Buffer } from 'node:buffer';
import {
  DeadLetterResend,
  findProperty,
  locateRecord,
  MessageProperty,
  readRecord,
} from '@ledgermq/protocol';
import type { MessageFilter } from '../../replica/group-port.ts';
import { accepts } from './contested-messages.ts';

// Filters for a retry topic, whose messages are copies from all topics of its group.

const RETRY_TOPIC = Buffer.from(MessageProperty.RETRY_TOPIC);
const LETTER_ID = Buffer.from(DeadLetterResend.LETTER_ID);
/** The time to find the properties of a record, ns. */
const RECORD_NS = 300;

/** Accepts the copies from one topic that a filter of that topic accepts. A copy that names no topic counts for any. */
export class CopyFilter implements MessageFilter {
  readonly needsRecord = true;
  readonly topic: string;
  /** Null accepts all copies from the topic. */
  readonly inner: MessageFilter | null;
  #work = 0;

  constructor(topic: string, inner: MessageFilter | null) {
    this.topic = topic;
    this.inner = inner;
  }

  get work(): number {
    return this.#work + (this.inner?.work ?? 0);
  }

  get costly(): boolean {
    return this.inner?.costly ?? false;
  }

  get bytes(): number {
    return this.inner?.bytes ?? 0;
  }

  mayMatch(): boolean {
    return true;
  }

  matches(records: Buffer, at: number, bytes: number): boolean {
    this.#work += RECORD_NS;
    return isCopyFrom(this.topic, records, at) && accepts(this.inner, records, at, bytes);
  }
}

/**
 * Accepts all messages of a retry topic except some replayed ones. Only those may be passed over: the group has wanted each retry
 * and each resent dead letter before.
 *
 * @param filtersOf the filters of which one must accept a replayed message of a topic; null if all such messages are accepted
 */
export function withoutReplays(
  filtersOf: (topic: string) => readonly (MessageFilter | null)[] | null,
): MessageFilter {
  let work = 0;
  return {
    mayMatch: () => true,
    needsRecord: true,
    matches(records, at, bytes) {
      work += RECORD_NS;
      const topic = isReplayed(records, at) ? propertyOf(records, at, RETRY_TOPIC) : null;
      const filters = topic === null ? null : filtersOf(topic);
      return (filters ?? [null]).some((filter) => {
        if (filter === null) return true;
        const before = filter.work;
        const isAccepted = accepts(filter, records, at, bytes);
        work += filter.work - before;
        return isAccepted;
      });
    },
    get work() {
      return work;
    },
    costly: true,
    bytes: 0,
  };
}

/** Accepts the resent and replayed copies that the filter of their topic accepts. Retries are left out, as is a topic without a filter. */
export function freshCopies(byTopic: ReadonlyMap<string, MessageFilter>): MessageFilter {
  const filters = [...byTopic.values()];
  return {
    needsRecord: true,
    mayMatch: () => true,
    matches(records, at, bytes) {
      const filter = byTopic.get(propertyOf(records, at, RETRY_TOPIC) ?? '');
      const isFresh = readRecord(records, at).reconsumeTimes === 0;
      return isFresh && filter !== undefined && accepts(filter, records, at, bytes);
    },
    get work() {
      return filters.reduce((sum, { work }) => sum + work, 0);
    },
    costly: true,
    bytes: 0,
  };
}

/** Whether a message of a retry topic names this topic, or none. */
export function isCopyFrom(topic: string, records: Buffer, at: number): boolean {
  return (propertyOf(records, at, RETRY_TOPIC) ?? topic) === topic;
}

/** Whether a message of a retry topic is neither a retry nor a resent dead letter. */
export function isReplayed(records: Buffer, at: number): boolean {
  return propertyOf(records, at, LETTER_ID) === null && readRecord(records, at).reconsumeTimes === 0;
}

function propertyOf(records: Buffer, at: number, name: Buffer): string | null {
  const { propertiesAt, propertiesBytes } = locateRecord(records, at);
  const found = findProperty(records, propertiesAt, propertiesBytes, name);
  return found === null ? null : records.toString('utf8', found.at, found.at + found.bytes);
}
