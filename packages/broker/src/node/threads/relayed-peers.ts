import type { Buffer } from 'node:buffer';
import { encodePeerFrame, type RawPeerFrame, type Transport } from '@ledgermq/raft';
import type { GroupPeers, PeerEvents } from '../../replica/peers/peer-transport.ts';
import type { MainThreadCalls } from './thread-calls.ts';

export interface RelayedPeersPorts {
  readonly nodeId: string;
  readonly main: Pick<MainThreadCalls, 'join' | 'leave' | 'disconnect'>;
  /** Passes frames to the main thread. */
  readonly send: (buffers: readonly Buffer[]) => void;
}

/** The other nodes, as the replicas of a group thread see them. Frames are encoded and verified here, not in the shared main thread. */
export class RelayedPeers implements GroupPeers {
  versions: ReadonlyMap<string, number> = new Map();
  readonly #ports: RelayedPeersPorts;
  readonly #channels = new Map<string, PeerEvents>();

  constructor(ports: RelayedPeersPorts) {
    this.#ports = ports;
  }

  join(channel: string, events: PeerEvents): Transport {
    const { nodeId, main, send } = this.#ports;
    this.#channels.set(channel, events);
    main.join(channel);
    return { send: (to, messages) => send(encodePeerFrame(channel, nodeId, to, messages)) };
  }

  leave(channel: string): void {
    this.#channels.delete(channel);
    this.#ports.main.leave(channel);
  }

  versionOf(nodeId: string): number | null {
    return this.versions.get(nodeId) ?? null;
  }

  /** An invalid frame closes its connection, as it does in a node without threads. */
  receive(frame: RawPeerFrame): void {
    try {
      this.#channels.get(frame.group)?.receive(frame.from, frame.messages());
    } catch (error) {
      this.#ports.main.disconnect(frame.from, error instanceof Error ? error.message : String(error));
    }
  }

  peerChanged(channel: string, peer: string, open: boolean): void {
    if (open) this.#channels.get(channel)?.peerOpened(peer);
    else this.#channels.get(channel)?.peerClosed(peer);
  }
}
