import { AsyncResource } from 'node:async_hooks';

const TYPE = 'LedgerMQ';

/**
 * Calls the functions of the application, each in an asynchronous context of its own. What a call stores with
 * `AsyncLocalStorage.enterWith` reaches no other call, and no call inherits the context of whatever has caused it.
 *
 * Each context begins as a copy of the one in which the client was started, or else created.
 */
export class CallbackScope {
  #origin: AsyncResource = new AsyncResource(TYPE);
  #isStarted = false;

  /** The application calls `start`. Only the first call counts. */
  start(): void {
    if (!this.#isStarted) this.#origin = new AsyncResource(TYPE);
    this.#isStarted = true;
  }

  run<Result>(fn: () => Result): Result {
    return this.#origin.runInAsyncScope(fn);
  }
}
