import { ServedSpans } from './served-spans.ts';

/** A client id, or the id of a connection whose client is known from heartbeats. */
export type Puller = string | number;

interface LastPull {
  puller: Puller;
  offset: number;
  /** The offset after the last message that it has received since, or `offset`. */
  servedTo: number;
  /** To all its pullers. */
  readonly spans: ServedSpans;
}

/** Maximum number of queues for which a potential new owner is remembered. */
const NEWCOMERS_MAX = 10_000;

/**
 * The client that last pulled each queue, and its offset. A late pull of the former owner does not count: it is a
 * single pull, from before the group's committed offset. A new owner that rewinds pulls more than once.
 *
 * When the table is full, a new table replaces it. Queues that are still being pulled are copied, and unused ones are
 * dropped.
 */
export class QueuePullers {
  readonly #generationMax: number;
  #recent: Map<string, LastPull> = new Map();
  #older: Map<string, LastPull> = new Map();
  /** Clients that have pulled another client's queue once, from before the committed offset. */
  readonly #newcomers: Map<string, Puller> = new Map();
  #hasDropped = false;

  /** Remembers at least half of `queuesMax` queues, counted per group. */
  constructor(queuesMax: number) {
    this.#generationMax = Math.max(1, Math.floor(queuesMax / 2));
  }

  /**
   * @param offset the first requested offset
   * @param behind whether it is smaller than the group's committed offset
   */
  pulled(queue: string, puller: Puller, offset: number, behind: boolean): void {
    const owner = this.lastOf(queue);
    const isLate = behind && owner !== undefined && owner !== puller;
    if (isLate && this.#newcomers.get(queue) !== puller) {
      if (this.#newcomers.size >= NEWCOMERS_MAX) this.#newcomers.clear();
      this.#newcomers.set(queue, puller);
      return;
    }
    this.#newcomers.delete(queue);
    const last = this.#recent.get(queue);
    if (last !== undefined) {
      last.puller = puller;
      last.offset = offset;
      last.servedTo = offset;
      return;
    }
    const spans = this.#older.get(queue)?.spans ?? new ServedSpans();
    if (this.#recent.size >= this.#generationMax) {
      this.#hasDropped ||= this.#older.size > 0;
      this.#older = this.#recent;
      this.#recent = new Map();
    }
    this.#recent.set(queue, { puller, offset, servedTo: offset, spans });
  }

  served(queue: string, offset: number, nextOffset: number): void {
    const last = this.#lastPull(queue);
    if (last === undefined) return;
    last.servedTo = nextOffset;
    last.spans.add(offset, nextOffset);
  }

  /** Whether a pull has got the message at this offset since `clear`; null if that is no longer known. */
  wasServed(queue: string, offset: number): boolean | null {
    const spans = this.#lastPull(queue)?.spans;
    const served = spans === undefined ? false : spans.has(offset);
    return served === false && this.#hasDropped ? null : served;
  }

  /** Null if no pull is known. */
  servedTo(queue: string): number | null {
    return this.#lastPull(queue)?.servedTo ?? null;
  }

  lastOf(queue: string): Puller | undefined {
    return this.#lastPull(queue)?.puller;
  }

  /** Offset of the last pull; 0 if none is known. */
  offsetOf(queue: string): number {
    return this.#lastPull(queue)?.offset ?? 0;
  }

  clear(): void {
    this.#recent.clear();
    this.#older.clear();
    this.#newcomers.clear();
    this.#hasDropped = false;
  }

  #lastPull(queue: string): LastPull | undefined {
    return this.#recent.get(queue) ?? this.#older.get(queue);
  }
}
