/** What the client of a link waits for, the most urgent first. A long poll or a one-way commit leaves it idle. */
export const Urgency = { send: 0, request: 1, idle: 2 } as const;
export type Urgency = (typeof Urgency)[keyof typeof Urgency];

/** Opens one link. */
export type Dial = () => void;

/** A sender's connection waits behind at most this many. With a master 40 ms away, 800 clients still move in a second. */
export const OPENING_MAX = 64;

/**
 * Opens the links to one node no faster than the node serves them. A node accepts one connection in each turn of its event loop, so a
 * sender that connected behind thousands of idle consumers would wait for seconds. With TLS, so many handshakes would all time out, and
 * begin again.
 */
export class LinkQueue {
  /** By urgency. */
  readonly #waiting = [new Set<Dial>(), new Set<Dial>(), new Set<Dial>()] as const;
  /** Senders have turns of their own, so that a node that is slow to answer the others does not delay them. */
  readonly #senders = new Set<Dial>();
  readonly #others = new Set<Dial>();

  /** Calls `dial` when it is its turn. Adding it again gives it another urgency. */
  add(dial: Dial, urgency: Urgency): void {
    if (this.#senders.has(dial) || this.#others.has(dial)) return;
    for (const waiting of this.#waiting) waiting.delete(dial);
    this.#waiting[urgency].add(dial);
    this.#dialNext();
  }

  /** Ends the wait or the turn of a link. */
  remove(dial: Dial): void {
    for (const dials of [...this.#waiting, this.#senders, this.#others]) dials.delete(dial);
    this.#dialNext();
  }

  #dialNext(): void {
    const [sends, requests, idle] = this.#waiting;
    dialFirst(sends, this.#senders);
    dialFirst(requests.size > 0 ? requests : idle, this.#others);
  }
}

function dialFirst(waiting: Set<Dial>, opening: Set<Dial>): void {
  const [dial] = waiting;
  if (dial === undefined || opening.size >= OPENING_MAX) return;
  waiting.delete(dial);
  opening.add(dial);
  dial();
}
