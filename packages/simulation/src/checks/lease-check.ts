import type { GroupReplica } from '@ledgermq/broker';
import type { Reporter } from '../record/reporter.ts';
import { SUBSCRIPTIONS } from '../workload/lease-consumers.ts';
import { placeOf, type LeaseLedger } from '../workload/lease-ledger.ts';
import { FLEETING_TOPIC, GROWING_TOPIC, QUEUES_MAX } from '../workload/promises.ts';

const QUEUE_IDS = Array.from({ length: QUEUES_MAX }, (_, queueId) => queueId);

/** The second in which a master releases them, and time for slow links and disks. */
const RELEASED_MS = 3_000;

/**
 * - `lease-lost`: the offset of a group has passed a message that no consumer has finished, and that a consumer has got or that is
 *   still in the log.
 * - `lease-orphaned`: a group has leases beyond the end of a queue, such as those of a deleted topic.
 * - `lease-owner-kept`: a client that has closed its connection still holds messages.
 */
export class LeaseCheck {
  readonly #ledger: LeaseLedger;
  readonly #reporter: Reporter;
  /** By group and queue. */
  readonly #checkedTo = new Map(SUBSCRIPTIONS.map(({ group }) => [group, QUEUE_IDS.map(() => 0)]));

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
    for (const { group, topic, queueId, next } of replica.tables.leases.all()) {
      if (topic === FLEETING_TOPIC && next > (replica.queues.bounds(topic, queueId)?.maxOffset ?? 0))
        this.#reporter.report('lease-orphaned', `${group} has leases up to ${next} in ${topic} ${queueId}`);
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

  /** Only between episodes, when it is known what a promotion may have discarded. */
  report(): void {
    for (const { rule, text } of this.#ledger.findings()) this.#reporter.report(rule, text);
  }

  #check(group: string, queueId: number, floor: number): void {
    const checkedTo = this.#checkedTo.get(group) as number[];
    const from = checkedTo[queueId] ?? 0;
    for (let queueOffset = from; queueOffset < floor; queueOffset += 1) {
      const place = placeOf({ group, topic: GROWING_TOPIC, queueId, queueOffset });
      if (queueOffset < (this.#ledger.firstOffsets[queueId] ?? 0)) this.#ledger.passedDeleted(place);
      else if (!this.#ledger.finished.has(place))
        this.#reporter.report('lease-lost', `${place} was passed over`);
    }
    checkedTo[queueId] = Math.max(from, floor);
  }
}
