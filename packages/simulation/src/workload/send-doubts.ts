import type { Circumstances } from './circumstances.ts';

/** How a send went, from the perspective of the client. */
export interface SendCourse {
  /** Its name in the history, and the queue and offset with which it was acknowledged. In a batch, those of the first message. */
  readonly send: string;
  readonly place: string | null;
  /** Attempts with an unknown outcome that were followed by another one. */
  readonly failed: number;
  /** The client itself gave up one of them: after a timeout, or by closing its connection. */
  readonly gaveUp: boolean;
  /** It was retried on the same connection, and another send was acknowledged meanwhile. */
  readonly overtaken?: boolean;
  /** The connection of its last attempt. */
  readonly connection: object | undefined;
}

/** Marks for sends without an exception; a set of seeds without any would test nothing. */
export const RECOGNISED = 'client: retry that must be recognised';
export const TOLD_APART = 'client: equal messages that must be told apart';

/**
 * The exceptions of "Retried sends" in docs/reference/differences.md, for each send of a stock client. Every other send has exactly one
 * copy of its own if it is acknowledged, and otherwise at most one.
 */
export class SendDoubts {
  /** By id, how many further copies it may have. */
  readonly spareCopies: Map<string, number> = new Map();
  /** The names of the sends that have met the one case that no broker can decide. */
  readonly possibleRetries: Set<string> = new Set();
  readonly #keyUses: Map<string, number> = new Map();
  /** By id, the attempts that are recognised unless a consumer sends the message on. */
  readonly #recognised: Map<string, number> = new Map();
  readonly #sentOn: Set<string> = new Set();
  readonly #count: (mark: string) => void;

  constructor(count: (mark: string) => void) {
    this.#count = count;
  }

  /** A send begins. @param key its UNIQ_KEY and its machine */
  uses(key: string): void {
    this.#keyUses.set(key, (this.#keyUses.get(key) ?? 0) + 1);
  }

  /** Each failed attempt may have a copy, unless the master has evidence of the retry. @param key null if it has none */
  sent(
    id: string,
    key: string | null,
    { failed, gaveUp, overtaken = false }: SendCourse,
    { silent, forwarderAndMasterLost, steppedDown = false }: Circumstances,
  ): void {
    const hasOwnKey = key !== null && this.#keyUses.get(key) === 1;
    if (failed === 0) return;
    const lacksEvidence = gaveUp || overtaken || silent || forwarderAndMasterLost || steppedDown;
    if (hasOwnKey && !lacksEvidence) this.#count(RECOGNISED);
    this.#repeated(id, failed, hasOwnKey && !lacksEvidence);
  }

  /** A consumer sends the message on. That hides the first copy from a retry, if there is one. */
  sentOn(id: string): void {
    this.#sentOn.add(id);
    const hidden = this.#recognised.get(id);
    this.#recognised.delete(id);
    if (hidden !== undefined) this.allow(id, hidden);
  }

  /**
   * One message object was sent several times on purpose, one after the other or concurrently. Sends may share a copy only after a
   * fault, each on a connection of its own, and before a second copy has shown that the object is reused.
   */
  sentEqual(courses: readonly SendCourse[], atOnce: boolean, { restless }: Circumstances): void {
    const acknowledged = courses.filter(({ place }) => place !== null);
    const places = new Set<string | null>();
    for (const course of acknowledged) {
      const others = acknowledged.filter((one) => one !== course && one.place === course.place);
      const hasOwnConnection = others.every(({ connection }) => connection !== course.connection);
      const looksLikeRetry = hasOwnConnection && (atOnce || places.size < 2);
      if (others.length > 0 && restless && looksLikeRetry) this.possibleRetries.add(course.send);
      places.add(course.place);
    }
    if (places.size > 1) this.#count(TOLD_APART);
  }

  #repeated(id: string, attempts: number, isRecognised: boolean): void {
    if (isRecognised && !this.#sentOn.has(id))
      this.#recognised.set(id, (this.#recognised.get(id) ?? 0) + attempts);
    else this.allow(id, attempts);
  }

  allow(id: string, copies: number): void {
    this.spareCopies.set(id, (this.spareCopies.get(id) ?? 0) + copies);
  }
}
