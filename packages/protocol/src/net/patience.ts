import type { NetPorts } from './ports.ts';

const SERVERS_MAX = 256;
const REMEMBERED_MS = 60_000;

/** By server: the allowance that was last too small, and when. */
type Shortfalls = Map<string, { readonly allowance: number; readonly atMs: number }>;

/**
 * An allowance for a server, such as a time limit, that doubles when a connection was given up for exceeding it. The server may only have
 * been slow, and each replacement would then fail in the same way and add to its load. All connections of a thread share it, and a minute
 * after the last failure it is the first one again.
 */
export class Patience {
  readonly #first: number;
  readonly #max: number;
  readonly #ofThread = new WeakMap<NetPorts['turn'], Shortfalls>();

  constructor(first: number, max: number = Infinity) {
    this.#first = first;
    this.#max = max;
  }

  allowanceFor(server: string, { turn, clock }: NetPorts): number {
    const last = this.#ofThread.get(turn)?.get(server);
    const isRecent = last !== undefined && clock.monotonic() - last.atMs < REMEMBERED_MS;
    return isRecent ? Math.min(2 * last.allowance, this.#max) : this.#first;
  }

  /** @param allowance the one with which the failed connection began */
  ranOut(server: string, allowance: number, { turn, clock }: NetPorts): void {
    const shortfalls: Shortfalls = this.#ofThread.get(turn) ?? new Map();
    this.#ofThread.set(turn, shortfalls);
    shortfalls.delete(server);
    shortfalls.set(server, { allowance, atMs: clock.monotonic() });
    const [oldest = server] = shortfalls.keys();
    if (shortfalls.size > SERVERS_MAX) shortfalls.delete(oldest);
  }
}
