import { Buffer } from 'node:buffer';

/** They are not among the names of `MessageProperty`, which clients reserve, so every client can set and read them. */
export const JobProperty = {
  /** RocketMQ's: a decimal number from 0. */
  PRIORITY: '_SYS_MSG_PRIORITY_',
  /** Of the messages with equal values, a topic with a deduplication window stores only the first. */
  DEDUPLICATION_KEY: 'DEDUP_KEY',
  /** The message of a schedule has its name, and the planned time in ms since 1970. */
  SCHEDULE_NAME: 'SCHEDULE_NAME',
  SCHEDULED_AT: 'SCHEDULED_AT',
} as const;

/** Null unless the text is a priority. */
export function priorityIn(text: string | null | undefined): number | null {
  return /^\d{1,10}$/.test(text ?? '') && Number(text) < 2 ** 31 ? Number(text) : null;
}

export const DEDUPLICATION_KEY_BYTES_MAX = 1_024;

/** Null if the key is valid. Invalid text reaches a broker as U+FFFD, which would make different keys equal. */
export function deduplicationKeyFault(key: string): string | null {
  if (key === '' || Buffer.byteLength(key) > DEDUPLICATION_KEY_BYTES_MAX)
    return `a deduplication key must have 1 to ${DEDUPLICATION_KEY_BYTES_MAX} bytes`;
  return /[\uFFFD\p{Cs}]/u.test(key)
    ? 'a deduplication key must be valid Unicode text, without U+FFFD'
    : null;
}
