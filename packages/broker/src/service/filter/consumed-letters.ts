import {
  DeadLetterFailure,
  decodeProperties,
  DLQ_TOPIC_PREFIX,
  readRecord,
  type MessageRecord,
} from '@ledgermq/protocol';
import { JumpKind } from '../../machine/tables/offset-jumps.ts';
import type { GroupPort, MessageFilter } from '../../replica/group-port.ts';

/** The time to read the header of a record. */
const RECORD_NS = 1_000;

/** How `DeadLetterFailure.CONSUMED_BY` names this incarnation of a group. */
export function consumerMark(groups: GroupPort['groups'], group: string): string {
  return `${group}@${groups.incarnationOf(group) ?? 0}`;
}

/** Narrows a filter so that a group does not get the dead letters that it had consumed before they moved here. */
export function withoutConsumedLetters(
  replica: GroupPort,
  group: string,
  topic: string,
  filter: MessageFilter | null,
): MessageFilter | null {
  if (!topic.startsWith(DLQ_TOPIC_PREFIX)) return filter;
  let work = 0;
  return {
    mayMatch: (tagsCode) => filter?.mayMatch(tagsCode) ?? true,
    needsRecord: true,
    matches(source, at, bytes) {
      work += RECORD_NS;
      const record = readRecord(source, at);
      if (record.topic === topic && wasConsumed(replica, group, record)) return false;
      return filter?.matches(source, at, bytes) ?? true;
    },
    get work() {
      return work + (filter?.work ?? 0);
    },
    costly: filter?.costly ?? false,
    bytes: filter?.bytes ?? 0,
  };
}

/** Like an offset, the mark ends with its group, and with a reset by an administrator. */
function wasConsumed({ groups, tables }: GroupPort, group: string, letter: MessageRecord): boolean {
  const { topic, queueId, properties, storeTimestamp } = letter;
  if (!properties.includes(DeadLetterFailure.CONSUMED_BY)) return false;
  const consumers = decodeProperties(properties).get(DeadLetterFailure.CONSUMED_BY)?.split(' ') ?? [];
  if (!consumers.includes(consumerMark(groups, group))) return false;
  return !tables.offsets
    .jumpsOf(group, topic, queueId)
    .some(({ kind, by, timestamp }) => kind === JumpKind.RESET && by !== '' && timestamp >= storeTimestamp);
}
