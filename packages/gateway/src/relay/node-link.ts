import type { Frame } from '@ledgermq/protocol';
import { REMOTE_LIVENESS_MS, type FrameGate } from '@ledgermq/protocol/internal';
import {
  connect,
  CONNECTION_DEFAULTS,
  ConnectionError,
  type Connection,
  type NetPorts,
} from '@ledgermq/protocol/net';
import type { HostPort } from '@ledgermq/settings';

export interface NodeLinkEvents {
  /** The connection is open, and the client's address was written to it. */
  onOpen(link: NodeLink): void;
  /** Responses, and requests of the node to the client. They may be in the shared read buffer. */
  onFrames(frames: readonly Frame[], link: NodeLink): void;
  /** The connection failed or was closed by the node. Not called after `leave` and `fail`. */
  onLost(link: NodeLink): void;
}

export interface NodeLinkPorts {
  readonly net: NetPorts;
  /** For the large responses of nodes. */
  readonly frameGate?: FrameGate;
  /** The connection over which the gateway watches this node; null unless it is up. */
  readonly watchOf?: (target: HostPort) => Connection | null;
}

/** Brokers can be configured for messages of up to 31 MiB. */
export const RELAYED_FRAME_BYTES_MAX: number = 32 * 1024 * 1024;
const CONNECT_TIMEOUT_MS = 500;

/** The connection of one client to one node, opened on its behalf. */
export class NodeLink {
  readonly target: HostPort;
  /** Whether the node accepted the connection, now or earlier. */
  opened = false;
  /** Whether anything was sent for the client. */
  used = false;
  /** Whether it was given up here, and not closed by the node. */
  wentSilent = false;
  readonly #events: NodeLinkEvents;
  readonly #abort = new AbortController();
  #connection: Connection | null = null;
  #left = false;
  #hasSentOneway = false;

  /** @param header the PROXY header with the client's addresses, if the node accepts one. */
  constructor(
    target: HostPort,
    header: Buffer | null,
    events: NodeLinkEvents,
    { net, frameGate, watchOf }: NodeLinkPorts,
  ) {
    this.target = target;
    this.#events = events;
    // A probe for each link would fill the accept queue of a stalled node.
    const witness = (): Connection['pinger'] => watchOf?.(target)?.pinger ?? null;
    // A link rests, because each client has one. The watch of the node notices sooner when all are lost.
    const liveness = { timeoutMs: REMOTE_LIVENESS_MS, listens: () => true, rests: () => true, witness };
    const options = {
      ...CONNECTION_DEFAULTS,
      frameBytesMax: RELAYED_FRAME_BYTES_MAX,
      idleTimeoutMs: 0,
      relays: true,
      sharesReadBuffer: true,
      frameGate,
      preamble: header ?? undefined,
      ...(witness()?.getsPongs === true ? { liveness } : {}),
    };
    const handler = {
      onFrames: (frames: readonly Frame[]) => events.onFrames(frames, this),
      onClose: (_: Connection, error: Error | null) => {
        this.wentSilent = error instanceof ConnectionError && error.code === 'STALLED';
        this.#lost();
      },
    };
    const { host, port } = target;
    connect(host, port, options, handler, CONNECT_TIMEOUT_MS, this.#abort.signal, net).then(
      (connection) => {
        if (this.#left) {
          connection.close();
          return;
        }
        this.#connection = connection;
        this.opened = true;
        events.onOpen(this);
      },
      () => this.#lost(),
    );
  }

  get open(): boolean {
    return this.#connection !== null && !this.#left;
  }

  /** The node has not read what was sent before. */
  get congested(): boolean {
    return this.#connection?.congested === true;
  }

  /** Sends whole frames; only while it is open. */
  write(frame: Buffer): void {
    this.used = true;
    this.#connection?.write(frame);
  }

  writeOneway(frame: Buffer): void {
    this.#hasSentOneway = true;
    this.write(frame);
  }

  /** The client has received all responses and disconnects normally. */
  leave(): void {
    this.#left = true;
    this.#abort.abort();
    const pinger = this.#connection?.pinger ?? null;
    if (this.#hasSentOneway && pinger !== null) pinger.closeWhenRead();
    else this.#connection?.close();
  }

  /**
   * The client disconnects, or its requests move elsewhere, before the responses arrive. The node must expect the same
   * requests again.
   */
  fail(why: string): void {
    this.#left = true;
    this.#abort.abort();
    this.#connection?.reset(new Error(why));
  }

  /** The node is unreachable. `onLost` follows. */
  cut(): void {
    this.#connection?.reset(new ConnectionError('STALLED', 'the node is unreachable', true));
  }

  #lost(): void {
    if (this.#left) return;
    this.#left = true;
    this.#events.onLost(this);
  }
}
