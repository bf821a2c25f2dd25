import { atDeadline, type Clock } from '@ledgermq/platform';
import { ResponseCode, type RemotingCommand } from '@ledgermq/protocol';
import { onAbort } from '../network/abort-signal.ts';

const PAUSE_MS = 2_000;
/** Producers send a heartbeat every 30 s by default, so a living one is back within this time. */
const OFFER_MS_MAX = 60_000;
const REPLIES_MAX = 256;
const BYTES_MAX = 16 * 1024 * 1024;
/** How LedgerMQ and RocketMQ begin the remark when they cannot pass a reply on. They have no response code for it. */
const NOT_PASSED_ON = /^(?:the requester <|push reply message )/;

/** Whether the broker has received a reply, but could not pass it on to its requester. */
export function isRequesterGone({ code, remark }: RemotingCommand): boolean {
  return code === ResponseCode.SYSTEM_ERROR && NOT_PASSED_ON.test(remark ?? '');
}

/**
 * Sends replies again whose requester was not connected. It may only have lost its connection and still be waiting, and the request is not
 * delivered again. Beyond the limits a reply is dropped, and its requester, if there is one, gets a timeout.
 */
export class UndeliveredReplies {
  readonly #clock: Clock;
  readonly #stopped: AbortSignal;
  #count = 0;
  #bytes = 0;

  constructor(clock: Clock, stopped: AbortSignal) {
    this.#clock = clock;
    this.#stopped = stopped;
  }

  /**
   * Never rejects.
   *
   * @param waitMs the timeout of the requester; NaN if it is unknown
   */
  async offer(send: () => Promise<RemotingCommand>, bytes: number, waitMs: number): Promise<void> {
    if (this.#count >= REPLIES_MAX || this.#bytes + bytes > BYTES_MAX) return;
    this.#count += 1;
    this.#bytes += bytes;
    const endsAt = this.#clock.monotonic() + Math.min(waitMs, OFFER_MS_MAX);
    while (this.#clock.monotonic() + PAUSE_MS < endsAt && (await this.#pause())) {
      const response = await send().catch(() => null);
      if (response?.code === ResponseCode.SUCCESS) break;
    }
    this.#count -= 1;
    this.#bytes -= bytes;
  }

  /** Resolves to false at a shutdown. */
  #pause(): Promise<boolean> {
    if (this.#stopped.aborted) return Promise.resolve(false);
    return new Promise((resolve) => {
      const end = (): void => {
        for (const cancel of endings) cancel();
        resolve(!this.#stopped.aborted);
      };
      const endings = [
        atDeadline(this.#clock, this.#clock.monotonic() + PAUSE_MS, end),
        onAbort(this.#stopped, end),
      ];
    });
  }
}
