import type { Circumstances } from './circumstances.ts';

/** How a send went, from the perspective of the client. */
export interface SendCourse {
  /** Attempts with an unknown outcome that were followed by another one. */
  readonly failed: number;
  /** The client itself gave up one of them: after a timeout, or by closing its connection. */
  readonly gaveUp: boolean;
  /** It was retried on the same connection, and another send was acknowledged meanwhile. */
  readonly overtaken?: boolean;
  /** The connections of its attempts. */
  readonly connections: readonly object[];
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
  /** Ids of which a send may have been taken for a retry. */
  readonly merged: Set<string> = new Set();
  readonly #keyUses: Map<string, number> = new Map();
  /** Ids with a send that its client has retried, or that a node may have repeated. */
  readonly #repeatable: Set<string> = new Set();
  readonly #sentOn: Map<string, number> = new Map();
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
    { silent, restless, forwarderAndMasterLost, steppedDown = false }: Circumstances,
  ): void {
    if ((failed > 0 || restless) && !this.#repeatable.has(id)) {
      this.#repeatable.add(id);
      const hidden = this.#sentOn.get(id);
      if (hidden !== undefined) this.allow(id, hidden);
    }
    if (failed === 0) return;
    const hasOwnKey = key !== null && this.#keyUses.get(key) === 1;
    if (hasOwnKey && !gaveUp && !overtaken && !silent && !forwarderAndMasterLost && !steppedDown)
      this.#count(RECOGNISED);
    else this.allow(id, failed);
  }

  /** A consumer sends the message on. That hides the first copy from a retry, if there is one. */
  sentOn(id: string): void {
    if (this.#repeatable.has(id)) this.allow(id, 1);
    else this.#sentOn.set(id, (this.#sentOn.get(id) ?? 0) + 1);
  }

  /** One message object was sent several times on purpose, one after the other or concurrently. */
  sentEqual(id: string, courses: readonly SendCourse[], atOnce: boolean, { restless }: Circumstances): void {
    const connections = new Set(courses.flatMap((course) => course.connections));
    if (restless && connections.size > 1) this.merged.add(id);
    else this.#count(TOLD_APART);
    // A node that repeats them finds only the latest copy.
    if (restless && atOnce) this.allow(id, courses.length);
  }

  allow(id: string, copies: number): void {
    this.spareCopies.set(id, (this.spareCopies.get(id) ?? 0) + copies);
  }
}
