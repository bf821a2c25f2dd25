import { ownCopy, type Clock, type Logger, type Random, type TimerHandle } from '@ledgermq/platform';
import { ANSWERS_MIN, GROUP_LIVENESS_MS, Liveness, probe, type ProbeEvents } from '@ledgermq/protocol';
import type { Network, SocketPort } from '@ledgermq/protocol/net';
import type { HostPort } from '@ledgermq/settings';
import { encodePeerFrame, encodePeerNote, type Message, type RawPeerFrame } from '@ledgermq/raft';
import type { NodeIntroduction, Verdict } from './peer-directory.ts';
import { CallerHandshake, type HandshakeStep, type PeerIdentity } from './peer-handshake.ts';
import { ANY_NODE } from './peer-hello.ts';

export interface PeerAddress {
  readonly id: string;
  readonly host: string;
  readonly port: number;
}

export interface OutgoingPeerConfig extends PeerIdentity {
  /** Bytes buffered for one peer. Further messages are dropped and counted; Raft sends them again. */
  readonly sendBytesMax: number;
  /** Time limit for opening a connection. It is short, because a new attempt is faster than TCP's retransmissions. */
  readonly connectTimeoutMs: number;
  /** Time limit for the handshake, on both sides. It allows for a peer that is reachable but overloaded. */
  readonly helloTimeoutMs: number;
  readonly reconnectMsMin: number;
  readonly reconnectMsMax: number;
}

export interface PeerPorts {
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly network: Network;
  /** Plain TCP, if `network` is not. */
  readonly tcp?: Network;
}

/** Events of the connection. */
export interface OutgoingEvents {
  /** What this node says about itself in the handshake. */
  self(): NodeIntroduction | null;
  /** The peer has answered that. After a refusal the connection does not open. */
  onVerdict(verdict: Verdict): void;
  onOpen(): void;
  /** The connection leads nowhere. `onClose` follows. */
  onLost(): void;
  onClose(): void;
}

/** Smaller batches of frames are copied into one write. Larger ones are written without copying. */
const JOIN_BYTES_MAX = 65_536;
/** A ping is a message for a group that no node has, so that every release accepts and ignores it. */
const NO_GROUP = '';

function isHeartbeat({ type }: Message): boolean {
  return type === 'heartbeat-request' || type === 'heartbeat-response';
}

/** The connection on which this node sends to another node. */
export class OutgoingPeer {
  readonly #peer: PeerAddress;
  /** Port 0 while it is not known. */
  #address: HostPort;
  #started = false;
  readonly #config: OutgoingPeerConfig;
  readonly #ports: PeerPorts;
  readonly #events: OutgoingEvents;
  #socket: SocketPort | null = null;
  #open = false;
  #liveness: Liveness | null = null;
  /** Grows while each connection is lost at once: a link may be so slow that not even a TLS record arrives in time. */
  #answersNeeded: number = ANSWERS_MIN;
  #timer: TimerHandle | null = null;
  #delayMs: number;
  #queue: Buffer[] = [];
  #queuedBytes = 0;
  #stopped = false;
  dropped = 0;

  constructor(peer: PeerAddress, config: OutgoingPeerConfig, ports: PeerPorts, events: OutgoingEvents) {
    this.#peer = peer;
    this.#address = peer;
    this.#config = config;
    this.#ports = ports;
    this.#events = events;
    this.#delayMs = config.reconnectMsMin;
  }

  get open(): boolean {
    return this.#open;
  }

  start(): void {
    this.#started = true;
    if (this.#address.port !== 0) this.#connect();
  }

  /** Like `move`, if the address is not configured. */
  locate(address: HostPort): void {
    if (this.#peer.port === 0) this.move(address);
  }

  /** If the address changed, the connection is reopened to the new one. */
  move(address: HostPort): void {
    const { host, port } = this.#address;
    if (host === address.host && port === address.port) return;
    this.#address = address;
    if (!this.#started || this.#stopped) return;
    if (this.#socket !== null) this.#socket.destroy();
    else if (this.#timer === null) this.#connect();
  }

  stop(): void {
    this.#stopped = true;
    this.#open = false;
    if (this.#timer !== null) this.#ports.clock.clearTimer(this.#timer);
    this.#liveness?.stop();
    this.#socket?.destroy();
  }

  send(group: string, messages: readonly Message[]): void {
    const buffers = this.#open ? encodePeerFrame(group, this.#config.nodeId, this.#peer.id, messages) : [];
    this.#offer(buffers, messages.length, messages.every(isHeartbeat));
  }

  /** Sends a frame of another thread. Those of one iteration share a write. */
  forward({ bytes, messageCount }: RawPeerFrame): void {
    // The frame is a view of that thread's whole batch, which a heartbeat for a stalled peer must not keep in memory.
    const waits = (this.#socket?.writableLength ?? 0) > 0;
    this.#offer([waits && bytes.length <= JOIN_BYTES_MAX ? ownCopy(bytes) : bytes], messageCount, true);
  }

  /** Nobody sends a note again, so it is not dropped for lack of room. Far beyond the limit, the connection is closed instead. */
  tell(note: Uint8Array): void {
    if (!this.#open || this.#socket === null) return;
    if (this.#socket.writableLength + this.#queuedBytes > 2 * this.#config.sendBytesMax) {
      this.#socket.destroy();
      return;
    }
    const frame = encodePeerNote(this.#config.nodeId, this.#peer.id, note);
    this.#enqueue([frame], frame.length, false);
  }

  /**
   * Closes the connection, because another sign suggests that the peer is gone. Returns true if `onClose` will report
   * it.
   */
  suspect(): boolean {
    this.#socket?.destroy();
    return this.#open;
  }

  #offer(buffers: readonly Buffer[], messageCount: number, mayWait: boolean): void {
    let bytes = 0;
    for (const buffer of buffers) bytes += buffer.length;
    const socket = this.#open ? this.#socket : null;
    if (socket === null || socket.writableLength + this.#queuedBytes + bytes > this.#config.sendBytesMax)
      this.dropped += messageCount;
    else this.#enqueue(buffers, bytes, mayWait);
  }

  /** @param mayWait for the end of the iteration, so that the heartbeats of all groups share a write */
  #enqueue(buffers: readonly Buffer[], bytes: number, mayWait: boolean): void {
    const isScheduled = this.#queue.length > 0;
    for (const buffer of buffers) this.#queue.push(buffer);
    this.#queuedBytes += bytes;
    if (!mayWait) this.#flush();
    else if (!isScheduled) this.#ports.clock.immediate(() => this.#flush());
  }

  #flush(): void {
    const queue = this.#queue;
    if (queue.length === 0) return;
    const bytes = this.#queuedBytes;
    this.#queue = [];
    this.#queuedBytes = 0;
    const socket = this.#socket;
    if (socket === null || !this.#open) return;
    if (queue.length === 1 && queue[0] !== undefined) {
      socket.write(queue[0]);
    } else if (bytes <= JOIN_BYTES_MAX) {
      socket.write(Buffer.concat(queue, bytes));
    } else {
      socket.cork();
      for (const buffer of queue) socket.write(buffer);
      socket.uncork();
    }
  }

  #connect(): void {
    this.#timer = null;
    if (this.#stopped) return;
    const { id } = this.#peer;
    const { host, port } = this.#address;
    const socket = this.#ports.network.connect(host, port);
    this.#socket = socket;
    const closeAfter = (ms: number): TimerHandle => this.#ports.clock.setTimer(ms, () => socket.destroy());
    let deadline = closeAfter(this.#config.connectTimeoutMs);
    const handshake = new CallerHandshake(this.#config, id, this.#ports.random);
    socket.on('connect', () => {
      this.#ports.clock.clearTimer(deadline);
      deadline = closeAfter(this.#config.helloTimeoutMs);
      socket.write(handshake.opening(this.#events.self()));
    });
    socket.on('data', (chunk) => {
      if (this.#open) {
        this.#liveness?.heard();
        return;
      }
      const step = this.#understood(handshake, chunk);
      if (step === null) {
        socket.destroy();
        return;
      }
      if (step.send !== null) socket.write(step.send);
      if (step.rest === null) return;
      const { verdict } = handshake;
      if (verdict !== null) this.#events.onVerdict(verdict);
      if (this.#stopped || (verdict?.refusal ?? null) !== null) {
        socket.destroy();
        return;
      }
      this.#ports.clock.clearTimer(deadline);
      this.#delayMs = this.#config.reconnectMsMin;
      this.#open = true;
      this.#liveness = this.#watch(socket);
      this.#events.onOpen();
    });
    socket.on('end', () => socket.destroy());
    socket.on('error', () => socket.destroy());
    socket.on('close', () => {
      this.#ports.clock.clearTimer(deadline);
      this.#liveness?.stop();
      this.#socket = null;
      const wasOpen = this.#open;
      this.#open = false;
      this.#queue = [];
      this.#queuedBytes = 0;
      if (this.#stopped) return;
      this.#reconnectLater();
      if (wasOpen) this.#events.onClose();
    });
  }

  #watch(socket: SocketPort): Liveness {
    const { clock, logger, random, network, tcp = network } = this.#ports;
    const { id } = this.#peer;
    const { host, port } = this.#address;
    const target = {
      host: socket.remoteAddress ?? host,
      port,
      connectSecurely: network === tcp ? undefined : () => network.connect(host, port),
    };
    const answersNeeded = this.#answersNeeded;
    this.#answersNeeded = ANSWERS_MIN;
    const watched = {
      answersNeeded: () => answersNeeded,
      timeoutMs: GROUP_LIVENESS_MS,
      hasTls: network !== tcp,
      ping: () => {
        const from = this.#config.nodeId;
        this.send(NO_GROUP, [{ type: 'heartbeat-request', from, to: id, term: 0, commit: 0, round: 0 }]);
        return true;
      },
      probe: (events: ProbeEvents) => {
        // A hello for any node changes nothing there, whereas one for the peer would replace this connection.
        const self = this.#events.self();
        const question = self && new CallerHandshake(this.#config, ANY_NODE, random).opening(self);
        return probe(tcp, { ...target, question }, events);
      },
      onLost: (reason: string, isEarly: boolean) => {
        if (isEarly) this.#answersNeeded = answersNeeded + 1;
        logger.warn('connection to a peer lost', { peer: id, reason });
        socket.resetAndDestroy();
        this.#events.onLost();
      },
    };
    return new Liveness(watched, clock);
  }

  /** Null if the handshake failed. */
  #understood(handshake: CallerHandshake, chunk: Buffer): HandshakeStep | null {
    try {
      return handshake.push(chunk);
    } catch (error) {
      this.#ports.logger.warn('handshake with a peer failed', {
        peer: this.#peer.id,
        error: error instanceof Error ? error.message : String(error),
      });
      return null;
    }
  }

  #reconnectLater(): void {
    const delay = this.#delayMs + this.#ports.random.nextInt(Math.ceil(this.#delayMs / 2));
    this.#delayMs = Math.min(this.#config.reconnectMsMax, this.#delayMs * 2);
    this.#timer = this.#ports.clock.setTimer(delay, () => this.#connect());
  }
}
