import { Duplex } from 'node:stream';
import type { SocketPort } from '@ledgermq/protocol/net';

/** A socket as the stream that an HTTP/2 server takes. The server would otherwise read below JavaScript, where no byte is seen. */
export class SocketStream extends Duplex {
  readonly #socket: SocketPort;

  /** @param inspect sees each chunk first, and may destroy the stream */
  constructor(socket: SocketPort, inspect: (chunk: Buffer) => void) {
    super({ allowHalfOpen: false });
    this.#socket = socket;
    socket.on('data', (chunk) => {
      inspect(chunk);
      if (!this.destroyed && !this.push(chunk)) socket.pause();
    });
    socket.on('error', () => this.destroy());
    socket.on('close', () => this.destroy());
  }

  override _read(): void {
    this.#socket.resume();
  }

  override _writev(chunks: readonly { readonly chunk: Buffer }[], done: () => void): void {
    // A failed write closes the socket.
    this.#socket.write(Buffer.concat(chunks.map(({ chunk }) => chunk)), () => done());
  }

  override _final(done: () => void): void {
    this.#socket.destroySoon();
    done();
  }

  override _destroy(_error: Error | null, done: (error: null) => void): void {
    this.#socket.destroy();
    done(null);
  }
}
