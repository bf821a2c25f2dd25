import { request } from 'node:http';
import { Duplex } from 'node:stream';
import type { AdminTransport } from '@ledgermq/admin';
import type { AdminHost } from '@ledgermq/broker';
import type { Clock, TimerHandle } from '@ledgermq/platform';
import { splitHostPort } from '@ledgermq/protocol';
import type { NetPorts, SocketPort } from '@ledgermq/protocol/net';

/** Connects the real HTTP server of an admin port to the simulated network. */
export function adminHostOf({ network, clock }: NetPorts): AdminHost {
  return {
    heapUsedBytes: 0,
    listen: (server, port) =>
      new Promise((resolve, reject) => {
        // The header would show the real time.
        server.prependListener('request', (_request, response) => (response.sendDate = false));
        const listener = network.createServer((socket) =>
          server.emit('connection', new HttpSocket(socket, clock)),
        );
        listener.once('error', reject);
        listener.listen(port, '0.0.0.0', resolve);
      }),
  };
}

/** Node's HTTP client on the simulated network, with a connection for each request. */
export function adminTransportOf({ network, clock }: NetPorts): AdminTransport {
  return (address, path, { method, headers, body, timeoutMs }) =>
    new Promise((resolve, reject) => {
      const { host, port } = splitHostPort(address);
      const socket = new HttpSocket(network.connect(host, port), clock).setTimeout(timeoutMs);
      const outgoing = request(
        { host, port, path, method, headers, createConnection: () => socket },
        resolve,
      );
      socket.on('timeout', () => outgoing.destroy(new Error('request timed out')));
      outgoing.on('error', reject).end(body);
    });
}

/** A simulated socket as the stream that `node:http` needs, with its idle timeout in virtual time. */
class HttpSocket extends Duplex {
  readonly remoteAddress: string | undefined;
  readonly localAddress: string | undefined;
  readonly #socket: SocketPort;
  readonly #clock: Clock;
  #idleMs = 0;
  #timer: TimerHandle | null = null;

  constructor(socket: SocketPort, clock: Clock) {
    super({ allowHalfOpen: false });
    this.#socket = socket;
    this.#clock = clock;
    this.remoteAddress = socket.remoteAddress;
    this.localAddress = socket.localAddress;
    socket.on('data', (chunk) => {
      this.setTimeout(this.#idleMs);
      if (!this.push(chunk)) socket.pause();
    });
    socket.on('error', (error) => this.destroy(error));
    socket.on('close', () => this.push(null));
  }

  setTimeout(ms: number): this {
    if (this.#timer !== null) this.#clock.clearTimer(this.#timer);
    this.#idleMs = ms;
    this.#timer = ms === 0 ? null : this.#clock.setTimer(ms, () => this.emit('timeout'));
    return this;
  }

  override _read(): void {
    this.#socket.resume();
  }

  override _writev(chunks: { readonly chunk: Buffer }[], done: (error?: Error | null) => void): void {
    const bytes = Buffer.concat(chunks.map(({ chunk }) => chunk));
    this.setTimeout(this.#idleMs);
    if (bytes.length === 0) done();
    else this.#socket.write(bytes, done);
  }

  override _final(done: () => void): void {
    this.#socket.destroySoon();
    done();
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.setTimeout(0);
    this.#socket.destroy();
    done(error);
  }
}
