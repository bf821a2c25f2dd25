import { findProperty, MessageProperty, SystemTopic, type RecordParts } from '@ledgermq/protocol';

/*
 * A name is no identity: a topic or group that is deleted and created again is another one. Its incarnation is the log
 * address of the entry that created it; 0 if that was before cluster version 3. See docs/decisions/0018-incarnations.md.
 */

export interface Incarnations {
  /** Undefined if nothing has this name now. */
  incarnationOf(name: string): number | undefined;
}

/** The origin of something new, which belongs to whatever has the name when it is applied. */
export const NO_ORIGIN: number = Number.MAX_SAFE_INTEGER;

/** Topics whose messages wait for the topic that their property REAL_TOPIC names. */
const WAITING_TOPICS: ReadonlySet<string> = new Set([
  SystemTopic.HALF,
  SystemTopic.CHECK_MAX_TIME,
  SystemTopic.SCHEDULE,
  SystemTopic.TIMER,
]);
const REAL_TOPIC: Buffer = Buffer.from(MessageProperty.REAL_TOPIC);

/** Whether what referred to this name at the log address `origin` refers to what has the name now. */
export function stillExists(table: Incarnations, name: string, origin: number): boolean {
  const incarnation = table.incarnationOf(name);
  return incarnation !== undefined && incarnation <= origin;
}

export function isWaitingTopic(name: string): boolean {
  return WAITING_TOPICS.has(name);
}

/** The topic to which a record of this topic belongs: the one for which it waits, or else its own. */
export function destinationOf(topic: string, frame: Buffer, parts: RecordParts): string {
  if (!isWaitingTopic(topic)) return topic;
  const found = findProperty(frame, parts.propertiesAt, parts.propertiesBytes, REAL_TOPIC);
  return found === null ? topic : frame.toString('utf8', found.at, found.at + found.bytes);
}
