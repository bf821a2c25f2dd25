import { ownCopy, type TimerHandle } from '@ledgermq/platform';
import { REMOTE_LIVENESS_MS, type Frame, type FrameGate } from '@ledgermq/protocol';
import {
  connect,
  CONNECTION_DEFAULTS,
  ConnectionError,
  type Connection,
  type NetPorts,
} from '@ledgermq/protocol/net';
import type { HostPort } from '@ledgermq/settings';
import { Urgency, type Dial, type LinkQueue } from './link-queue.ts';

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
  /** Where the links to this node wait until they may connect. Default: they connect at once. */
  readonly queueOf?: (target: HostPort) => LinkQueue;
}

/** Brokers can be configured for messages of up to 31 MiB. */
export const RELAYED_FRAME_BYTES_MAX: number = 32 * 1024 * 1024;
const CONNECT_TIMEOUT_MS = 500;
/** An open link keeps its turn until the node responds. A long poll gets no response, so after this time the pong to its first ping is enough. */
export const TURN_MS = 200;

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
  readonly #clock: NetPorts['clock'];
  readonly #dial: Dial;
  /** Null when the turn of this link is over. */
  #queue: LinkQueue | null;
  #urgency: Urgency;
  #turnTimer: TimerHandle | null = null;
  #connection: Connection | null = null;
  #left = false;
  #hasSentOneway = false;

  /** @param header the PROXY header with the client's addresses, if the node accepts one. */
  constructor(
    target: HostPort,
    header: Buffer | null,
    urgency: Urgency,
    events: NodeLinkEvents,
    { net, frameGate, watchOf, queueOf }: NodeLinkPorts,
  ) {
    this.target = target;
    this.#events = events;
    this.#clock = net.clock;
    this.#urgency = urgency;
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
      preamble: header === null ? undefined : ownCopy(header),
      ...(witness()?.getsPongs === true ? { liveness } : {}),
    };
    const handler = {
      onFrames: (frames: readonly Frame[]) => {
        this.#endTurn();
        events.onFrames(frames, this);
      },
      onClose: (_: Connection, error: Error | null) => {
        this.wentSilent = error instanceof ConnectionError && error.code === 'STALLED';
        this.#lost();
      },
    };
    const { host, port } = target;
    this.#dial = () => {
      connect(host, port, options, handler, CONNECT_TIMEOUT_MS, this.#abort.signal, net).then(
        (connection) => this.#onOpen(connection),
        () => this.#lost(),
      );
    };
    this.#queue = queueOf?.(target) ?? null;
    if (this.#queue === null) this.#dial();
    else this.#queue.add(this.#dial, urgency);
  }

  /** The client now waits for this link with this urgency. */
  hurry(urgency: Urgency): void {
    if (urgency >= this.#urgency) return;
    this.#urgency = urgency;
    this.#queue?.add(this.#dial, urgency);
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
    this.#endTurn();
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
    this.#endTurn();
    this.#abort.abort();
    this.#connection?.reset(new Error(why));
  }

  /** The node is unreachable. `onLost` follows. */
  cut(): void {
    this.#connection?.reset(new ConnectionError('STALLED', 'the node is unreachable', true));
  }

  #onOpen(connection: Connection): void {
    if (this.#left) {
      connection.close();
      return;
    }
    this.#connection = connection;
    this.opened = true;
    // The response to a send waits for the disks, and shows nothing about the node's accept queue.
    if (this.#urgency === Urgency.send) this.#endTurn();
    else if (this.#queue !== null) this.#awaitPong(connection);
    this.#events.onOpen(this);
  }

  #awaitPong(connection: Connection): void {
    this.#turnTimer = this.#clock.setTimer(TURN_MS, () => {
      if (connection.pinger?.getsPongs === false) this.#awaitPong(connection);
      else this.#endTurn();
    });
  }

  #endTurn(): void {
    const queue = this.#queue;
    if (queue === null) return;
    this.#queue = null;
    if (this.#turnTimer !== null) this.#clock.clearTimer(this.#turnTimer);
    queue.remove(this.#dial);
  }

  #lost(): void {
    if (this.#left) return;
    this.#left = true;
    this.#endTurn();
    this.#events.onLost(this);
  }
}
