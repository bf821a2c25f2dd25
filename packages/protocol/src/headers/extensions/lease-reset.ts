import { ProtocolError } from '../../errors.ts';
import { shape } from '../../json/shape.ts';
import type { ExtFields } from '../../value/field.ts';
import { jsonDecoder } from './diagnostics.ts';

// With the field `resetTo`, LEDGERMQ_GET_GROUP_QUEUES previews a reset in one topic.

export const RESET_TARGETS_MAX = 256;

export interface ResetTarget {
  readonly queueId: number;
  readonly toOffset: number;
}

/** What a reset does in a queue with leases, in messages. */
export interface LeaseReset {
  readonly queueId: number;
  /** Acknowledged ones that come again. */
  readonly repeated: number;
  /** Unacknowledged ones that the group never gets. */
  readonly skipped: number;
  /** Ones before the new offset that stay in flight, or keep waiting for their retry. */
  readonly kept: number;
  /** The offset is among messages that wait for their key, of which the broker knows only the number and the range. */
  readonly estimated: boolean;
}

export function encodeResetTargets(targets: readonly ResetTarget[]): Record<string, string> {
  return { resetTo: targets.map(({ queueId, toOffset }) => `${queueId}:${toOffset}`).join() };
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

export const decodeLeaseResets: (body: Buffer) => { readonly resets?: readonly LeaseReset[] } = jsonDecoder(
  'the preview of a reset',
  {
    resets: optional(
      list(object({ queueId: natural, repeated: natural, skipped: natural, kept: natural, estimated: flag })),
    ),
  },
);
