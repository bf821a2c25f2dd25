import {
  asOneway,
  createRequest,
  decodeCommand,
  encodeCommand,
  FRAME_BYTES_MAX,
  FrameDecoder,
  isResponse,
  type RemotingCommand,
} from '@ledgermq/protocol';
import { connect, type LookupFunction, type Socket } from 'node:net';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { connect as connectTls, createSecureContext, type SecureContext } from 'node:tls';

export type Fields = Readonly<Record<string, string>>;

export interface ConnectionEvents {
  onRequest(code: number): void;
  /** A server has sent a request. */
  onNotice(): void;
  /** A connection that had been open has ended. */
  onClosed(address: string): void;
  /** A connection that had ended is open again. */
  onReopened(address: string): void;
}

interface Channel {
  readonly socket: Socket;
  /** By opaque. Each gets null if there is no response. */
  readonly waiting: Map<number, (response: RemotingCommand | null) => void>;
}

const TIMEOUT_MS = 3_000;
/** For a client whose requests are not counted. */
export const NO_EVENTS: ConnectionEvents = {
  onRequest: () => undefined,
  onNotice: () => undefined,
  onClosed: () => undefined,
  onReopened: () => undefined,
};
/** Netty's limit for a handshake. */
const HANDSHAKE_MS_MAX = 10_000;
/** Java does not check the certificate by default, so all clients can share one context. */
let secureContext: SecureContext | undefined;
let lastTurn: Promise<void> = Promise.resolve();

/** Real clients have processors of their own. These take turns, or one turn with thousands of handshakes would stall them all. */
function connectSecurely(host: string, port: number): Socket {
  const lookup: LookupFunction = (_name, { all }, done) => {
    lastTurn = lastTurn
      .then(() => nextTurn())
      .then(() => (all === true ? done(null, [{ address: host, family: 4 }]) : done(null, host, 4)));
  };
  // Java offers this key exchange first.
  secureContext ??= createSecureContext({ ecdhCurve: 'X25519' });
  const socket = connectTls({ host: 'localhost', port, lookup, secureContext, rejectUnauthorized: false });
  return socket.once('connect', () => {
    const timer = setTimeout(() => socket.destroy(), HANDSHAKE_MS_MAX).unref();
    socket.once('secureConnect', () => clearTimeout(timer));
  });
}

/** The connections of one imitated Java client. As there, the first request opens a connection, and nothing pings or repeats. */
export class JavaConnections {
  readonly #events: ConnectionEvents;
  readonly #tls: boolean;
  readonly #channels = new Map<string, Channel>();
  readonly #everOpen = new Set<string>();
  #opaque = 0;
  #closed = false;

  constructor(events: ConnectionEvents, tls: boolean = false) {
    this.#tls = tls;
    this.#events = events;
  }

  /** Resolves to null if the time passes or the connection ends. */
  request(
    address: string,
    code: number,
    fields: Fields,
    { body, timeoutMs = TIMEOUT_MS }: { readonly body?: Buffer; readonly timeoutMs?: number } = {},
  ): Promise<RemotingCommand | null> {
    const command = createRequest(code, fields, body, this.#opaque++);
    const channel = this.#write(address, command);
    return new Promise((resolve) => {
      if (channel === null) return;
      const end = (response: RemotingCommand | null): void => {
        clearTimeout(timer);
        channel.waiting.delete(command.opaque);
        if (!this.#closed) resolve(response);
      };
      const timer = setTimeout(end, timeoutMs, null);
      channel.waiting.set(command.opaque, end);
    });
  }

  oneway(address: string, code: number, fields: Fields): void {
    this.#write(address, asOneway(createRequest(code, fields, undefined, this.#opaque++)));
  }

  /** As the end of a process: no request is settled afterwards. */
  close(): void {
    this.#closed = true;
    for (const { socket } of this.#channels.values()) socket.destroy();
  }

  #write(address: string, command: RemotingCommand): Channel | null {
    if (this.#closed) return null;
    const channel = this.#channels.get(address) ?? this.#open(address);
    this.#events.onRequest(command.code);
    channel.socket.write(encodeCommand(command));
    return channel;
  }

  #open(address: string): Channel {
    const [host = '', port] = address.split(':');
    const socket = this.#tls ? connectSecurely(host, Number(port)) : connect(Number(port), host);
    socket.setNoDelay(true);
    const channel: Channel = { socket, waiting: new Map() };
    const decoder = new FrameDecoder({ frameBytesMax: FRAME_BYTES_MAX });
    let wasOpen = false;
    this.#channels.set(address, channel);
    socket.on('error', () => undefined);
    socket.on(this.#tls ? 'secureConnect' : 'connect', () => {
      wasOpen = true;
      if (this.#everOpen.has(address)) this.#events.onReopened(address);
      this.#everOpen.add(address);
    });
    socket.on('data', (chunk: Buffer) => {
      for (const command of decoder.push(chunk).map(decodeCommand)) {
        if (isResponse(command)) channel.waiting.get(command.opaque)?.(command);
        else this.#events.onNotice();
      }
    });
    socket.on('close', () => {
      this.#channels.delete(address);
      if (wasOpen && !this.#closed) this.#events.onClosed(address);
      for (const end of channel.waiting.values()) end(null);
    });
    return channel;
  }
}
