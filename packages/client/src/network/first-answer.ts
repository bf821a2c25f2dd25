import type { Clock } from '@ledgermq/platform';
import { tlsErrorIn } from '@ledgermq/protocol/tls';
import { ConnectionError } from '@ledgermq/protocol/net';
import type { SendAttempt } from '../errors.ts';
import { asError } from '../errors.ts';
import type { HedgePolicy } from './hedge-policy.ts';
import { afterSilence } from './silence.ts';
import { isTlsFailure, tlsException } from '../options/tls-option.ts';

/** Servers that can handle the same request. */
export interface Candidates<T> {
  /** Removes and returns the next address; null if none is left. */
  next(): string | null;
  ask(address: string): Promise<T>;
  /** The server did not respond for a long time; a late response is still accepted. */
  onSilent(address: string): void;
  onFailure(attempt: Omit<SendAttempt, 'brokerName'>): void;
}

/** `hedging` is null for requests that must not be executed twice: the next server is then tried only after a failure. */
export interface Waiting {
  readonly hedging: HedgePolicy | null;
  readonly timeoutMs: number;
  readonly clock: Clock;
}

/**
 * Sends a request to one server after the other, whenever the last one fails or does not respond, and resolves with the
 * first response. Rejects with the last error if all fail, with a `TlsException` if all fail because of TLS, and with null
 * if there is no server.
 */
export function firstAnswer<T>(candidates: Candidates<T>, waiting: Waiting): Promise<T> {
  return new Promise((resolve, reject) => {
    new Round(candidates, waiting, resolve, reject).askNext();
  });
}

/** Why an attempt at one address has failed, in a few words. */
export function attemptReason(error: unknown): string {
  if (!(error instanceof ConnectionError)) return asError(error).message;
  const cause = error.cause as NodeJS.ErrnoException | undefined;
  if (cause?.code === 'ECONNREFUSED') return 'connection refused';
  if (cause?.code === 'ENOTFOUND' || cause?.code === 'EAI_AGAIN') return 'unknown host';
  return error.code === 'TIMEOUT' ? 'no response' : (tlsErrorIn(error) ?? error).message;
}

class Round<T> {
  readonly #candidates: Candidates<T>;
  readonly #waiting: Waiting;
  readonly #resolve: (answer: T) => void;
  readonly #reject: (error: unknown) => void;
  #stopWatch: () => void = () => undefined;
  #latest = '';
  #open = 0;
  #settled = false;
  #failure: unknown = null;
  #onlyTlsFailed = true;

  constructor(
    candidates: Candidates<T>,
    waiting: Waiting,
    resolve: (answer: T) => void,
    reject: (error: unknown) => void,
  ) {
    this.#candidates = candidates;
    this.#waiting = waiting;
    this.#resolve = resolve;
    this.#reject = reject;
  }

  askNext(): void {
    const address = this.#candidates.next();
    if (address === null) {
      if (this.#open === 0) this.#settle(() => this.#reject(this.#failure));
      return;
    }
    this.#open += 1;
    this.#latest = address;
    this.#watch(address);
    const { clock, hedging } = this.#waiting;
    const askedAt = clock.monotonic();
    this.#candidates.ask(address).then(
      (answer) => {
        if (this.#settled) return;
        hedging?.answered(clock.monotonic() - askedAt);
        this.#settle(() => this.#resolve(answer));
      },
      (error: unknown) => {
        this.#open -= 1;
        this.#onlyTlsFailed &&= isTlsFailure(error);
        this.#failure = this.#onlyTlsFailed ? tlsException(error, address) : error;
        this.#candidates.onFailure({ address, ms: clock.monotonic() - askedAt, error: attemptReason(error) });
        // While a later server is being tried, the failure of an earlier one has no effect.
        if (!this.#settled && (this.#latest === address || this.#open === 0)) {
          this.#stopWatch();
          this.askNext();
        }
      },
    );
  }

  #watch(address: string): void {
    const { hedging, timeoutMs, clock } = this.#waiting;
    if (hedging === null) return;
    this.#stopWatch = afterSilence(clock, hedging.limitMs(timeoutMs), () => {
      this.#candidates.onSilent(address);
      if (this.#candidates.next() === null) return;
      if (hedging.tryHedge()) this.askNext();
      else this.#watch(address);
    });
  }

  #settle(how: () => void): void {
    this.#settled = true;
    this.#stopWatch();
    how();
  }
}
