import { BOOLEAN, declareHeader, LONG, named, TEXT } from '../../value/declared-header.ts';
import {
  readOptionalBoolean,
  readOptionalInt,
  readOptionalOffset,
  type ExtFields,
} from '../../value/field.ts';
import { parseFastjson } from '../../json/java-json.ts';
import { encodeJavaJson } from '../../json/java-json-writer.ts';
import { asJsonObject } from '../../json/json-field.ts';
import { queueNumbersFromJson, queueNumbersToJson } from '../../message/message-queue.ts';
import type { QueueNumber } from '../../message/message-queue.ts';

/**
 * INVOKE_BROKER_TO_RESET_OFFSET (222), sent by an administrator, and RESET_CONSUMER_CLIENT_OFFSET (220), with which the
 * broker notifies the members of the group.
 */
export interface ResetOffsetHeader {
  readonly topic: string;
  readonly group: string;
  /** Resume with the first message stored at or after this time; a negative value means the end of the queue. */
  readonly timestamp: number;
  /** False: only reset to earlier offsets, so that no unconsumed message is skipped. */
  readonly force: boolean;
  /** Null for all queues of the topic. */
  readonly queueId: number | null;
  /** Has priority over `timestamp` if there is a `queueId`. */
  readonly offset: number | null;
  /** LedgerMQ only: whether the reset may pass unfinished messages. If it is absent, the position decides that. */
  readonly skip?: boolean | undefined;
}

const RESET_OFFSET_HEADER = declareHeader<Omit<ResetOffsetHeader, 'skip'>>({
  topic: TEXT,
  group: TEXT,
  timestamp: LONG,
  force: named('isForce', BOOLEAN),
  queueId: {
    read(ext, name) {
      const queueId = readOptionalInt(ext, name) ?? ABSENT;
      return queueId < 0 ? null : queueId;
    },
    write: (queueId) => queueId ?? ABSENT,
  },
  offset: {
    read(ext, name) {
      const offset = readOptionalOffset(ext, name);
      return offset === ABSENT ? null : offset;
    },
  },
});

export function decodeResetOffsetHeader(ext: ExtFields): ResetOffsetHeader {
  const skip = readOptionalBoolean(ext, 'skip');
  return { ...RESET_OFFSET_HEADER.decode(ext), ...(skip !== null && { skip }) };
}

export function encodeResetOffsetHeader(header: ResetOffsetHeader): Record<string, string> {
  const ext = RESET_OFFSET_HEADER.encode(header);
  if (header.skip !== undefined) ext['skip'] = String(header.skip);
  return ext;
}

/** Java's encoding of a missing number. */
const ABSENT = -1;

/** The body of 220 and of the response to 222: the new offset of each queue. */
export function encodeResetOffsetBody(offsets: readonly QueueNumber[]): Buffer {
  return encodeJavaJson({ offsetTable: queueNumbersToJson(offsets) });
}

/** The body of 220 for C++ clients, which do not support objects as keys. */
export function encodeResetOffsetBodyForC(offsets: readonly QueueNumber[]): Buffer {
  return encodeJavaJson({
    offsetTable: offsets.map(([{ brokerName, queueId, topic }, offset]) => ({
      brokerName,
      offset,
      queueId,
      topic,
    })),
  });
}

export function decodeResetOffsetBody(body: Buffer): QueueNumber[] {
  return queueNumbersFromJson(asJsonObject(parseFastjson(body), 'ResetOffsetBody'), 'offsetTable');
}
