import type { GroupReplica } from '@ledgermq/broker';
import { SUBSCRIPTIONS } from '../workload/lease-consumers.ts';
import { placeOf, type LeaseLedger } from '../workload/lease-ledger.ts';
import { GROWING_TOPIC, QUEUES_MAX } from '../workload/promises.ts';
import type { Reporter } from './reporter.ts';

const QUEUE_IDS = Array.from({ length: QUEUES_MAX }, (_, queueId) => queueId);

/** The second in which a master releases them, and time for slow links and disks. */
const RELEASED_MS = 3_000;

/**
 * - `lease-lost`: the offset of a group has passed a message that no consumer has finished, and that is still in the log.
 * - `lease-owner-kept`: a client that has closed its connection still holds messages.
 */
export class LeaseCheck {
  readonly #ledger: LeaseLedger;
  readonly #reporter: Reporter;
  /** By group and queue. */
  readonly #checkedTo = new Map<string, number>();

  constructor(ledger: LeaseLedger, reporter: Reporter) {
    this.#ledger = ledger;
    this.#reporter = reporter;
  }

  saw(replica: GroupReplica): void {
    const { firstOffsets, gone, now } = this.#ledger;
    if (gone !== null && now > gone.at + RELEASED_MS && replica.leadership.current().leading) {
      if (replica.tables.leases.isOwner(gone.group, gone.owner))
        this.#reporter.report(
          'lease-owner-kept',
          `${gone.owner} has closed its connection, and holds messages`,
        );
      this.#ledger.gone = null;
    }
    for (const queueId of QUEUE_IDS) {
      const minOffset = replica.queues.bounds(GROWING_TOPIC, queueId)?.minOffset ?? 0;
      firstOffsets[queueId] = Math.max(firstOffsets[queueId] ?? 0, minOffset);
      for (const { group, topic } of SUBSCRIPTIONS)
        if (topic === GROWING_TOPIC)
          this.#check(group, queueId, replica.offsets.get(group, topic, queueId) ?? 0);
    }
  }

  /** Whether every group has acknowledged every message. */
  isDrained({ queues, offsets, tables }: GroupReplica): boolean {
    const isRead = (group: string, topic: string, queueId: number): boolean =>
      (offsets.get(group, topic, queueId) ?? 0) === (queues.bounds(topic, queueId)?.maxOffset ?? 0);
    return (
      this.#ledger.gone === null &&
      tables.leases.count === 0 &&
      SUBSCRIPTIONS.every(({ group, topic }) => QUEUE_IDS.every((queueId) => isRead(group, topic, queueId)))
    );
  }

  finish(): void {
    for (const { rule, text } of this.#ledger.findings) this.#reporter.report(rule, text);
  }

  #check(group: string, queueId: number, floor: number): void {
    const key = `${group} ${queueId}`;
    const from = Math.max(this.#checkedTo.get(key) ?? 0, this.#ledger.firstOffsets[queueId] ?? 0);
    for (let queueOffset = from; queueOffset < floor; queueOffset += 1) {
      const place = placeOf({ group, topic: GROWING_TOPIC, queueId, queueOffset });
      if (!this.#ledger.finished.has(place)) this.#reporter.report('lease-lost', `${place} was passed over`);
    }
    this.#checkedTo.set(key, Math.max(from, floor));
  }
}
