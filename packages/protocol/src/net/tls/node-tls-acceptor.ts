import { constants } from 'node:crypto';
import type { Socket } from 'node:net';
import { createServer, type SecureContextOptions, type Server, type TLSSocket } from 'node:tls';
import { ownCopy, type Clock } from '@ledgermq/platform';
import { TLS_HANDSHAKE } from '../../frame/frame.ts';
import type { SocketPort, TlsAcceptEvents, TlsAcceptor } from '../ports.ts';
import { HandshakeQueue } from './handshake-queue.ts';
import { reasonOf } from './tls-error.ts';
import { TlsSocket } from './tls-socket.ts';

export type ClientAuth = 'none' | 'optional' | 'required';

export interface AcceptorOptions {
  /** The current certificates: the same object until they change. */
  identity(): SecureContextOptions;
  readonly enforcing: boolean;
  readonly clientAuth: ClientAuth;
  /** The protocols to offer with ALPN. Default: none. */
  readonly protocols?: readonly string[] | undefined;
  /** Called for each connection without TLS that is let in. */
  onPlain?(): void;
}

/** A connection that waits for its handshake is read up to this, which is more than the first message of any client. */
const WAITING_BYTES_MAX = 32 * 1024;
const GAVE_UP = 'the client gave up waiting for its turn; this server may be overloaded';

/** Tells TLS from plain connections by their first byte, and performs the handshakes. Takes sockets of `node:net` only. */
export class NodeTlsAcceptor implements TlsAcceptor {
  readonly enforcing: boolean;
  readonly #options: AcceptorOptions;
  readonly #clock: Clock;
  readonly #queue: HandshakeQueue;
  /** Of the handshakes that have begun. */
  readonly #outcomes = new WeakMap<Socket, (outcome: TLSSocket | string) => void>();
  #current: { readonly identity: SecureContextOptions; readonly server: Server };

  /** Throws if the certificates cannot be used. */
  constructor(options: AcceptorOptions, clock: Clock) {
    this.enforcing = options.enforcing;
    this.#options = options;
    this.#clock = clock;
    this.#queue = new HandshakeQueue(clock);
    const identity = options.identity();
    this.#current = { identity, server: this.#createServer(identity) };
  }

  accept(socket: SocketPort, start: Buffer, timeoutMs: number, events: TlsAcceptEvents): () => void {
    const tcp = socket as Socket;
    /** What a client that waits for its handshake has sent. */
    let hello: Buffer | null = null;
    const stop = (): void => {
      this.#clock.clearTimer(timer);
      this.#queue.delete(begin);
      this.#outcomes.delete(tcp);
      hello = null;
      tcp.off('data', onStart).off('data', onMore).off('end', onEnd).off('close', onClose);
    };
    // An HTTP server keeps half-open connections.
    const onEnd = (): void => void tcp.destroy();
    const onClose = (): void => {
      // A handshake that has begun reports its own end, later and with the reason.
      if (hello !== null) onOutcome(GAVE_UP);
      else if (!this.#outcomes.has(tcp)) stop();
    };
    const onOutcome = (outcome: TLSSocket | string): void => {
      stop();
      if (typeof outcome === 'string') events.onFailure('tls-handshake', outcome);
      else events.onSecure(new TlsSocket(outcome, tcp));
    };
    const begin = (): void => {
      if (tcp.destroyed) return;
      tcp.off('data', onMore).pause().unshift(hello);
      hello = null;
      this.#outcomes.set(tcp, onOutcome);
      this.#server().emit('connection', tcp);
    };
    const onMore = (chunk: Buffer): void => {
      hello = hello === null ? chunk : ownCopy(Buffer.concat([hello, chunk]));
      if (hello.length > WAITING_BYTES_MAX) tcp.pause();
    };
    const onStart = (chunk: Buffer): void => {
      tcp.off('data', onStart);
      if (chunk[0] === TLS_HANDSHAKE) {
        // The client may have given up while it was in the accept queue, which shows at the next read. An overloaded server that still
        // made these handshakes would reach every further client too late as well.
        tcp.on('data', onMore).resume();
        onMore(chunk);
        this.#clock.immediate(() => hello === null || this.#queue.add(begin));
        return;
      }
      tcp.pause().unshift(chunk);
      stop();
      if (!this.enforcing) this.#options.onPlain?.();
      events.onPlain();
      tcp.resume();
    };
    const timer = this.#clock.setTimer(timeoutMs, () => {
      const hasBegun = hello !== null || this.#outcomes.has(tcp);
      stop();
      if (hasBegun) events.onFailure('tls-handshake', `it was not complete after ${timeoutMs} ms`);
      else events.onFailure('stalled', `it sent nothing within ${timeoutMs} ms`);
    });
    // A socket without this listener would throw the error.
    tcp
      .on('error', () => undefined)
      .on('end', onEnd)
      .on('close', onClose);
    if (start.length > 0) onStart(start);
    else tcp.on('data', onStart);
    return stop;
  }

  /** New certificates get a new server, which resumes no session that the old authorities admitted. */
  #server(): Server {
    const identity = this.#options.identity();
    if (identity !== this.#current.identity)
      this.#current = { identity, server: this.#createServer(identity) };
    return this.#current.server;
  }

  /** It never listens. */
  #createServer(identity: SecureContextOptions): Server {
    const { clientAuth, protocols } = this.#options;
    const server = createServer({
      ...identity,
      ALPNProtocols: protocols && [...protocols],
      secureOptions: constants.SSL_OP_NO_RENEGOTIATION,
      requestCert: clientAuth !== 'none',
      rejectUnauthorized: clientAuth === 'required',
    });
    server.on('secureConnection', (stream) => {
      const isRefused = clientAuth !== 'none' && !stream.authorized && 'raw' in stream.getPeerCertificate();
      this.#settle(stream, isRefused ? untrusted(stream) : stream);
    });
    server.on('tlsClientError', (error, stream) => {
      this.#settle(stream, stream.authorizationError ? untrusted(stream) : failureOf(error));
    });
    return server;
  }

  #settle(stream: TLSSocket, outcome: TLSSocket | string): void {
    // Node has no public way from a TLS socket to the one that it wraps.
    const onOutcome = this.#outcomes.get((stream as TLSSocket & { readonly _parent: Socket })._parent);
    if (onOutcome === undefined) stream.destroy();
    else onOutcome(outcome);
  }
}

function untrusted({ authorizationError }: TLSSocket): string {
  return `the client's certificate is not trusted: ${String(authorizationError)}`;
}

function failureOf(error: NodeJS.ErrnoException): string {
  if (error.code !== 'ECONNRESET') return reasonOf(error);
  return 'the client closed the connection; it may not trust the certificate of this server, or has given up waiting';
}
