import { CommandFlag, type RemotingCommand } from './command.ts';

/** What the node or gateway that holds a client's connection tells the master about a send. */
export interface RelayNote {
  /** The opaque that the client chose. */
  readonly opaque: number;
  /** See `FailedRequests`. */
  readonly failed: readonly number[];
}

/** In `flag`: a JSON header has a note, which the fast path for sends would skip. */
export const RELAY_NOTE_FLAG: number = CommandFlag.repeated * 2;

const PREFIX = 'relayed ';
const FAILED_MAX = 256;
/** Clients retry at once after an error response, a few times. */
const FAILED_MS = 15_000;

/** The note is the remark of the request, which no signature covers and earlier releases ignore. */
export function withRelayNote(command: RemotingCommand, failed: readonly number[]): RemotingCommand {
  return { ...command, remark: PREFIX + [command.opaque, ...failed].join(' ') };
}

export function relayNoteOf(remark: string | null | undefined): RelayNote | null {
  if (remark?.startsWith(PREFIX) !== true) return null;
  const [opaque = Number.NaN, ...failed] = remark
    .slice(PREFIX.length)
    .split(' ', 1 + FAILED_MAX)
    .map(Number);
  return Number.isInteger(opaque) ? { opaque, failed } : null;
}

/** The latest requests of one connection whose client was told that the outcome is unknown. Times are monotonic, in ms. */
export class FailedRequests {
  readonly #failed: { readonly opaque: number; readonly arrivedAt: number }[] = [];

  get isEmpty(): boolean {
    return this.#failed.length === 0;
  }

  add(opaque: number, arrivedAt: number): void {
    if (this.#failed.push({ opaque, arrivedAt }) > FAILED_MAX) this.#failed.shift();
  }

  /** The opaques of those that a request of this time may retry. */
  at(arrivedAt: number): number[] {
    while ((this.#failed[0]?.arrivedAt ?? Infinity) < arrivedAt - FAILED_MS) this.#failed.shift();
    return this.#failed.map(({ opaque }) => opaque);
  }
}
