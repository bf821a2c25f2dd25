import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { Problem } from '../errors.ts';

export interface PlaceLimits {
  readonly connections: number;
  /** Of those that are executed, and again of those that are not yet. Less than `connections`. */
  readonly requests: number;
}

/** Above this share of the connections, a refused request is the last one of its connection. */
const CROWDED_SHARE = 0.75;

interface Connection {
  readonly socket: Socket;
  readonly requests: Set<IncomingMessage>;
}

/**
 * Bounds connections and requests. Anybody can keep a connection idle, or send or read slowly, so refusing newcomers at the limit would
 * lock everybody out. The least recently used one is closed instead. A place is safe only while a user's request is executed.
 */
export class Places {
  readonly #limits: PlaceLimits;
  /** By the addresses of both ends, because the socket of a request with TLS is not the one that was accepted. Least recently used first. */
  readonly #connections: Map<string, Connection> = new Map();
  /** Oldest first. */
  readonly #arriving: Map<IncomingMessage, Connection> = new Map();
  readonly #executing: Map<IncomingMessage, Connection> = new Map();
  readonly #ends: Map<IncomingMessage, AbortController> = new Map();

  constructor(limits: PlaceLimits) {
    this.#limits = limits;
  }

  connected(socket: Socket): void {
    if (this.#connections.size >= this.#limits.connections) {
      const busy = new Set(this.#executing.values());
      const [oldest] = [...this.#connections].filter(([, connection]) => !busy.has(connection));
      if (oldest !== undefined) {
        this.#connections.delete(oldest[0]);
        this.#close(oldest[1]);
      }
    }
    const [key, connection] = [keyOf(socket), { socket, requests: new Set<IncomingMessage>() }];
    this.#connections.set(key, connection);
    socket.once('close', () => {
      if (this.#connections.get(key) === connection) this.#connections.delete(key);
      this.#close(connection);
    });
  }

  /** False if the connection is closed, and the request is not to be served. */
  arrived(request: IncomingMessage, response: ServerResponse): boolean {
    const [oldest] = this.#arriving.values();
    if (oldest !== undefined && this.#arriving.size >= this.#limits.requests) this.#close(oldest);
    const key = keyOf(request.socket);
    const connection = this.#connections.get(key);
    if (connection === undefined || connection.socket.destroyed) return false;
    connection.requests.add(request);
    this.#ends.set(request, new AbortController());
    this.#arriving.set(request, connection);
    response.once('close', () => {
      this.#release(request, connection);
      this.#use(key, connection);
    });
    this.#use(key, connection);
    return true;
  }

  /** Aborted when the response is sent, or its client has gone. */
  endOf(request: IncomingMessage): AbortSignal {
    return this.#ends.get(request)?.signal ?? AbortSignal.abort();
  }

  /** The request is complete, and its user is known. @throws Problem */
  execute(request: IncomingMessage, response: ServerResponse): void {
    const connection = this.#arriving.get(request);
    if (connection === undefined) throw new Problem('unavailable', 'the connection is closed');
    if (this.#executing.size >= this.#limits.requests) {
      // An overloading client's pool grows. At the limit, its connections would be closed with requests on their way.
      if (this.#connections.size > CROWDED_SHARE * this.#limits.connections)
        response.setHeader('connection', 'close');
      throw new Problem('too-many-requests', `${this.#executing.size} requests are in progress`);
    }
    this.#arriving.delete(request);
    this.#executing.set(request, connection);
  }

  /** A client's pool takes its latest connection first. If that were closed, a request on its way would have an unknown outcome. */
  #use(key: string, connection: Connection): void {
    if (this.#connections.get(key) !== connection) return;
    this.#connections.delete(key);
    this.#connections.set(key, connection);
  }

  /** The response to a pipelined request has no event of its own for this. */
  #close(connection: Connection): void {
    connection.socket.destroy();
    for (const request of connection.requests) this.#release(request, connection);
  }

  #release(request: IncomingMessage, { requests }: Connection): void {
    requests.delete(request);
    this.#arriving.delete(request);
    this.#executing.delete(request);
    this.#ends.get(request)?.abort();
    this.#ends.delete(request);
  }
}

function keyOf({ remoteAddress, remotePort, localAddress }: Socket): string {
  return `${remoteAddress} ${remotePort} ${localAddress}`;
}
