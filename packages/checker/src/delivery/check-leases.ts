import { countBefore } from '../history/count-before.ts';
import type { History } from '../history/history.ts';
import type { Operation } from '../history/operation.ts';
import { NS_PER_MS } from '../history/time-units.ts';
import type { AnomalyList, AnomalyType } from '../log/anomaly.ts';
import { checkSeries } from './check-key-order.ts';
import { deadLettersOf } from './check-promises.ts';
import { committedOffsets, parseDelivery, type Delivery } from './delivery.ts';
import { parseLeaseOperation, type LeaseOperation } from './lease-operations.ts';
import { FREE_DELIVERIES } from './message-fate.ts';

/** How much the clocks of broker and client may drift apart during one lease, ms. */
const TOLERANCE_MS = 20;

type Anomalies = Pick<AnomalyList, 'add'>;

/**
 * Checks what leases promise beyond delivery at least once. Returns the number of settlements.
 *
 * - `acknowledged-redelivered`: delivered after its acknowledgement had succeeded, or from below the offset at which the group
 *   changed over from pulling. If the result of the acknowledgement is `late`, its lease may have run out, and one delivery may be under way.
 * - `leased-early`: delivered before the time of a lease or of a successful settlement had passed.
 * - `lease-refused`: a settlement failed before that time.
 * - `miscounted-delivery`: a delivery was not counted although it was not released, or there were too many.
 * - `key-overtaken`: delivered before an earlier message with the same key had been consumed, or had failed for the last time.
 *
 * A delivery can reach its client later than the next delivery of the message reaches another one, so they are ordered by `times`.
 * The rules are stricter for a client that records each `receive` with the time of its request.
 *
 * @throws CheckerError OPERATION_INVALID
 */
export function checkLeases(
  history: History,
  anomalies: Anomalies,
  toleranceMs: number = TOLERANCE_MS,
): number {
  const { operations, marks } = history;
  const deliveries = operations.map(parseDelivery).filter((one) => one !== null);
  const leased = operations.map(parseLeaseOperation).filter((one) => one !== null);
  for (const ofMessage of Map.groupBy(leased, ({ group, id }) => `${group} ${id}`).values())
    new MessageLeases(ofMessage, anomalies, toleranceMs).check();
  for (const { group, queue, offset, knownAt } of committedOffsets([], marks, 'changeover')) {
    for (const one of deliveries) {
      if (one.group !== group || one.queue !== queue || one.offset >= offset) continue;
      if (one.operation.invoked < knownAt) continue;
      const text = `${one.id} at offset ${one.offset} was delivered after a changeover at ${offset}`;
      anomalies.add('acknowledged-redelivered', () => text, [one.operation]);
    }
  }
  const keyed = deliveries.filter(({ key }) => key !== null);
  const receipts = receiptsByDelivery(leased);
  for (const ofKey of Map.groupBy(keyed, ({ group, queue, key }) => `${group} ${queue} ${key}`).values()) {
    checkKey(ofKey, deadLettersOf(history, ofKey[0]?.group ?? ''), anomalies);
    checkNoReturn(ofKey, receipts, anomalies);
  }
  return leased.filter(({ action }) => action !== 'receive').length;
}

/** The leases of one message in one consumer group. */
class MessageLeases {
  readonly #receipts: readonly LeaseOperation[];
  readonly #firstReceipts: ReadonlyMap<LeaseOperation['lease'], LeaseOperation>;
  readonly #settlements: readonly LeaseOperation[];
  readonly #anomalies: Anomalies;
  readonly #toleranceMs: number;

  constructor(all: readonly LeaseOperation[], anomalies: Anomalies, toleranceMs: number) {
    const named = (f: string): LeaseOperation[] => all.filter(({ operation }) => operation.f === f);
    const receipts = named('receive');
    this.#receipts = receipts.length > 0 ? receipts : named('deliver');
    this.#firstReceipts = new Map(this.#receipts.toReversed().map((one) => [one.lease, one]));
    this.#settlements = named('settle');
    this.#anomalies = anomalies;
    this.#toleranceMs = toleranceMs;
  }

  check(): void {
    const timed = this.#receipts.filter(({ askedAt }) => askedAt !== null);
    const granted = [...timed, ...this.#settlements.filter(({ operation }) => operation.outcome === 'ok')];
    for (const receipt of timed) this.#checkCount(receipt);
    for (const grant of granted) {
      if (grant.action === 'ack') this.#checkAcknowledged(grant);
      else this.#checkInvisible(grant);
      if (timed.length > 0) this.#checkRefusals(grant);
    }
  }

  #checkCount(receipt: LeaseOperation): void {
    const { times, lease, attempts } = receipt;
    if (times >= attempts + FREE_DELIVERIES)
      this.#report('miscounted-delivery', 'was delivered too often', receipt, receipt);
    const release = this.#settlements.find((one) => one.lease === lease && one.action === 'release');
    for (const next of this.#receipts) {
      const isRefunded = release !== undefined && release.at <= next.at;
      if (wasAskedAfter(next, receipt.at) && next.times < times + (isRefunded ? 0 : 1))
        this.#report('miscounted-delivery', 'had a delivery that was not counted', receipt, next);
    }
  }

  #checkAcknowledged(ack: LeaseOperation): void {
    const { output, returned, returnedAt } = ack.operation;
    for (const next of this.#receipts) {
      const isUnderWay = output === 'late' && next.times > ack.times && next === this.#receipts.at(-1);
      const isLater =
        next.askedAt === null
          ? !isUnderWay && next.times >= ack.times && next.operation.invoked > returned
          : wasAskedAfter(next, returnedAt / NS_PER_MS);
      if (isLater)
        this.#report('acknowledged-redelivered', 'was delivered after its acknowledgement', ack, next);
    }
  }

  #checkInvisible(grant: LeaseOperation): void {
    const { action, operation, times } = grant;
    const receivedAt = this.#receiptOf(grant)?.at ?? Infinity;
    const endBy = this.#endsOf(grant);
    for (const next of this.#receipts) {
      if (next.times <= times && !wasAskedAfter(next, receivedAt)) continue;
      // These also succeed if another member has acknowledged the message meanwhile.
      if ((action === 'retry' || action === 'release') && next.operation.invoked < operation.returned)
        continue;
      const earlyMs = endBy(next.operation.invoked) - next.at;
      if (earlyMs > this.#toleranceMs)
        this.#report('leased-early', `was delivered again ${Math.round(earlyMs)} ms early`, grant, next);
    }
  }

  #checkRefusals(grant: LeaseOperation): void {
    const endBy = this.#endsOf(grant);
    for (const settlement of this.#settlementsAfter(grant)) {
      const { outcome, returned, returnedAt } = settlement.operation;
      if (outcome === 'fail' && endBy(returned) - returnedAt / NS_PER_MS > this.#toleranceMs)
        this.#report('lease-refused', 'could not be settled during its lease', grant, settlement);
    }
  }

  /** The end of a grant, which later settlements of its lease may have brought forward by the record `index`. */
  #endsOf(grant: LeaseOperation): (index: number) => number {
    const changes = this.#settlementsAfter(grant).filter(
      ({ action }) => action !== 'ack' && action !== 'hold',
    );
    let end = grant.until;
    const ends = changes.map(({ until }) => (end = Math.min(end, until)));
    return (index) =>
      ends[countBefore(changes, ({ operation }) => operation.invoked < index) - 1] ?? grant.until;
  }

  #settlementsAfter({ lease, operation }: LeaseOperation): LeaseOperation[] {
    return this.#settlements.filter(
      (one) => one.lease === lease && one.operation.invoked > operation.invoked,
    );
  }

  #receiptOf({ lease }: LeaseOperation): LeaseOperation | undefined {
    return this.#firstReceipts.get(lease);
  }

  #report(type: AnomalyType, text: string, cause: LeaseOperation, effect: LeaseOperation): void {
    const proof = new Set([this.#receiptOf(cause)?.operation ?? null, cause.operation, effect.operation]);
    this.#anomalies.add(type, () => `${cause.id} ${text}`, [...proof]);
  }
}

/** Compares whole nanoseconds, as records have them. */
function wasAskedAfter({ askedAt }: LeaseOperation, time: number): boolean {
  return askedAt !== null && Math.round(askedAt * NS_PER_MS) > Math.round(time * NS_PER_MS);
}

/** @param deliveries of one key, in the order of their invocations. */
function checkKey(
  deliveries: readonly Delivery[],
  deadLetters: ReadonlySet<string>,
  anomalies: Anomalies,
): void {
  const inOrder = deliveries.toSorted((one, other) => one.offset - other.offset);
  const messages = [...Map.groupBy(inOrder, ({ offset }) => String(offset)).values()];
  checkSeries(
    messages.map((calls) => [calls[0]?.id ?? '', calls]),
    deadLetters,
    anomalies,
  );
}

/** A broker that has handed out a message of a key never returns to an earlier one. */
function checkNoReturn(
  deliveries: readonly Delivery[],
  receipts: ReadonlyMap<Operation, LeaseOperation>,
  anomalies: Anomalies,
): void {
  let latest: { readonly offset: number; readonly receipt: LeaseOperation } | null = null;
  for (const { offset, operation, id } of deliveries) {
    const receipt = receipts.get(operation);
    if (receipt === undefined) continue;
    if (latest === null || offset >= latest.offset) latest = { offset, receipt };
    else if (wasAskedAfter(receipt, latest.receipt.at))
      anomalies.add('key-overtaken', () => `${id} came after a later message of its key`, [
        latest.receipt.operation,
        operation,
      ]);
  }
}

/** The `receive` that belongs to each `deliver`. */
function receiptsByDelivery(leased: readonly LeaseOperation[]): ReadonlyMap<Operation, LeaseOperation> {
  const byLease = new Map<string, LeaseOperation>();
  const receipts = new Map<Operation, LeaseOperation>();
  for (const one of leased) {
    const name = `${one.group} ${one.id} ${one.lease}`;
    const receipt = byLease.get(name);
    if (one.operation.f === 'receive') byLease.set(name, one);
    else if (one.operation.f === 'deliver' && receipt !== undefined) receipts.set(one.operation, receipt);
  }
  return receipts;
}
