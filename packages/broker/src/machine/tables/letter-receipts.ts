import { machineLimits } from '../machine-limits.ts';
import { pairKey } from '../table.ts';
import { Ending, Receipts } from './receipts.ts';

/** One delivery of a message to a consumer group. */
interface Delivery {
  readonly group: string;
  readonly topic: string;
  readonly queueId: number;
  readonly offset: number;
  readonly lease: number;
}

/**
 * The latest leases that have ended in a dead letter.
 *
 * A dead letter removes the row of its message, as an acknowledgement does. Without a receipt, a settlement that
 * is repeated after a lost response could not be told which of the two has happened.
 */
export class LetterReceipts extends Receipts {
  constructor() {
    super('letter/', machineLimits.leaseAttemptsMax);
  }

  note(delivery: Delivery): void {
    this.add(keyOf(delivery), { ending: Ending.COMMITTED, queueOffset: 0, successor: 0 });
  }

  has(delivery: Delivery): boolean {
    return this.get(keyOf(delivery)) !== undefined;
  }
}

function keyOf({ group, topic, queueId, offset, lease }: Delivery): string {
  return `${queueId}/${offset}/${lease}/${pairKey(group, topic)}`;
}
