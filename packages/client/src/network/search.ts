import { sleep, type Clock } from '@ledgermq/platform';
import { abortedBeforeSend, onAbort } from './abort-signal.ts';
import { AccessDeniedException } from './access-denied.ts';
import type { Logger } from '../options/config.ts';
import {
  asError,
  MQClientException,
  RemotingConnectException,
  RemotingTimeoutException,
  shutDownError,
} from '../errors.ts';
import { atMovingDeadline } from './deadline.ts';

export interface SearchPorts {
  readonly clock: Clock;
  /** Aborted when the client is shut down. */
  readonly stopped: AbortSignal;
  /** Called for the first failure and whenever its reason changes, if a caller is still waiting. */
  readonly onWait: (reason: Error) => void;
}

interface Waiter<T> {
  readonly found: (result: T) => void;
  readonly failed: (error: Error) => void;
}

/** The pause between two attempts doubles up to the maximum. */
const PAUSE_MS_MIN = 50;
const PAUSE_MS_MAX = 1000;

/**
 * Retries a lookup that fails while a cluster is starting, as long as a caller waits for the result. An `MQClientException`
 * or a refusal is permanent and ends the retries.
 */
export class Search<T> {
  readonly #look: () => Promise<T>;
  readonly #ports: SearchPorts;
  readonly #waiters: Set<Waiter<T>> = new Set();
  #failure: Error | null = null;
  #running = false;

  constructor(look: () => Promise<T>, ports: SearchPorts) {
    this.#look = look;
    this.#ports = ports;
  }

  /** No caller waits for the result. */
  get idle(): boolean {
    return this.#waiters.size === 0;
  }

  /** Rejects with the last failure at the deadline, which is monotonic time and may move. */
  find(deadline: number | (() => number), signal: AbortSignal | null = null): Promise<T> {
    const { clock, stopped } = this.#ports;
    return new Promise((resolve, reject) => {
      const waiter: Waiter<T> = {
        found: (result) => {
          leave();
          resolve(result);
        },
        failed: (error) => {
          leave();
          reject(error);
        },
      };
      const endings = [
        atMovingDeadline(clock, typeof deadline === 'number' ? () => deadline : deadline, () =>
          waiter.failed(this.#failure ?? noAnswer()),
        ),
        onAbort(stopped, () => waiter.failed(shutDownError())),
      ];
      if (signal !== null) endings.push(onAbort(signal, () => waiter.failed(abortedBeforeSend(signal))));
      const leave = (): void => {
        for (const end of endings) end();
        this.#waiters.delete(waiter);
      };
      this.#waiters.add(waiter);
      if (stopped.aborted) waiter.failed(shutDownError());
      else if (signal?.aborted === true) waiter.failed(abortedBeforeSend(signal));
      else if (!this.#running) void this.#run();
    });
  }

  async #run(): Promise<void> {
    this.#running = true;
    this.#failure = null;
    for (let pauseMs = PAUSE_MS_MIN; !this.idle; pauseMs = Math.min(PAUSE_MS_MAX, 2 * pauseMs)) {
      try {
        const result = await this.#look();
        for (const waiter of [...this.#waiters]) waiter.found(result);
      } catch (error) {
        const failure = asError(error);
        const isFinal = failure instanceof MQClientException || failure instanceof AccessDeniedException;
        if (isFinal && !failure.retryable) {
          for (const waiter of [...this.#waiters]) waiter.failed(failure);
        }
        if (!this.idle && failure.message !== this.#failure?.message) this.#ports.onWait(failure);
        this.#failure = failure;
      }
      if (!this.idle) await sleep(this.#ports.clock, pauseMs);
    }
    this.#running = false;
  }
}

export type SearchFactory = <T>(look: () => Promise<T>) => Search<T>;

/** The searches of one client. The first failure is logged as a warning. */
export function loggedSearches(logger: Logger, clock: Clock, stopped: AbortSignal): SearchFactory {
  let lastReason = '';
  const onWait = ({ message }: Error): void => {
    if (message === lastReason) return;
    const level = lastReason === '' ? 'warn' : 'info';
    lastReason = message;
    logger[level]({ reason: message }, 'the cluster is not ready yet, waiting for it');
  };
  return <T>(look: () => Promise<T>) => {
    const found = async (): Promise<T> => {
      const result = await look();
      lastReason = '';
      return result;
    };
    return new Search(found, { clock, stopped, onWait });
  };
}

function noAnswer(): RemotingTimeoutException {
  const cause = new RemotingConnectException('the cluster did not respond', { outcome: 'unavailable' });
  return new RemotingTimeoutException('no name server responded in time', { outcome: 'unavailable', cause });
}
