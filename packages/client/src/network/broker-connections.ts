import {
  REMOTE_LIVENESS_MS,
  ResponseCode,
  Signer,
  splitHostPort,
  type Credentials,
  type Frame,
  type RemotingCommand,
} from '@ledgermq/protocol';
import {
  connect,
  CONNECTION_DEFAULTS,
  ConnectionError,
  type Connection,
  type ConnectionOptions,
  type NetPorts,
} from '@ledgermq/protocol/net';
import { sharedCall } from './shared-call.ts';

/** Callbacks for server requests and unresponsive servers. */
export interface ServerEvents {
  onRequest(frame: Frame, connection: Connection): void;
  /** A server with an open connection did not respond for a long time. */
  onSilent(address: string): void;
  /** Whether this server may send requests, so that an idle connection to it must work. */
  listensTo?(address: string): boolean;
  /** Whether the connection to this server needs no pings while it is idle; see `QuietMasters`. */
  restsAt?(address: string): boolean;
  /** A connection was given up because it led nowhere. */
  onLost?(address: string): void;
}

const CONNECT_TIMEOUT_MS = 1500;
const connectionOptions = {
  ...CONNECTION_DEFAULTS,
  /** Brokers can be configured for messages of up to 31 MiB. */
  frameBytesMax: 32 * 1024 * 1024,
};
/** Time after which an unresponsive server is tried again. */
const SILENCE_MS_MAX = 10_000;

interface Silence {
  readonly connection: Connection;
  readonly notedAt: number;
}

/** One connection per address, opened on demand and removed when it closes. */
export class BrokerConnections {
  readonly #events: ServerEvents;
  readonly #net: NetPorts;
  readonly #options: ConnectionOptions;
  readonly #open: Map<string, Connection> = new Map();
  readonly #opening: Map<string, Promise<Connection>> = new Map();
  readonly #silent: Map<string, Silence> = new Map();
  readonly #messagesAt: WeakMap<Connection, number> = new WeakMap();
  readonly #servedAt: WeakMap<Connection, number> = new WeakMap();
  #stopped = false;

  constructor(events: ServerEvents, net: NetPorts, credentials: Credentials | null = null) {
    this.#events = events;
    this.#net = net;
    this.#options = {
      ...connectionOptions,
      signer: credentials === null ? undefined : new Signer(credentials),
    };
  }

  /** The open connection; null if there is none. */
  peek(address: string): Connection | null {
    const connection = this.#open.get(address);
    return connection === undefined || connection.closed ? null : connection;
  }

  /** Rejects with a `ConnectionError` CONNECT_FAILED. Concurrent callers share one attempt. */
  get(address: string): Promise<Connection> {
    const connection = this.peek(address);
    if (connection !== null) return Promise.resolve(connection);
    return sharedCall(this.#opening, address, () => this.#connect(address));
  }

  /** Other servers are preferred from now on, until this one sends any data. */
  noteSilence(address: string): void {
    const connection = this.peek(address);
    if (connection === null || this.isSilent(address)) return;
    this.#silent.set(address, { connection, notedAt: this.#net.clock.monotonic() });
    this.#events.onSilent(address);
  }

  /** Ends the rest of all connections. They are often lost together, and each would otherwise be found out only after it has failed a request. */
  doubtAll(): void {
    for (const { pinger } of this.#open.values()) pinger?.doubt();
  }

  isSilent(address: string): boolean {
    const silence = this.#silent.get(address);
    if (silence === undefined) return false;
    const { connection, notedAt } = silence;
    const age = this.#net.clock.monotonic() - notedAt;
    if (!connection.closed && connection.lastReceivedMs <= notedAt && age < SILENCE_MS_MAX) return true;
    this.#silent.delete(address);
    return false;
  }

  /** This response has just arrived, to a request whose answer shows whether there is a master. */
  noteResponse(connection: Connection, { code }: RemotingCommand): void {
    if (code !== ResponseCode.SERVICE_NOT_AVAILABLE && code !== ResponseCode.SYSTEM_ERROR)
      this.#servedAt.set(connection, connection.lastReceivedMs);
  }

  /** Like `noteResponse`, for a request for messages. */
  notePoll(connection: Connection, response: RemotingCommand): void {
    this.noteResponse(connection, response);
    if (response.body.length > 0) this.#messagesAt.set(connection, connection.lastReceivedMs);
  }

  /** Monotonic time of the last such response that is no failure; `-Infinity` without one. Other data may come from a replica without a master. */
  servedAt(connection: Connection): number {
    return this.#servedAt.get(connection) ?? -Infinity;
  }

  /** Monotonic time at which messages last arrived on this connection; `-Infinity` if none have. */
  messagesAt(connection: Connection): number {
    return this.#messagesAt.get(connection) ?? -Infinity;
  }

  addresses(): string[] {
    return [...this.#open.keys()];
  }

  /** Closes all connections after sending queued data. */
  stop(): void {
    this.#stopped = true;
    for (const connection of this.#open.values()) connection.close();
    this.#open.clear();
  }

  async #connect(address: string): Promise<Connection> {
    const { host, port } = splitHostPort(address);
    // Connections are often lost together, and a call that needs two has no time to notice that twice.
    const listens = (): boolean =>
      this.#events.listensTo?.(address) === true ||
      [...this.#open].some(([other, { pinger }]) => other !== address && pinger?.overdue === true);
    const rests = (): boolean =>
      this.#events.restsAt?.(address) === true && this.peek(address)?.pinger?.getsPongs === true;
    const connection = await connect(
      host,
      port,
      { ...this.#options, liveness: { timeoutMs: REMOTE_LIVENESS_MS, listens, rests } },
      {
        onFrames: (frames, from) => {
          for (const frame of frames) this.#events.onRequest(frame, from);
        },
        onClose: (closed, error) => {
          this.#forget(address, closed);
          if (error instanceof ConnectionError && error.code === 'STALLED') this.#events.onLost?.(address);
        },
      },
      CONNECT_TIMEOUT_MS,
      null,
      this.#net,
    );
    if (this.#stopped) connection.close();
    else this.#open.set(address, connection);
    return connection;
  }

  #forget(address: string, connection: Connection): void {
    if (this.#open.get(address) === connection) this.#open.delete(address);
  }
}
