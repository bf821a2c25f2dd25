import { joinHostPort, type TimerHandle } from '@ledgermq/platform';
import { ConnectionError } from './connection-error.ts';
import { Connection } from './connection.ts';
import type { ConnectionOptions } from './connection-options.ts';
import type { ConnectionHandler } from './connection.ts';
import { nodeNet } from './node-net.ts';
import type { NetPorts } from './ports.ts';
import { TlsError } from './tls/tls-error.ts';

/** A server that is reachable may have many handshakes waiting, as after a failover. Giving up early would add to them. */
const HANDSHAKE_MS_MAX = 5_000;
/** Time to read the socket when a timer has fired late. */
const READ_MS = 50;

/**
 * Opens a connection. Rejects with a `ConnectionError` of code `CONNECT_FAILED` (refused, unreachable, or
 * `connectTimeoutMs` exceeded) or `ABORTED`; the socket is closed then, and the handler is not called. A TLS handshake has a
 * time limit of its own.
 */
export function connect(
  host: string,
  port: number,
  options: ConnectionOptions,
  handler: ConnectionHandler,
  connectTimeoutMs: number,
  signal?: AbortSignal | null,
  net: NetPorts = nodeNet,
): Promise<Connection> {
  const open = (): Promise<Connection> =>
    connectNow(host, port, options, handler, connectTimeoutMs, signal, net);
  // The wait precedes the connection, so that it counts against no time limit of either side.
  return net.tlsConnector?.awaitTurn?.().then(open) ?? open();
}

function connectNow(
  host: string,
  port: number,
  options: ConnectionOptions,
  handler: ConnectionHandler,
  connectTimeoutMs: number,
  signal: AbortSignal | null | undefined,
  net: NetPorts,
): Promise<Connection> {
  return new Promise((resolve, reject) => {
    if (signal?.aborted === true) {
      reject(new ConnectionError('ABORTED', 'The connection attempt was cancelled', false, signal.reason));
      return;
    }
    const address = joinHostPort({ host, port });
    const { preamble } = options;
    const { tlsConnector } = net;
    const onReached = (): void => {
      net.clock.clearTimer(timer);
      timer = failAfter(HANDSHAKE_MS_MAX, 'complete the TLS handshake');
    };
    const socket =
      tlsConnector?.connect(host, port, { preamble, onReached }) ??
      net.network.connect(host, port, options.sharesReadBuffer);
    const fail = (error: ConnectionError): void => {
      cleanUp();
      socket.on('error', ignoreLateError);
      socket.destroy();
      reject(error);
    };
    const onError = (error: Error): void => {
      const reason = error instanceof TlsError ? `: ${error.message}` : '';
      fail(new ConnectionError('CONNECT_FAILED', `Cannot connect to ${address}${reason}`, false, error));
    };
    const onAbort = (): void => {
      fail(new ConnectionError('ABORTED', `Cancelled connecting to ${address}`, false, signal?.reason));
    };
    const failAfter = (ms: number, what: string): TimerHandle => {
      const dueAt = net.clock.monotonic() + ms;
      const giveUp = (): void =>
        fail(new ConnectionError('CONNECT_FAILED', `${address} did not ${what} within ${ms} ms`, false));
      return net.clock.setTimer(ms, () => {
        // After a stall of this process, the peer's answer may still be unread.
        if (net.clock.monotonic() > dueAt + READ_MS) timer = net.clock.setTimer(READ_MS, giveUp);
        else giveUp();
      });
    };
    let timer = failAfter(connectTimeoutMs, 'accept');
    const cleanUp = (): void => {
      net.clock.clearTimer(timer);
      socket.off('error', onError);
      socket.off('connect', onConnect);
      signal?.removeEventListener('abort', onAbort);
    };
    const onConnect = (): void => {
      cleanUp();
      if (preamble !== undefined && tlsConnector === undefined) socket.write(preamble);
      resolve(new Connection(socket, { ...options, outgoing: true, dialedHost: host }, handler, net));
    };
    socket.once('error', onError);
    socket.once('connect', onConnect);
    signal?.addEventListener('abort', onAbort, { once: true });
  });
}

/** After an aborted connection attempt the socket may still report an error, which is ignored. */
function ignoreLateError(): void {
  return;
}
