import { BodyText, jobFieldsOf, jsonPieces } from '@ledgermq/admin';
import type { StoredMessage } from '@ledgermq/client/internal';
import { isUtf8 } from 'node:buffer';
import { countText } from '@ledgermq/platform';
import { JobProperty } from '@ledgermq/protocol';
import { print, printBody, printPieces } from './output.ts';
import { printFields } from './results.ts';
import { clockText, timeText } from './text.ts';

const UTF8_BYTES_MAX = 4;
/** Properties that have a line of their own. */
const SHOWN: ReadonlySet<string> = new Set(['TAGS', 'KEYS', 'UNIQ_KEY', JobProperty.DEDUPLICATION_KEY]);

/** A message as the pieces of one line: time, place, tag, body. */
export function* messageLine(message: StoredMessage): Generator<string> {
  const { storeTimestamp, brokerName, queueId, queueOffset, tags, body } = message;
  const tag = tags === null ? '' : ` [${tags}]`;
  yield `${clockText(storeTimestamp)} ${brokerName}/${queueId}@${queueOffset}${tag} `;
  yield* body === null ? [bodyText(message)] : new BodyText(body, 'utf8').pieces();
}

/** Like `printJson`, for a value with the body of a message. */
export function printMessageJson(value: object): Promise<void> {
  return printPieces(jsonPieces(value));
}

/** The body as text, truncated after `charactersMax`. */
export function bodyText(
  { body, record }: Pick<StoredMessage, 'body' | 'record'>,
  charactersMax: number = Number.POSITIVE_INFINITY,
): string {
  if (body === null) return `(${countText(record.body.length)} bytes that cannot be decompressed)`;
  if (body.length <= charactersMax) return body.toString('utf8');
  const text = body.toString('utf8', 0, Math.min(body.length, charactersMax * UTF8_BYTES_MAX));
  return text.length > charactersMax ? `${text.slice(0, charactersMax)}\u2026` : text;
}

/** Prints everything that is known about a message, and its body as it is. */
export async function printMessage(message: StoredMessage): Promise<void> {
  const { topic, brokerName, queueId, queueOffset, msgId, offsetMsgId, body, record } = message;
  const { priority, deduplicationKey, schedule } = jobFieldsOf(message);
  const shown = [
    ...SHOWN,
    ...(priority === null ? [] : [JobProperty.PRIORITY]),
    ...(schedule === null ? [] : [JobProperty.SCHEDULE_NAME, JobProperty.SCHEDULED_AT]),
  ];
  printFields([
    ['topic', topic],
    ['place', `${brokerName}, queue ${queueId}, offset ${countText(queueOffset)}`],
    ['id', msgId],
    ['id of this copy', offsetMsgId],
    ['sent', `${timeText(message.bornTimestamp)} by ${message.bornHost}`],
    ['stored', timeText(message.storeTimestamp)],
    ['failed deliveries', message.reconsumeTimes === 0 ? null : String(message.reconsumeTimes)],
    ['tag', message.tags],
    ['keys', message.keys.join(' ') || null],
    ['priority', priority === null ? null : String(priority)],
    ['deduplication key', deduplicationKey],
    ['schedule', schedule && `${schedule.name}, planned for ${timeText(schedule.plannedAt)}`],
    ...[...message.properties].filter(([name]) => !shown.includes(name)),
    ['body', `${countText(body?.length ?? record.body.length)} bytes`],
  ]);
  if (body === null) print(bodyText(message));
  else await printBody(new BodyText(body, isUtf8(body) ? 'utf8' : 'hex').pieces());
}
