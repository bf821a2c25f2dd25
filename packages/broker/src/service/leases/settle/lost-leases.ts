import type { CommandOf } from '../../../machine/command.ts';
import { isPurgedAt } from '../../../machine/purge.ts';
import { LeaseEnding, type SettledQueue } from '../../../machine/tables/leases/lease-table.ts';
import type { GroupQueue, LeasedQueue } from '../../../machine/tables/leases/leased-queue.ts';
import type { MessageCounters } from '../../../metrics/message-counters.ts';
import type { Duty, DutyRun, Steps } from '../../../replica/duties/duty.ts';
import type { GroupPort } from '../../../replica/group-port.ts';
import type { CommandOutcome, CommandSettled } from '../../../replica/outcome.ts';
import { LeasedMessages } from '../../../replica/retention/leased-messages.ts';
import type { ServiceContext } from '../../common/service-context.ts';
import { countLost } from '../../offsets/missed-messages.ts';

const ROUND_MS = 5_000;
const ROWS_PER_COMMAND = 4_096;

/**
 * Removes the rows of messages that were deleted, or that no replica has.
 *
 * Such a row could never be delivered, so it would hold back the offset of its group and the later messages
 * of its key for ever. A row stays while a consumer still works on its message, and while another replica may
 * have the message.
 */
export class LostLeases implements Duty {
  readonly name = 'lost-leases';
  readonly #context: ServiceContext;
  readonly #counters: MessageCounters;
  readonly #removed: (group: string) => void;

  constructor(context: ServiceContext, counters: MessageCounters, removed: (group: string) => void) {
    this.#context = context;
    this.#counters = counters;
    this.#removed = removed;
  }

  *work(run: DutyRun): Steps {
    for (;;) {
      yield* run.sleep(ROUND_MS);
      for (const queue of [...this.#context.replica.tables.leases.all()]) {
        yield* this.clear(run, queue);
        if (run.spend()) yield 0;
      }
    }
  }

  /** Removes the rows of the lost messages of one queue now. Returns false if an entry was refused. */
  *clear(run: DutyRun, queue: LeasedQueue): Steps<boolean> {
    const { replica } = this.#context;
    for (let lost = lostIn(replica, queue); lost.offsets.length > 0; lost = lostIn(replica, queue)) {
      const outcome = yield* run.wait<CommandOutcome>((done) =>
        removeLost(this.#context, this.#counters, queue, lost, done),
      );
      if (outcome.type !== 'applied') return false;
      if (!outcome.changed) break;
      this.#removed(queue.group);
    }
    return true;
  }
}

/** The command that removes these rows and no others, even if they are part of a run. */
export function discardCommand(
  { group, topic, queueId }: GroupQueue,
  { offsets, leases }: Pick<SettledQueue, 'offsets' | 'leases'>,
): CommandOf<'settleLeases'> {
  const lists = {
    offsets,
    leases,
    endings: offsets.map(() => LeaseEnding.DISCARD),
    delays: offsets.map(() => 0),
  };
  return { type: 'settleLeases', group, queues: [{ topic, queueId, ...lists }], time: 0 };
}

/** Acknowledges messages that no longer exist, and reports the loss of those that were not purged. */
export function removeLost(
  context: ServiceContext,
  counters: MessageCounters,
  { group, topic, queueId }: GroupQueue,
  { offsets, leases }: Pick<SettledQueue, 'offsets' | 'leases'>,
  settle: CommandSettled,
): void {
  const { replica } = context;
  const groupQueue = { group, topic, queueId };
  replica.proposer.propose(discardCommand(groupQueue, { offsets, leases }), (outcome) => {
    const lost = offsets.filter((offset) => !isPurgedAt(replica.tables, groupQueue, offset));
    const [firstOffset] = lost;
    if (outcome.type === 'applied' && outcome.changed && firstOffset !== undefined)
      reportLoss(context, counters, { ...groupQueue, count: lost.length, firstOffset });
    settle(outcome);
  });
}

export function reportLoss(
  context: ServiceContext,
  counters: MessageCounters,
  loss: GroupQueue & { readonly count: number; readonly firstOffset: number },
): void {
  const { replica, logger } = context;
  counters.lostLeases.add(loss.topic, loss.group, loss.count, 0);
  logger.warn('messages were deleted before their consumer group acknowledged them', { ...loss });
  const queue = replica.tables.topics.topic(loss.topic)?.queues.get(loss.queueId);
  const deleted = queue === undefined ? undefined : replica.tables.deletedLetters.of(queue.number);
  // Nobody has missed a dead letter that an operator has deleted.
  if (deleted?.has(loss.firstOffset) !== true) countLost(context, loss, loss.count);
}

function lostIn(replica: GroupPort, queue: LeasedQueue): { offsets: number[]; leases: number[] } {
  const lost = { offsets: [] as number[], leases: [] as number[] };
  const { group, topic, queueId, rows } = queue;
  // The queue may have been reset or deleted while the duty paused.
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
