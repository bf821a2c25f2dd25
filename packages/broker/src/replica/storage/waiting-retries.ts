import type { Clock } from '@ledgermq/platform';
import { QueueUnits, type ConsumeQueueStore } from '@ledgermq/store';
import type { LeaseRows } from '../../machine/leases/lease-rows.ts';
import type { BrokerMachine } from '../../machine/machine.ts';

/** A retry that nobody has taken this long after its time is like any other unconsumed message, ms. */
const DUE_MS_MAX = 60_000;
/** Work in one event-loop iteration, in rows. A queue costs more, because its index may be on disk. */
const ROWS_PER_TURN = 200_000;
const QUEUE_ROWS = 1_000;

/** The log address of the first leased message that waits for its retry or is being retried; Infinity if there is none. */
export async function firstWaitingRetry(
  machine: BrokerMachine,
  consumeQueues: () => ConsumeQueueStore,
  clock: Pick<Clock, 'immediate'>,
): Promise<number> {
  const units = new QueueUnits(1);
  let first = Infinity;
  let work = 0;
  for (const { topic, queueId, rows } of [...machine.leases.all()]) {
    const number = machine.queue(topic, queueId)?.number;
    if (number === undefined) continue;
    const offset = firstIn(rows, consumeQueues().minOffset(number), machine.waiting.time.now - DUE_MS_MAX);
    if (offset !== null && consumeQueues().read(number, offset, 1, units) === 1)
      first = Math.min(first, units.addresses[0] as number);
    work += QUEUE_ROWS + rows.count;
    if (work < ROWS_PER_TURN) continue;
    work = 0;
    await new Promise<void>((resolve) => clock.immediate(resolve));
  }
  return first;
}

function firstIn(rows: LeaseRows, minOffset: number, visibleAfter: number): number | null {
  for (let slot = rows.seek(minOffset); slot < rows.end; slot += 1) {
    const failed = rows.attempts(slot) > (rows.isHeld(slot) ? 1 : 0);
    if (rows.isUsed(slot) && failed && rows.visibleAt(slot) > visibleAfter) return rows.offset(slot);
  }
  return null;
}
