import { hasKey, sentTopicOf, type StoredMessage, type TimelineView } from '@ledgermq/client/internal';
import { JobProperty } from '@ledgermq/protocol';
import type { Display } from '../../display/display.ts';
import { bodyOf, PREVIEW } from './body.ts';
import { PROPERTY_GROWTH } from './summary.ts';

/** Bodies and deduplication keys as the console shows them. */
export function keyViewOf(display: Display): TimelineView {
  return {
    async preview(message) {
      const { kind, content } = await bodyOf(message.record, PREVIEW, display, sentTopicOf(message));
      display.reserve?.(2 * content.length + message.record.properties.length * PROPERTY_GROWTH);
      return kind === 'json' || kind === 'text' ? content : null;
    },
    deduplicationKey: (key) => display.mask.property(JobProperty.DEDUPLICATION_KEY, key),
  };
}

/** A search for a masked deduplication key would tell whether a guess is right. */
export function withVisibleKey(key: string, display: Display): (message: StoredMessage) => boolean {
  const view = keyViewOf(display);
  return (message) => message.msgId === key || hasKey(message, key, view);
}
