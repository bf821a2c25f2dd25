import { EventEmitter } from 'node:events';
import { isIP, type Socket } from 'node:net';
import { connect, type ConnectionOptions, type SecureContext } from 'node:tls';
import { joinHostPort } from '@ledgermq/platform';
import { connectTcp, nodeNet } from '../node-net.ts';
import type { SocketPort, TlsConnector, TlsDialing } from '../ports.ts';
import { HandshakeQueue } from './handshake-queue.ts';
import { handshakeError, type TlsError } from './tls-error.ts';
import { reset } from './tls-socket.ts';

export interface ConnectorOptions {
  /** The current certificates. */
  context(): SecureContext;
  /** The name that the server's certificate must have. Default: the host that is connected to. */
  readonly servername?: string | undefined;
  /** Default true. */
  readonly verifies?: boolean | undefined;
  /** Whether a failed handshake is followed by a plain connection. Default false. */
  readonly fallsBack?: boolean | undefined;
  onFailure?(address: string, error: TlsError): void;
}

/** The outgoing handshakes of this thread. */
const handshakes = new HandshakeQueue(nodeNet.clock);

/** Opens TLS connections over the TCP of the operating system. */
export function nodeTlsConnector(options: ConnectorOptions): TlsConnector {
  return {
    connect: (host, port, dialing = {}) => new OutgoingSocket(host, port, dialing, options),
    awaitTurn: (isNeeded) => new Promise((resolve) => handshakes.add(resolve, isNeeded)),
  };
}

/** The options of `tls.connect` and `https.request` for a host. */
export function connectionOptionsFor(host: string, options: ConnectorOptions): ConnectionOptions {
  const name = options.servername ?? host;
  return {
    // The certificate is checked against `servername`, or else `host`. SNI does not allow IP addresses.
    ...(isIP(name) === 0 ? { servername: name } : { host: name }),
    secureContext: options.context(),
    // Always given, so that NODE_TLS_REJECT_UNAUTHORIZED has no effect.
    rejectUnauthorized: options.verifies ?? true,
  };
}

/** Emits `connect` when requests can be sent: after the handshake, or when the plain connection that replaces it is open. */
class OutgoingSocket extends EventEmitter implements SocketPort {
  readonly #host: string;
  readonly #port: number;
  readonly #dialing: TlsDialing;
  readonly #options: ConnectorOptions;
  #tcp: Socket;
  /** `#tcp` until the handshake begins. Events of earlier ones are ignored. */
  #stream: Socket;
  /** Calls that were made before `connect`; null afterwards. */
  #early: (() => void)[] | null = [];
  #destroyed = false;

  constructor(host: string, port: number, dialing: TlsDialing, options: ConnectorOptions) {
    super();
    this.#host = host;
    this.#port = port;
    this.#dialing = dialing;
    this.#options = options;
    this.#stream = this.#tcp = this.#dial(() => this.#shakeHands());
  }

  get remoteAddress(): string | undefined {
    return this.#stream.remoteAddress;
  }

  get remotePort(): number | undefined {
    return this.#stream.remotePort;
  }

  get localAddress(): string | undefined {
    return this.#stream.localAddress;
  }

  get localPort(): number | undefined {
    return this.#stream.localPort;
  }

  get writableLength(): number {
    return this.#stream.writableLength;
  }

  write(bytes: Buffer, done?: (error?: Error | null) => void): boolean {
    if (this.#early === null) return this.#stream.write(bytes, done);
    this.#early.push(() => this.#stream.write(bytes, done));
    return false;
  }

  cork(): void {
    this.#whenOpen('cork');
  }

  uncork(): void {
    this.#whenOpen('uncork');
  }

  pause(): void {
    this.#whenOpen('pause');
  }

  resume(): void {
    this.#whenOpen('resume');
  }

  destroySoon(): void {
    this.#whenOpen('destroySoon');
  }

  destroy(): void {
    this.#destroyed = true;
    this.#stream.destroy();
  }

  resetAndDestroy(): void {
    this.#destroyed = true;
    reset(this.#stream, this.#tcp);
  }

  setNoDelay(noDelay: boolean): void {
    this.#tcp.setNoDelay(noDelay);
  }

  #whenOpen(method: 'cork' | 'uncork' | 'pause' | 'resume' | 'destroySoon'): void {
    if (this.#early === null) this.#stream[method]();
    else this.#early.push(() => this.#stream[method]());
  }

  #dial(next: () => void): Socket {
    const { preamble, onReached } = this.#dialing;
    const tcp = connectTcp(this.#host, this.#port);
    this.#watch(tcp, (error) => this.emit('error', error));
    tcp.once('connect', () => {
      onReached?.();
      if (preamble === undefined) next();
      else tcp.write(preamble, () => tcp.destroyed || next());
    });
    return tcp;
  }

  #shakeHands(): void {
    const stream = connect({ ...connectionOptionsFor(this.#host, this.#options), socket: this.#tcp });
    this.#stream = stream;
    this.#watch(stream, (error) => {
      if (this.#early === null) this.emit('error', error);
      else if (!this.#destroyed) this.#fail(handshakeError(error, Boolean(stream.authorizationError)));
    });
    stream.once('secureConnect', () => this.#open());
  }

  #fail(error: TlsError): void {
    this.#stream.destroy();
    this.#options.onFailure?.(joinHostPort({ host: this.#host, port: this.#port }), error);
    if (this.#options.fallsBack === true) this.#stream = this.#tcp = this.#dial(() => this.#open());
    else this.emit('error', error);
  }

  #open(): void {
    this.#stream.on('data', (chunk) => this.emit('data', chunk));
    this.#stream.on('end', () => this.emit('end'));
    this.#catchUp();
    this.emit('connect');
  }

  #watch(stream: Socket, onError: (error: Error) => void): void {
    stream.on('error', (error) => {
      if (stream === this.#stream) onError(error);
    });
    stream.on('close', () => {
      if (stream !== this.#stream) return;
      // A closed socket sends nothing, and reports that to each writer.
      this.#catchUp();
      this.emit('close');
    });
  }

  #catchUp(): void {
    const calls = this.#early ?? [];
    this.#early = null;
    for (const call of calls) call();
  }
}
