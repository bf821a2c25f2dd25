/** How a message is to reach its topic. */
export type PromiseKind = 'send' | 'delay' | 'transaction' | 'retry' | 'dead-letter';

/** What the brokers have promised about one message in one topic. */
export interface Promised {
  /** The id in its body. */
  readonly id: string;
  readonly kind: PromiseKind;
  readonly topic: string;
  /** Real time of the first request, ms. */
  readonly sentAt: number;
  readonly delayMs: number;
  /** The value of its property `note`, which must arrive unchanged. */
  readonly note: string;
  /** Real time of the first acknowledgement, ms; null without one. */
  ackedAt: number | null;
  /** `never`: it was recalled, or its transaction is not committed. */
  comes: 'surely' | 'perhaps' | 'never';
}

/** An attempt to delete `FLEETING_TOPIC`; real times, ms. */
export interface Deletion {
  readonly beganAt: number;
  /** Null while it may still take effect. */
  doneAt: number | null;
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

/** All promises of a run. */
export class Promises {
  readonly deletions: Deletion[] = [];
  /** Operations that are not complete. */
  open = 0;
  readonly #byPlace: Map<string, Promised> = new Map();
  readonly #now: () => number;

  constructor(now: () => number) {
    this.#now = now;
  }

  /** Real time, ms. */
  get now(): number {
    return this.#now();
  }

  get(topic: string, id: string): Promised | undefined {
    return this.#byPlace.get(`${topic} ${id}`);
  }

  all(): Iterable<Promised> {
    return this.#byPlace.values();
  }

  /** Send-backs and deletions that were acknowledged from this time on may have been discarded. */
  doubtChanges(from: number): void {
    for (const promised of this.all()) {
      const sentBack = promised.kind === 'retry' || promised.kind === 'dead-letter';
      if (sentBack && (promised.ackedAt ?? -Infinity) >= from) promised.comes = 'perhaps';
    }
    for (const deletion of this.deletions) if ((deletion.doneAt ?? -Infinity) >= from) deletion.doneAt = null;
  }

  begin(message: Pick<Promised, 'id' | 'kind' | 'topic' | 'delayMs' | 'note'>): Promised {
    const comes = message.kind === 'transaction' ? 'never' : 'perhaps';
    const promised: Promised = { ...message, sentAt: this.now, ackedAt: null, comes };
    this.#byPlace.set(`${message.topic} ${message.id}`, promised);
    return promised;
  }
}
