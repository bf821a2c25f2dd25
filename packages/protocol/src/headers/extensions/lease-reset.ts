import { ProtocolError } from '../../errors.ts';
import { shape } from '../../json/shape.ts';
import { readOptionalLong, type ExtFields } from '../../value/field.ts';
import { jsonDecoder } from './diagnostics.ts';

// With the field `resetTo`, LEDGERMQ_GET_GROUP_QUEUES previews a reset in one topic.

export const RESET_TARGETS_MAX = 256;

export interface ResetTarget {
  readonly queueId: number;
  readonly toOffset: number;
}

/** What a reset does in a queue, in messages. */
export interface LeaseReset {
  readonly queueId: number;
  /** Acknowledged ones that come again. */
  readonly repeated: number;
  /** Unacknowledged ones that the group never gets. */
  readonly skipped: number;
  /** Ones before the new offset that stay in flight, or keep waiting for their retry. */
  readonly kept: number;
  /** Later ones that are in flight or wait for a retry. They begin again at once, with their first attempt. */
  readonly restarted: number;
  /** Those of `skipped` that the group owes. A group that has not begun the topic owes none. */
  readonly unfinished: number;
  /** The offset is among messages that wait for their key, of which the broker knows only the number and the range. */
  readonly estimated: boolean;
}

/** As brokers send it. Those of 0.5.0 leave out two numbers. */
export type ReportedReset = Omit<LeaseReset, 'restarted' | 'unfinished'> & {
  readonly restarted?: number | undefined;
  readonly unfinished?: number | undefined;
};

/** Why a reset that was not told to skip is refused, for every tool. */
export function unfinishedText(group: string, topic: string, count: number, estimated: boolean): string {
  const messages = `${estimated ? 'about ' : ''}${count} ${count === 1 ? 'message' : 'messages'}`;
  return (
    `the reset would skip ${messages} of ${topic} that ${group} has not finished. ` +
    'To deliver messages again and keep these, replay them (`ledgermq groups replay`, `admin.replay`). ' +
    'To drop these, tell the reset to skip (`--skip`, `skip: true`), or reset to the end'
  );
}

/** @param timestamp as in the request of the reset */
export function encodeResetTargets(
  targets: readonly ResetTarget[],
  timestamp: number = -1,
): Record<string, string> {
  const resetTo = targets.map(({ queueId, toOffset }) => `${queueId}:${toOffset}`).join();
  return { resetTo, resetTime: String(timestamp) };
}

export function decodeResetTime(ext: ExtFields): number {
  return readOptionalLong(ext, 'resetTime') ?? -1;
}

/** Null if the request asks for no preview. @throws ProtocolError HEADER_INVALID */
export function decodeResetTargets(ext: ExtFields): ResetTarget[] | null {
  const pairs = ext['resetTo']?.split(',', RESET_TARGETS_MAX + 1);
  if (pairs === undefined) return null;
  if (pairs.length > RESET_TARGETS_MAX || !pairs.every((pair) => /^\d{1,9}:\d{1,15}$/.test(pair)))
    throw new ProtocolError(
      'HEADER_INVALID',
      `resetTo must be up to ${RESET_TARGETS_MAX} pairs queueId:offset`,
      { field: 'resetTo' },
    );
  return pairs.map((pair) => {
    const [queueId = 0, toOffset = 0] = pair.split(':').map(Number);
    return { queueId, toOffset };
  });
}

export function encodeLeaseResets(resets: readonly LeaseReset[]): Buffer {
  return Buffer.from(JSON.stringify({ resets }));
}

const { natural, flag, optional, list, object } = shape;

export const decodeLeaseResets: (body: Buffer) => { readonly resets?: readonly ReportedReset[] } =
  jsonDecoder('the preview of a reset', {
    resets: optional(
      list(
        object({
          queueId: natural,
          repeated: natural,
          skipped: natural,
          kept: natural,
          restarted: optional(natural),
          unfinished: optional(natural),
          estimated: flag,
        }),
      ),
    ),
  });
