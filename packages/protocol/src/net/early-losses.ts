import { ANSWERS_MIN } from './liveness.ts';
import type { NetPorts } from './ports.ts';

const SERVERS_MAX = 256;
const REMEMBERED_MS = 60_000;

const ofThread = new WeakMap<NetPorts['turn'], EarlyLosses>();

/**
 * The servers to which a new connection was taken for forgotten. It may only have been slow, and so would each replacement be. The next
 * ones therefore need twice as many answers to their probes.
 */
export class EarlyLosses {
  readonly #byServer = new Map<string, { readonly answers: number; readonly atMs: number }>();

  static of({ turn }: NetPorts): EarlyLosses {
    const losses = ofThread.get(turn) ?? new EarlyLosses();
    ofThread.set(turn, losses);
    return losses;
  }

  /** @param answers as many as the lost connection needed */
  add(server: string, answers: number, atMs: number): void {
    this.#byServer.delete(server);
    this.#byServer.set(server, { answers, atMs });
    const [oldest = server] = this.#byServer.keys();
    if (this.#byServer.size > SERVERS_MAX) this.#byServer.delete(oldest);
  }

  answersNeeded(server: string, nowMs: number): number {
    const loss = this.#byServer.get(server);
    return loss !== undefined && nowMs - loss.atMs < REMEMBERED_MS ? 2 * loss.answers : ANSWERS_MIN;
  }
}
