import type { OpenOperation, Operation, Period } from '@ledgermq/checker';
import { DeferredHistory } from '../record/deferred-history.ts';
import { NS_PER_MS } from '../record/history.ts';

/** How a message is to reach its topic. */
export type PromiseKind = 'send' | 'delay' | 'transaction' | 'retry' | 'dead-letter';

/** What the brokers have promised about one message in one topic. */
export interface Promised {
  /** The id in its body. */
  readonly id: string;
  readonly kind: PromiseKind;
  readonly topic: string;
  readonly delayMs: number;
  /** The value of its property `note`, which must arrive unchanged. */
  readonly note: string;
  /** Its id in the history, where a retry or dead letter is a message of its own. */
  readonly name: string;
  /** Stays pending without an acknowledgement. */
  readonly operation: OpenOperation;
}

/** Gets more queues during a run. */
export const GROWING_TOPIC = 'growing';
/** Is deleted and created again during a run. */
export const FLEETING_TOPIC = 'fleeting';
export const FAILING_GROUP = 'failing';
export const RETRY_TOPIC: string = `%RETRY%${FAILING_GROUP}`;
export const DEAD_LETTER_TOPIC: string = `%DLQ%${FAILING_GROUP}`;
export const QUEUES_MAX = 6;
/** A message with this delay still waits at the end of the run. */
export const BEYOND_RUN_MS = 86_400_000;

/** Clocks are read in whole milliseconds. */
const ROUNDING_MS = 2;

/** The history of a run with all features. A plain send counts as a message without a delay. */
export class Promises extends DeferredHistory {
  readonly #byPlace: Map<string, Promised> = new Map();
  readonly #sentBack: Set<unknown> = new Set();
  readonly #doubts: Period[] = [];

  constructor(now: () => number) {
    super(now, ROUNDING_MS);
  }

  get(topic: string, id: string): Promised | undefined {
    return this.#byPlace.get(`${topic} ${id}`);
  }

  /** Send-backs and deletions that were acknowledged from this time on may have been discarded. */
  doubtChanges(from: number): void {
    this.#doubts.push({ from: Math.round(from * NS_PER_MS), to: Math.round(this.now * NS_PER_MS) });
  }

  isDoubted({ f, input, returnedAt }: Operation): boolean {
    const isChange = f === 'drop' || this.#sentBack.has((input as { readonly id?: string }).id);
    return isChange && this.#doubts.some(({ from, to }) => from <= returnedAt && returnedAt <= to);
  }

  begin(message: Omit<Promised, 'name' | 'operation'>): Promised {
    const { id, kind, topic, delayMs } = message;
    const name = `${kind} ${id}`;
    const operation = this.send(kind === 'transaction' ? kind : 'send-delayed', topic, name, delayMs);
    const promised = { ...message, name, operation };
    this.#byPlace.set(`${topic} ${id}`, promised);
    if (kind === 'retry' || kind === 'dead-letter') this.#sentBack.add(name);
    return promised;
  }
}
