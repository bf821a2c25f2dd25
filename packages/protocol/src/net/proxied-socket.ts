import { Buffer } from 'node:buffer';
import { ownCopy, type Clock } from '@ledgermq/platform';
import { DelegatingSocket } from './delegating-socket.ts';
import type { SocketEvents, SocketPort } from './ports.ts';
import { readProxyHeader, type ProxiedConnection, type ProxySignature } from './proxy-header.ts';

export interface ProxiedSocketEvents {
  /**
   * @param connection null without a header, or if the proxy opened the connection for itself
   * @param rest the data that has arrived after the header
   */
  onStart(connection: ProxiedConnection | null, rest: Buffer): void;
  /** Whether a header with this signature is believed. */
  accepts(signature: ProxySignature | undefined): boolean;
  /** The header is invalid or not believed. */
  onInvalid(): void;
  /**
   * Neither a whole header nor other data arrived in time. Not called if the connection was closed before.
   *
   * @param why `stalled` if nothing arrived: a header is optional, so the client may just be slow
   */
  onTimeout(why: 'proxy-header' | 'stalled', reason: string): void;
}

/** Waits for the first data of a connection that comes from a proxy, and reads the client's address from it. */
export function acceptProxied(
  socket: SocketPort,
  clock: Pick<Clock, 'setTimer' | 'clearTimer'>,
  timeoutMs: number,
  events: ProxiedSocketEvents,
): void {
  let start: Buffer = Buffer.alloc(0);
  const stop = (): void => {
    clock.clearTimer(timer);
    socket.off('data', onData);
    socket.off('close', stop);
  };
  const onData = (chunk: Buffer): void => {
    start = start.length === 0 ? chunk : ownCopy(Buffer.concat([start, chunk]));
    const header = readProxyHeader(start);
    switch (header.type) {
      case 'incomplete':
        return;
      case 'invalid':
        stop();
        events.onInvalid();
        return;
      case 'none':
      case 'header': {
        stop();
        if (header.type === 'header' && !events.accepts(header.signature)) {
          events.onInvalid();
          return;
        }
        if (header.type === 'header') events.onStart(header.connection, start.subarray(header.bytes));
        else events.onStart(null, start);
      }
    }
  };
  const timer = clock.setTimer(timeoutMs, () => {
    stop();
    if (start.length === 0) events.onTimeout('stalled', `it sent nothing within ${timeoutMs} ms`);
    else events.onTimeout('proxy-header', `it was not complete after ${timeoutMs} ms`);
  });
  socket.on('data', onData);
  socket.on('close', stop);
  // A socket without this listener would throw the error.
  socket.on('error', () => undefined);
}

/** A socket with other addresses, and with data that was read before its listeners were attached. */
export class ProxiedSocket extends DelegatingSocket {
  readonly #ends: Partial<ProxiedConnection>;
  readonly #dataListeners: ((chunk: Buffer) => void)[] = [];

  constructor(socket: SocketPort, connection: ProxiedConnection | null) {
    super(socket);
    const { remoteAddress, remotePort, localAddress, localPort } = connection ?? socket;
    this.#ends = { remoteAddress, remotePort, localAddress, localPort } as Partial<ProxiedConnection>;
  }

  override get remoteAddress(): string | undefined {
    return this.#ends.remoteAddress;
  }

  override get remotePort(): number | undefined {
    return this.#ends.remotePort;
  }

  override get localAddress(): string | undefined {
    return this.#ends.localAddress;
  }

  override get localPort(): number | undefined {
    return this.#ends.localPort;
  }

  override on<E extends keyof SocketEvents>(event: E, listener: (...args: SocketEvents[E]) => void): unknown {
    if (event === 'data') this.#dataListeners.push(listener as (chunk: Buffer) => void);
    return super.on(event, listener);
  }

  replay(chunk: Buffer): void {
    for (const listener of this.#dataListeners) listener(chunk);
  }
}
