import { refused, type Refusal } from '../common/refusal.ts';
import type { QueueBounds } from '../../replica/group-port.ts';
import type { NothingPulled, NothingReason, PullRequest, PullStatus } from './pull-request.ts';

export function nothing(
  type: NothingReason,
  status: PullStatus,
  nextOffset: number,
  bounds: QueueBounds | null,
): NothingPulled {
  return { type, status, nextOffset, bounds };
}

/** The result for an offset without a message. */
export function outsideOf(bounds: QueueBounds | null, offset: number): NothingPulled {
  if (bounds === null || bounds.maxOffset === 0) {
    const status = bounds === null ? 'NO_MATCHED_LOGIC_QUEUE' : 'NO_MESSAGE_IN_QUEUE';
    return nothing(offset === 0 ? 'no-new' : 'offset-moved', status, 0, bounds);
  }
  const { minOffset, maxOffset } = bounds;
  if (offset < minOffset) return nothing('offset-moved', 'OFFSET_TOO_SMALL', minOffset, bounds);
  if (offset === maxOffset) return nothing('no-new', 'OFFSET_OVERFLOW_ONE', offset, bounds);
  return nothing('offset-moved', 'OFFSET_OVERFLOW_BADLY', maxOffset, bounds);
}

/** An administrator has paused the group. */
export function consumeDisabled({ group }: Pick<PullRequest, 'group'>): Refusal {
  return refused('forbidden', `subscription group no permission, ${group}`);
}

export function groupMissing({ group }: Pick<PullRequest, 'group'>): Refusal {
  return refused('group-missing', `subscription group [${group}] does not exist`);
}

export function leasedInstead({ group, topic }: PullRequest): Refusal {
  return refused(
    'forbidden',
    `group [${group}] receives topic [${topic}] by leases; it can pull again when those consumers have stopped`,
  );
}

export function limitedInstead({ group, topic }: PullRequest): Refusal {
  return refused(
    'forbidden',
    `group [${group}] has limits in topic [${topic}], which pulls cannot keep: use Worker, SimpleConsumer, POP or a gRPC consumer`,
  );
}

export function endUnknown(): Refusal {
  return refused('master-missing', 'this slave has no message at this offset, and its master is away');
}

export function noPlace(): Refusal {
  return refused('limit', '[LIMIT]too many pulls of this user or client address wait for messages');
}

export function tooManyWait(): Refusal {
  return refused('overloaded', '[OVERLOAD]system busy, too many pulls are waiting for old messages');
}
