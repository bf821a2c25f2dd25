import type { Http2Stream } from 'node:http2';
import { ServerInterceptingCall, status, type ServerInterceptingCallInterface } from '@grpc/grpc-js';
import type { Clock } from '@ledgermq/platform';
import { stopRequest } from './library-internals.ts';

type Listener = Parameters<ServerInterceptingCallInterface['start']>[0];

const ARRIVING_MAX = 256;
/** A connection counts as overloaded for this long after a send was refused for that reason. */
const OVERLOADED_MS = 5_000;

/**
 * Limits the sends of an overloaded connection whose messages have not arrived yet. HTTP/2 divides a connection among all its streams. With
 * thousands of them no message would be complete before its deadline. Headers do not wait, so further sends are refused by those.
 */
export class ArrivingSends {
  readonly #clock: Clock;
  readonly #refusal: (stream: Http2Stream) => Buffer;
  #count = 0;
  #overloadedUntil = -Infinity;

  /** @param refusal returns the response for one refused send */
  constructor(clock: Clock, refusal: (stream: Http2Stream) => Buffer) {
    this.#clock = clock;
    this.#refusal = refusal;
  }

  overloaded(): void {
    this.#overloadedUntil = this.#clock.monotonic() + OVERLOADED_MS;
  }

  /** The call as the next interceptor should see it. */
  admit(call: ServerInterceptingCallInterface): ServerInterceptingCallInterface {
    if (this.#clock.monotonic() >= this.#overloadedUntil) return call;
    const limited = new ServerInterceptingCall(call);
    limited.start = (listener) =>
      this.#count < ARRIVING_MAX ? this.#read(call, listener) : this.#refuse(call);
    return limited;
  }

  #read(call: ServerInterceptingCallInterface, listener: Listener): void {
    let counted = 0;
    const leave = (): void => {
      this.#count -= counted;
      counted = 0;
    };
    call.start({
      onReceiveMetadata: (metadata) => {
        this.#count += counted = 1;
        listener.onReceiveMetadata(metadata);
      },
      onReceiveMessage: (message) => {
        leave();
        listener.onReceiveMessage(message);
      },
      onReceiveHalfClose: () => listener.onReceiveHalfClose(),
      onCancel: () => {
        leave();
        listener.onCancel();
      },
    });
  }

  #refuse(call: ServerInterceptingCallInterface): void {
    call.sendMessage(this.#refusal(stopRequest(call, this.#clock)), () => undefined);
    call.sendStatus({ code: status.OK, details: 'OK' });
  }
}
