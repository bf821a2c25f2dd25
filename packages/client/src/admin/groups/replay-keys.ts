import type { Messages } from '../messages/messages.ts';
import type { QueueRange } from '../messages/queue-reader.ts';
import type { StoredMessage } from '../messages/stored-message.ts';

/** The messages with a key in these ranges of one topic, in the order in which they were stored. */
export function withKey(
  messages: Messages,
  ranges: readonly QueueRange[],
  key: string,
): AsyncIterable<StoredMessage> {
  const where = ({ keys, shardingKey, properties }: StoredMessage): boolean =>
    shardingKey === key || keys.includes(key) || properties.get('DEDUP_KEY') === key;
  return messages.read(ranges, { where });
}
