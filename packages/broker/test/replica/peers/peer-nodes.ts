import { Buffer } from 'node:buffer';
import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Server, type Socket } from 'node:net';
import type { ExecutionContext } from 'ava';
import { ManualClock } from '@ledgermq/harness';
import { silentLogger, type TimerHandle } from '@ledgermq/platform';
import { nodeNet, type Network } from '@ledgermq/protocol/net';
import { PeerFrameDecoder, type Message, type Transport } from '@ledgermq/raft';
import { RelayedPeers } from '../../../src/node/threads/relayed-peers.ts';
import { ClusterVersion } from '../../../src/machine/cluster-version.ts';
import { encodeHello, type HelloFields } from '../../../src/replica/peers/peer-hello.ts';
import {
  PeerTransport,
  peerTransportDefaults,
  type GroupPeers,
  type PeerEvents,
  type PeerTransportConfig,
} from '../../../src/replica/peers/peer-transport.ts';
import type { PeerAddress } from '../../../src/replica/peers/outgoing-peer.ts';

/** The hello of a node of this release. */
export function helloOf(cluster: string, from: string, to: string, more: HelloFields = {}): Buffer {
  return encodeHello(cluster, from, to, { supports: ClusterVersion.CURRENT, ...more });
}

/** A list of events, and promises for future ones. */
export class Events {
  readonly all: string[] = [];
  #watchers: (() => void)[] = [];

  add(event: string): void {
    this.all.push(event);
    for (const watcher of this.#watchers) watcher();
  }

  count(event: string): number {
    return this.all.filter((one) => one === event).length;
  }

  /** Resolves when `event` has happened `times` times. */
  async until(event: string, times = 1): Promise<void> {
    while (this.count(event) < times) {
      await new Promise<void>((resolve) => {
        this.#watchers.push(resolve);
      });
    }
  }
}

/** Virtual time that records the requested delays. */
class WatchedClock extends ManualClock {
  readonly delays: number[] = [];

  /** The sockets are real, and so are the iterations of the event loop. */
  override immediate(fn: () => void): void {
    setImmediate(fn);
  }

  override setTimer(ms: number, fn: () => void): TimerHandle {
    this.delays.push(ms);
    return super.setTimer(ms, fn);
  }

  /** Runs the event loop until a condition is true. */
  async until(holds: () => boolean): Promise<void> {
    while (!holds()) await new Promise(setImmediate);
  }
}

/** A listening node with virtual time for its timers. */
export class Node {
  readonly clock: WatchedClock = new WatchedClock();
  readonly events: Events = new Events();
  readonly received: Message[] = [];
  readonly transport: PeerTransport;
  readonly errors: string[] = [];
  readonly #id: string;
  #port = 0;

  constructor(
    id: string,
    peers: readonly PeerAddress[],
    change: Partial<PeerTransportConfig> = {},
    network: Network = nodeNet.network,
  ) {
    this.#id = id;
    this.transport = new PeerTransport(
      {
        ...peerTransportDefaults,
        clusterName: 'c',
        nodeId: id,
        listenHost: '127.0.0.1',
        listenPort: 0,
        peers,
        ...change,
      },
      {
        clock: this.clock,
        random: { nextInt: () => 0 },
        logger: {
          ...silentLogger,
          error: (text, fields) => void this.errors.push(`${text} ${JSON.stringify(fields)}`),
        },
        network,
        tcp: nodeNet.network,
      },
    );
  }

  async start(t: ExecutionContext): Promise<number> {
    t.teardown(() => this.transport.stop());
    return (this.#port = await this.transport.start());
  }

  /** Calls this node in the name of a peer, which then gets its messages. */
  async calledBy(t: ExecutionContext, peer: string): Promise<void> {
    const socket = await dial(t, this.#port);
    socket.write(helloOf('c', peer, this.#id));
    await once(socket, 'data');
  }

  /** The way of a group thread to the connections, without the channel between the threads. */
  relayed(): RelayedPeers {
    const { transport } = this;
    const peers: RelayedPeers = new RelayedPeers({
      nodeId: this.#id,
      send: (buffers) =>
        new PeerFrameDecoder().split(Buffer.concat(buffers)).forEach((frame) => transport.forward(frame)),
      main: {
        join: (channel) =>
          transport.joinRelayed(channel, {
            receiveFrame: (frame) => peers.receive(frame),
            peerOpened: (peer) => peers.peerChanged(channel, peer, true),
            peerClosed: (peer) => peers.peerChanged(channel, peer, false),
          }),
        leave: (channel) => transport.leave(channel),
        disconnect: (peer, error) => transport.disconnect(peer, error),
      },
    });
    return peers;
  }

  join(group: string, peers: GroupPeers = this.transport): Transport {
    const events: PeerEvents = {
      receive: (from, messages) => {
        for (const message of messages) {
          this.received.push(message);
          this.events.add(`${group} ${from} ${message.term}`);
        }
      },
      peerOpened: (peer) => this.events.add(`${group} opened ${peer}`),
      peerClosed: (peer) => this.events.add(`${group} closed ${peer}`),
    };
    return peers.join(group, events);
  }

  /** A message identified by its term. */
  message(to: string, term: number): Message {
    return { type: 'heartbeat-request', from: this.#id, to, term, commit: 0, round: 0 };
  }
}

/** The other end of a connection, controlled by the test. */
export class RawServer {
  readonly sockets: Socket[] = [];
  readonly events: Events = new Events();
  readonly #server: Server;

  constructor(
    t: ExecutionContext,
    onSocket: (socket: Socket) => void = (socket) => socket.resume(),
    answer: Buffer = encodeHello('c', 'n2', 'n1'),
  ) {
    this.#server = createServer((socket) => {
      this.sockets.push(socket);
      socket.on('error', () => undefined);
      socket.write(answer);
      onSocket(socket);
      this.events.add('connected');
    });
    t.teardown(async () => {
      for (const socket of this.sockets) socket.destroy();
      await new Promise((resolve) => this.#server.close(resolve));
    });
  }

  /** Resolves when the connection is closed. */
  async gone(which: number): Promise<void> {
    const socket = this.sockets[which];
    if (socket !== undefined) await closed(socket);
  }

  async listen(): Promise<number> {
    await once(this.#server.listen(0, '127.0.0.1'), 'listening');
    return (this.#server.address() as AddressInfo).port;
  }
}

/** Resolves with the socket when it is connected. */
export async function dial(t: ExecutionContext, port: number): Promise<Socket> {
  const socket = connect({ host: '127.0.0.1', port });
  t.teardown(() => socket.destroy());
  socket.on('error', () => undefined);
  socket.resume();
  await once(socket, 'connect');
  return socket;
}

export function closed(socket: Socket): Promise<void> {
  return new Promise((resolve) => {
    if (socket.closed) resolve();
    else socket.once('close', () => resolve());
  });
}

export function at(id: string, port: number): PeerAddress {
  return { id, host: '127.0.0.1', port };
}

/** A port without a listener. */
export const NOWHERE = 1;
