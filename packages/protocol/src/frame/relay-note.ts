import { CommandFlag, type RemotingCommand } from './command.ts';

/** What the node or gateway that holds a client's connection tells the master about a send. */
export interface RelayNote {
  /** The opaque that the client chose. */
  readonly opaque: number;
  /** See `FailedRequests`. */
  readonly failed: readonly number[];
  /** The client's port, from a gateway that cannot report addresses. It holds for the rest of the connection. */
  readonly port: number | null;
}

/** In `flag`: a JSON header has a note, which the fast path for sends would skip. */
export const RELAY_NOTE_FLAG: number = CommandFlag.repeated * 2;

const PREFIX = 'relayed ';
const PORT_MASK = 0xffff;
const FAILED_MAX = 256;
/** Clients retry at once after an error response, a few times. */
const FAILED_MS = 15_000;

/** The note is the remark of the request, which no signature covers. */
export function withRelayNote(
  command: RemotingCommand,
  failed: readonly number[],
  port: number | null = null,
): RemotingCommand {
  const request = port === null ? command.opaque : `${command.opaque}:${port}`;
  return { ...command, remark: PREFIX + [request, ...failed].join(' ') };
}

export function relayNoteOf(remark: string | null | undefined): RelayNote | null {
  if (remark?.startsWith(PREFIX) !== true) return null;
  const [request = '', ...failed] = remark.slice(PREFIX.length).split(' ', 1 + FAILED_MAX);
  const [opaque = Number.NaN, port] = request.split(':', 2).map(Number);
  if (!Number.isInteger(opaque)) return null;
  return { opaque, failed: failed.map(Number), port: port === undefined ? null : port & PORT_MASK };
}

/** The latest requests of one connection whose client was told that the outcome is unknown. Times are monotonic, in ms. */
export class FailedRequests {
  #failed: { readonly opaque: number; readonly arrivedAt: number }[] = [];

  get isEmpty(): boolean {
    return this.#failed.length === 0;
  }

  add(opaque: number, arrivedAt: number): void {
    if (this.#failed.push({ opaque, arrivedAt }) > FAILED_MAX) this.#failed.shift();
  }

  /** A send that may have retried these was acknowledged. The next master would not know that their copies are taken. */
  remove(opaques: readonly number[]): void {
    this.#failed = this.#failed.filter(({ opaque }) => !opaques.includes(opaque));
  }

  /** The opaques of those that a request may retry. Must be called when it arrives. */
  at(arrivedAt: number): number[] {
    while ((this.#failed[0]?.arrivedAt ?? Infinity) < arrivedAt - FAILED_MS) this.#failed.shift();
    return this.#failed.map(({ opaque }) => opaque);
  }
}
