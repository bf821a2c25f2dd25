import { isUtf8 } from 'node:buffer';
import {
  DeadLetterResend,
  DLQ_TOPIC_PREFIX,
  isRetryTopic,
  JobProperty,
  STEP_INPUT,
} from '@ledgermq/protocol';
import { retriedGroupOf, sentTopicOf, type StoredMessage } from '../messages/stored-message.ts';
import type { TimelineMessage } from './timeline-types.ts';

/** How a timeline shows what may be masked. */
export interface TimelineView {
  readonly preview: (message: StoredMessage) => string | null | Promise<string | null>;
  /** A key that it hides is not found either. */
  readonly deduplicationKey: (key: string) => string;
}

/** What a timeline keeps of a stored copy. */
export interface TimelineCopy {
  readonly fields: Omit<TimelineMessage, 'state' | 'timer' | 'groups'>;
  readonly address: number;
  readonly isInTopic: boolean;
  /** Whether it is a retry or a dead letter. */
  readonly isOfGroup: boolean;
  readonly isResent: boolean;
}

const PREVIEW_CHARACTERS = 200;
/** A character of UTF-16 takes at most three bytes of UTF-8. */
const PREVIEW_BYTES = 3 * PREVIEW_CHARACTERS + 3;

export const PLAIN_VIEW: TimelineView = {
  preview({ body }) {
    if (body === null || !isUtf8(body) || body.includes(0)) return null;
    return body.toString('utf8', 0, PREVIEW_BYTES).slice(0, PREVIEW_CHARACTERS).toWellFormed();
  },
  deduplicationKey: (key) => key,
};

export function hasKey(message: StoredMessage, key: string, view: TimelineView): boolean {
  return (
    message.keys.includes(key) || message.shardingKey === key || deduplicationKeyOf(message, view) === key
  );
}

export async function copyOf(message: StoredMessage, key: string, view: TimelineView): Promise<TimelineCopy> {
  const {
    msgId,
    offsetMsgId: id,
    brokerName,
    storeTimestamp: time,
    tags,
    keys,
    shardingKey,
    properties,
  } = message;
  const topic = sentTopicOf(message);
  return {
    fields: {
      ...{ topic, msgId, id, brokerName, time, tags, keys, shardingKey },
      deduplicationKey: deduplicationKeyOf(message, view),
      hasKey: hasKey(message, key, view),
      emittedBy: properties.get(STEP_INPUT) ?? null,
      preview: await view.preview(message),
    },
    address: message.record.physicalOffset,
    isInTopic: message.topic === topic,
    isOfGroup: isGroupTopic(message.topic) || retriedGroupOf(message) !== null,
    isResent: properties.has(DeadLetterResend.LETTER_ID),
  };
}

function deduplicationKeyOf({ properties }: StoredMessage, view: TimelineView): string | null {
  const key = properties.get(JobProperty.DEDUPLICATION_KEY);
  return key === undefined ? null : view.deduplicationKey(key);
}

function isGroupTopic(topic: string): boolean {
  return isRetryTopic(topic) || topic.startsWith(DLQ_TOPIC_PREFIX);
}
