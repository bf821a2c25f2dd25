import { ServerInterceptingCall, type ServerInterceptingCallInterface } from '@grpc/grpc-js';
import { freeBuffer } from '@ledgermq/protocol';

type Listener = Parameters<ServerInterceptingCallInterface['start']>[0];

/** The objects of an open call. */
export const CALL_BYTES = 8_192;

/**
 * Reports the memory of a call: its latest request, and the responses that its client has not read. Messages are buffers here. A list
 * of them is written at once, where grpc-js would wait for the socket after each, and must not be used afterwards.
 */
export class MeteredCall extends ServerInterceptingCall {
  readonly #next: ServerInterceptingCallInterface;
  readonly #report: (bytes: number) => void;
  #heldBytes = 0;
  #open = false;

  /** @param report called with each change of the memory */
  constructor(next: ServerInterceptingCallInterface, report: (bytes: number) => void) {
    super(next);
    this.#next = next;
    this.#report = report;
  }

  override start(listener: Listener): void {
    let requestBytes = 0;
    this.#next.start({
      onReceiveMetadata: (metadata) => {
        this.#open = true;
        this.#hold(CALL_BYTES);
        listener.onReceiveMetadata(metadata);
      },
      onReceiveMessage: (message: Buffer) => {
        this.#hold(message.length - requestBytes);
        requestBytes = message.length;
        listener.onReceiveMessage(message);
      },
      onReceiveHalfClose: () => listener.onReceiveHalfClose(),
      // Every call ends with this, also one that was answered.
      onCancel: () => {
        this.#hold(-this.#heldBytes);
        this.#open = false;
        listener.onCancel();
      },
    });
  }

  override sendMessage(message: Buffer | readonly Buffer[], done: () => void): void {
    const messages = Buffer.isBuffer(message) ? [message] : message;
    const bytes = messages.reduce((sum, { length }) => sum + length, 0);
    let left = messages.length;
    const onSent = (): void => {
      left -= 1;
      if (left > 0) return;
      this.#hold(-bytes);
      done();
    };
    this.#hold(bytes);
    for (const one of messages) this.#next.sendMessage(one, onSent);
    // grpc-js has copied them, and only its copies are counted.
    if (!Buffer.isBuffer(message)) for (const one of message) freeBuffer(one);
  }

  #hold(bytes: number): void {
    if (!this.#open) return;
    this.#heldBytes += bytes;
    this.#report(bytes);
  }
}
