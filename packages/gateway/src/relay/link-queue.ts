import { BROKER_REQUESTS, isSendCode, RequestCode } from '@ledgermq/protocol';

/**
 * What the client of a link waits for, the most urgent first.
 *
 * - `listens`: it has a long poll, a one-way request or leases, so deliveries wait for its link.
 * - `routine`: it has repeated one of the `ROUTINE_REQUESTS`. A client that starts waits for its first heartbeat.
 * - `idle`: the node only has to learn of it.
 */
export const Urgency = { send: 0, request: 1, listens: 2, routine: 3, idle: 4 } as const;
export type Urgency = (typeof Urgency)[keyof typeof Urgency];

/** Clients repeat these by themselves, and no message waits for them. Those of a fleet can be more than a busy node accepts connections. */
const ROUTINE_REQUESTS: ReadonlySet<number> = new Set([
  RequestCode.HEART_BEAT,
  RequestCode.GET_CONSUMER_LIST_BY_GROUP,
  RequestCode.LEDGERMQ_WATCH_MASTER,
]);

export function urgencyOf(request: {
  readonly code: number;
  readonly oneway: boolean;
  readonly isAwaited?: boolean;
}): Urgency {
  const { code, oneway, isAwaited = false } = request;
  if (isSendCode(code)) return Urgency.send;
  if (ROUTINE_REQUESTS.has(code) && !isAwaited) return Urgency.routine;
  return oneway || BROKER_REQUESTS.get(code)?.longPoll === true ? Urgency.listens : Urgency.request;
}

/** Opens one link. */
export type Dial = () => void;

/** A sender's connection waits behind at most this many. With a master 40 ms away, 800 clients still move in a second. */
export const OPENING_MAX = 64;
/** An idle client's link opens only while fewer than this many do, so that those who wait for something find the accept queue short. */
export const IDLE_OPENING_MAX = 16;

/**
 * Opens the links to one node no faster than the node serves them. A node accepts one connection in each turn of its event loop, so a
 * sender that connected behind thousands of idle consumers would wait for seconds. With TLS, so many handshakes would all time out, and
 * begin again.
 */
export class LinkQueue {
  /** By urgency. */
  readonly #waiting = Object.values(Urgency).map(() => new Set<Dial>());
  /** Senders have turns of their own, so that a node that is slow to answer the others does not delay them. */
  readonly #senders = new Set<Dial>();
  readonly #others = new Set<Dial>();

  /** Calls `dial` when it is its turn. Adding it again gives it another urgency. */
  add(dial: Dial, urgency: Urgency): void {
    if (this.#senders.has(dial) || this.#others.has(dial)) return;
    for (const waiting of this.#waiting) waiting.delete(dial);
    this.#waiting[urgency]?.add(dial);
    this.#dialNext();
  }

  /** Ends the wait or the turn of a link. */
  remove(dial: Dial): void {
    for (const dials of [...this.#waiting, this.#senders, this.#others]) dials.delete(dial);
    this.#dialNext();
  }

  #dialNext(): void {
    this.#dialFirst(Urgency.send, this.#senders);
    const next = this.#waiting.findIndex((waiting, urgency) => urgency !== Urgency.send && waiting.size > 0);
    this.#dialFirst(next, this.#others);
  }

  #dialFirst(urgency: number, opening: Set<Dial>): void {
    const [dial] = this.#waiting[urgency] ?? [];
    if (dial === undefined || opening.size >= (urgency === Urgency.idle ? IDLE_OPENING_MAX : OPENING_MAX))
      return;
    this.#waiting[urgency]?.delete(dial);
    opening.add(dial);
    dial();
  }
}
