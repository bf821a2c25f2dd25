// The members of a group that pulls share one offset per queue. So a message that one member passes is skipped for all, although another
// one may want it. Such a message is contested. See docs/decisions/0111-members-with-different-filters.md.
import { Buffer } from 'node:buffer';
import {
  findProperty,
  locateRecord,
  MessageProperty,
  recordQueueOffset,
  tagsCodeOfBytes,
} from '@ledgermq/protocol';
import type { GroupPort, MessageFilter, QueueRead } from '../../replica/group-port.ts';

const TAGS: Buffer = Buffer.from(MessageProperty.TAGS);
/** The candidates that one read fetches from disk. */
const READ = { countMax: 32, bytesMax: 262_144 };

/**
 * Accepts the messages that a member wants, and that a puller may pass. A null filter accepts all messages.
 *
 * @param own the filters of which the puller has one
 */
export function contestedFilter(
  wanted: readonly (MessageFilter | null)[],
  own: readonly (MessageFilter | null)[],
): MessageFilter {
  const all = [...new Set([...wanted, ...own])].filter((filter) => filter !== null);
  return {
    mayMatch: (tagsCode) =>
      wanted.some((filter) => filter?.mayMatch(tagsCode) ?? true) &&
      own.some((filter) => filter !== null && (filter.needsRecord || !filter.mayMatch(tagsCode))),
    needsRecord: true,
    matches: (source, at, bytes) =>
      !own.every((filter) => accepts(filter, source, at, bytes)) &&
      wanted.some((filter) => accepts(filter, source, at, bytes)),
    get work() {
      return all.reduce((sum, { work }) => sum + work, 0);
    },
    costly: all.some(({ costly }) => costly),
    bytes: 0,
  };
}

/** Both steps of a filter, for a record that has been read. */
export function accepts(filter: MessageFilter | null, source: Buffer, at: number, bytes: number): boolean {
  if (filter === null) return true;
  if (filter.needsRecord) return filter.matches(source, at, bytes);
  const { propertiesAt, propertiesBytes } = locateRecord(source, at);
  const tag = findProperty(source, propertiesAt, propertiesBytes, TAGS);
  return filter.mayMatch(tag === null ? 0 : tagsCodeOfBytes(source, tag.at, tag.bytes) | 0);
}

/** The offset, at most `end`, up to which no message from `offset` on is contested; or the read that has to wait for the disk. */
export function uncontestedEnd(
  queues: Pick<GroupPort['queues'], 'read'>,
  { topic, queueId, offset }: { readonly topic: string; readonly queueId: number; readonly offset: number },
  end: number,
  filter: MessageFilter,
): number | Extract<QueueRead, { readonly type: 'cold' }> {
  const read = queues.read(topic, queueId, offset, { ...READ, filter, end });
  if (read.type === 'cold') return read;
  if (read.type !== 'found') return read.nextBeginOffset;
  const records = Buffer.allocUnsafe(read.bytes);
  read.copyTo(records, 0);
  return recordQueueOffset(records, 0);
}
