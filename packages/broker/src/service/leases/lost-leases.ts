import { Since } from '../../machine/cluster-version.ts';
import type { CommandOf } from '../../machine/command.ts';
import { LeaseEnding, type SettledQueue } from '../../machine/tables/leases/lease-table.ts';
import type { GroupQueue, LeasedQueue } from '../../machine/tables/leases/leased-queue.ts';
import type { MessageCounters } from '../../metrics/message-counters.ts';
import type { Duty } from '../../replica/duties/duty.ts';
import type { GroupPort } from '../../replica/group-port.ts';
import type { CommandOutcome, CommandSettled } from '../../replica/outcome.ts';
import { LeasedMessages } from '../../replica/retention/leased-messages.ts';
import type { ServiceContext } from '../common/service-context.ts';

const ROUND_MS = 5_000;
const ROWS_PER_COMMAND = 4_096;

/**
 * Removes the leases of messages that were deleted or are on no member, so that they hold back neither the offset of
 * their group nor later messages. A message that a consumer still works on stays until its time is over.
 */
export function lostLeases(
  context: ServiceContext,
  counters: MessageCounters,
  removed: (group: string) => void,
): Duty {
  const { replica } = context;
  return {
    name: 'lost-leases',
    *work(run) {
      for (;;) {
        yield* run.sleep(ROUND_MS);
        for (const queue of [...replica.tables.leases.all()]) {
          for (let lost = lostIn(replica, queue); lost.offsets.length > 0; lost = lostIn(replica, queue)) {
            const outcome = yield* run.wait<CommandOutcome>((done) =>
              removeLost(context, counters, queue, lost, done),
            );
            if (outcome.type !== 'applied' || !outcome.changed) break;
            removed(queue.group);
          }
          if (run.spend()) yield 0;
        }
      }
    },
  };
}

/** Removes these rows and no others, even if they are part of a run. */
export function discardCommand(
  { clusterVersion }: GroupPort,
  { group, topic, queueId }: GroupQueue,
  { offsets, leases }: Pick<SettledQueue, 'offsets' | 'leases'>,
): CommandOf<'settleLeases'> {
  const ending = clusterVersion >= Since.keyCursors ? LeaseEnding.DISCARD : LeaseEnding.ACKNOWLEDGE;
  const lists = { offsets, leases, endings: offsets.map(() => ending), delays: offsets.map(() => 0) };
  return { type: 'settleLeases', group, queues: [{ topic, queueId, ...lists }], time: 0 };
}

/** Acknowledges messages that no longer exist, and reports their loss. */
export function removeLost(
  { replica, logger }: ServiceContext,
  counters: MessageCounters,
  { group, topic, queueId }: GroupQueue,
  { offsets, leases }: Pick<SettledQueue, 'offsets' | 'leases'>,
  settle: CommandSettled,
): void {
  replica.proposer.propose(
    discardCommand(replica, { group, topic, queueId }, { offsets, leases }),
    (outcome) => {
      if (outcome.type === 'applied' && outcome.changed)
        reportLoss(logger, counters, {
          group,
          topic,
          queueId,
          count: offsets.length,
          firstOffset: offsets[0] ?? 0,
        });
      settle(outcome);
    },
  );
}

export function reportLoss(
  logger: ServiceContext['logger'],
  counters: MessageCounters,
  loss: GroupQueue & { readonly count: number; readonly firstOffset: number },
): void {
  counters.lostLeases.add(loss.topic, loss.group, loss.count, 0);
  logger.warn('messages were deleted before their consumer group acknowledged them', { ...loss });
}

function lostIn(replica: GroupPort, queue: LeasedQueue): { offsets: number[]; leases: number[] } {
  const lost = { offsets: [] as number[], leases: [] as number[] };
  const { group, topic, queueId, rows } = queue;
  // It may have been reset or deleted while the duty paused.
  if (replica.tables.leases.of(group, topic, queueId) !== queue) return lost;
  const messages = new LeasedMessages(replica, queue);
  const end = messages.hasDeleted ? rows.end : rows.seek(messages.minOffset);
  const now = replica.timers.now();
  const { leasesLost } = replica.timers;
  for (let slot = rows.start; slot < end && lost.offsets.length < ROWS_PER_COMMAND; slot += 1) {
    const offset = rows.offset(slot);
    if (!rows.isUsed(slot) || (rows.isHeld(slot) && rows.visibleAt(slot) > now)) continue;
    if (messages.placeOf(slot) !== null || (!leasesLost && messages.isMissing(slot))) continue;
    lost.offsets.push(offset);
    lost.leases.push(rows.lease(slot));
  }
  return lost;
}
