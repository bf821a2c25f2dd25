import { retryTopicOf } from '@ledgermq/protocol';
import { JumpKind } from '../../machine/tables/offset-jumps.ts';
import type { GroupPort } from '../../replica/group-port.ts';

interface Delivery {
  /** Whether the message is in the retry topic of the group. */
  readonly retry: boolean;
  readonly queueId: number;
  readonly offset: number;
}

/**
 * For each message, the time of the last reset that took the group back over it, or 0. Undefined if all are 0. All attempts between two
 * resets get the same time from every master, so it tells a worker an attempt from a new pass.
 */
export function resetTimesOf(
  { tables }: Pick<GroupPort, 'tables'>,
  { group, topic }: { readonly group: string; readonly topic: string },
  deliveries: readonly Delivery[],
): number[] | undefined {
  let times: number[] | undefined;
  for (let at = 0; at < deliveries.length; at += 1) {
    const { retry, queueId, offset } = deliveries[at] as Delivery;
    for (const jump of tables.offsets.jumpsOf(group, retry ? retryTopicOf(group) : topic, queueId)) {
      if (jump.kind === JumpKind.RESET && jump.to <= offset && offset < Math.max(jump.from, jump.leasedTo))
        (times ??= deliveries.map(() => 0))[at] = jump.timestamp;
    }
  }
  return times;
}
