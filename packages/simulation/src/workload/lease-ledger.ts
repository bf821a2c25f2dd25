import {
  checkLeases,
  collectHistory,
  describeOperation,
  type AnomalyList,
  type HistoryRecorder,
  type OpenOperation,
  type Operation,
  type Period,
} from '@ledgermq/checker';
import { NS_PER_MS, recorderOf } from '../record/history.ts';

/** One delivery of a message by a lease. All times are real times, ms. */
export interface LeasedDelivery {
  readonly group: string;
  readonly topic: string;
  readonly queueId: number;
  readonly queueOffset: number;
  readonly lease: number;
  readonly attempt: number;
  /** The same for all deliveries of this message to this group. */
  readonly message: string;
  readonly key: string | null;
  /** When its take was first sent. */
  readonly askedAt: number;
  /** The earliest end of its lease. */
  hiddenUntil: number;
}

/** A broken promise, which rests on what the brokers answered between two times. */
export interface LeaseFinding extends Period {
  readonly rule: string;
  readonly text: string;
}

/** Clocks are read in whole milliseconds. */
const ROUNDING_MS = 2;

/** Records for the checker what consumers by leases have seen. */
export class LeaseLedger {
  /** The places, as "group topic queue offset", of the messages that a consumer has tried to acknowledge or reject. */
  readonly finished: Set<string> = new Set();
  /** By queue of the growing topic: the offset before which some replica has deleted the messages. */
  readonly firstOffsets: number[] = [];
  /** An owner that has closed its connection while no fault could hide that from the master, and when. */
  gone: { readonly group: string; readonly owner: string; readonly at: number } | null = null;
  readonly #now: () => number;
  readonly #recorder: HistoryRecorder;
  readonly #numbers = new Map<LeasedDelivery, number>();
  /** The highest attempt of each message. */
  readonly #attempts = new Map<string, number>();
  readonly #firstByPlace = new Map<string, LeasedDelivery>();
  readonly #acknowledged = new Set<string>();
  /** The pending handler calls for messages that must keep their order. */
  readonly #calls = new Map<LeasedDelivery, OpenOperation>();
  readonly #findings: LeaseFinding[] = [];
  readonly #doubts: Period[] = [];
  /** Consumers acknowledge all that they get, or have stopped. */
  phase: 'faulty' | 'draining' | 'over' = 'faulty';

  constructor(now: () => number) {
    this.#now = now;
    this.#recorder = recorderOf(now);
  }

  get now(): number {
    return this.#now();
  }

  /** All so far, without those that a promotion may explain. */
  findings(): LeaseFinding[] {
    const findings = [...this.#findings];
    const add: AnomalyList['add'] = (rule, text, operations = []) => {
      const proof = operations.filter((one) => one !== null);
      findings.push({
        rule,
        text: [text(), ...proof.map(describeOperation)].join('\n    '),
        ...periodOf(proof),
      });
    };
    checkLeases(collectHistory(this.#recorder.records), { add }, ROUNDING_MS);
    return findings.filter(
      ({ from, to }) => !this.#doubts.some((doubt) => doubt.from <= to && from <= doubt.to),
    );
  }

  /** Changes that were acknowledged from this time on may have been discarded. */
  doubtChanges(from: number): void {
    this.#doubts.push({ from, to: this.now });
  }

  report(rule: string, { message, attempt, askedAt }: LeasedDelivery, text: string): void {
    const about = `attempt ${attempt} of ${message}, asked for at ${askedAt.toFixed(0)} ms,`;
    this.#findings.push({
      rule,
      text: `${about} ${text} at ${this.now.toFixed(0)} ms`,
      from: askedAt,
      to: this.now,
    });
  }

  received(delivery: LeasedDelivery, attempts: number): void {
    const { message, attempt, hiddenUntil } = delivery;
    this.#numbers.set(delivery, this.#numbers.size);
    this.invoke('receive', delivery, { until: hiddenUntil, attempts }).ok(null);
    if (!this.isSuperseded(delivery)) this.#attempts.set(message, attempt);
    if (!this.#firstByPlace.has(placeOf(delivery))) this.#firstByPlace.set(placeOf(delivery), delivery);
  }

  invoke(f: 'receive' | 'deliver' | 'settle', delivery: LeasedDelivery, fields: object): OpenOperation {
    const { group, message: id, attempt, askedAt } = delivery;
    const lease = this.#numbers.get(delivery);
    return this.#recorder.invoke(f, { group, id, times: attempt - 1, lease, askedAt, ...fields });
  }

  /** Whether another consumer is known to have got the message since. */
  isSuperseded({ message, attempt }: LeasedDelivery): boolean {
    return (this.#attempts.get(message) ?? 0) > attempt;
  }

  isAcknowledged({ message }: LeasedDelivery): boolean {
    return this.#acknowledged.has(message);
  }

  isInLog({ queueId, queueOffset }: LeasedDelivery): boolean {
    return queueOffset >= (this.firstOffsets[queueId] ?? 0);
  }

  /** The offset of its group has passed this place, which retention has deleted. */
  passedDeleted(place: string): void {
    const delivery = this.#firstByPlace.get(place);
    if (delivery !== undefined && !this.finished.has(place))
      this.report('lease-lost', delivery, 'was deleted by retention, and passed over');
  }

  finishing(delivery: LeasedDelivery): void {
    this.finished.add(placeOf(delivery));
    this.#calls.get(delivery)?.ok(null);
    this.#calls.delete(delivery);
  }

  acknowledged({ message }: LeasedDelivery): void {
    this.#acknowledged.add(message);
  }

  /** A consumer begins with a message that has a key and must keep its order. */
  startedInOrder(delivery: LeasedDelivery): void {
    const { group, topic, queueId, queueOffset: offset, key } = delivery;
    const fields = { client: group, queue: `broker/${topic}/${queueId}`, offset, key };
    this.#calls.set(delivery, this.invoke('deliver', delivery, fields));
  }
}

/** From the first request to the last response of a broker. */
function periodOf(proof: readonly Operation[]): Period {
  const ends = proof.map(({ f, invokedAt, returnedAt }) => (f === 'settle' ? returnedAt : invokedAt));
  const starts = proof.map(({ input }) => (input as Pick<LeasedDelivery, 'askedAt'>).askedAt);
  return { from: Math.min(...starts), to: Math.max(...ends) / NS_PER_MS };
}

export function placeOf(one: Pick<LeasedDelivery, 'group' | 'topic' | 'queueId' | 'queueOffset'>): string {
  return `${one.group} ${one.topic} ${one.queueId} ${one.queueOffset}`;
}
