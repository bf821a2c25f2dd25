import { Buffer } from 'node:buffer';
import type { Clock } from '@ledgermq/platform';
import type { AuditedChange } from '@ledgermq/protocol';
import type { BirpcReturn } from 'birpc';
import type { ClusterState } from '../../cluster/cluster-state.ts';
import { BrokerError } from '../../errors.ts';
import type { RelayPeers } from '../../replica/peers/peer-transport.ts';
import type { NodeUsers } from '../../service/users/node-users.ts';
import type { BackupRange, BackupReader } from '../admin/backup-routes.ts';
import type { GroupThreadCalls, MainThreadCalls, ThreadSetup } from './thread-calls.ts';
import { errorFrom, ThreadLink, type ThreadPort } from './thread-link.ts';
import { ThreadReports } from './thread-reports.ts';
import { UserFeed } from './user-feed.ts';

/** A thread that runs a `GroupThread`. */
export interface SpawnedThread {
  readonly port: ThreadPort;
  terminate(): Promise<unknown>;
}

/** What the main thread does for a group thread. */
export interface ThreadServices {
  readonly clock: Clock;
  readonly peers: RelayPeers;
  readonly state: Pick<ClusterState, 'learn' | 'yieldTo'>;
  readonly users: NodeUsers;
  readonly log: (line: string) => void;
  readonly audit: (line: string) => void;
  readonly changed: (change: AuditedChange) => void;
  readonly spreadUsers: () => Promise<void>;
  readonly onFatal: (error: Error) => void;
}

/** Probes of load balancers that may wait for a thread. Further ones are told that it has no master. */
const PROBES_MAX = 1_000;

/** The main thread's end of one group thread. It relays the messages of that thread's groups to and from the other nodes. */
export class ThreadHandle {
  readonly calls: BirpcReturn<GroupThreadCalls, MainThreadCalls>;
  readonly users: UserFeed;
  readonly reports: ThreadReports;
  readonly #thread: SpawnedThread;
  readonly #services: ThreadServices;
  readonly #link: ThreadLink<GroupThreadCalls, MainThreadCalls>;
  readonly #channels = new Set<string>();
  #probes = 0;

  constructor({ pipeMemory }: ThreadSetup, thread: SpawnedThread, services: ThreadServices) {
    this.#thread = thread;
    this.#services = services;
    this.#link = new ThreadLink({
      port: thread.port,
      memory: pipeMemory,
      end: 0,
      functions: this.#functions(),
      onFrame: (frame) => {
        if (this.#channels.has(frame.group)) services.peers.forward(frame);
      },
    });
    this.calls = this.#link.remote;
    this.reports = new ThreadReports(this.calls, services.clock);
    const { store } = services.users;
    this.users = new UserFeed(store, (records, last) => this.calls.mergeUsers(records, last && store.ready));
  }

  async stop(): Promise<void> {
    await this.calls.stop();
    for (const channel of this.#channels) this.#services.peers.leave(channel);
    await this.#thread.terminate();
  }

  async isMaster(brokerName: string): Promise<boolean> {
    if (this.#probes >= PROBES_MAX) return false;
    this.#probes += 1;
    try {
      return await this.calls.isMaster(brokerName);
    } finally {
      this.#probes -= 1;
    }
  }

  backupOf(brokerName: string): BackupReader {
    return {
      offer: () => this.calls.backupOffer(brokerName),
      hold: (wish) => this.calls.holdForBackup(brokerName, wish),
      read: async (range) => {
        const transfer = await this.calls.openBackup(brokerName, range);
        if (typeof transfer === 'string') return transfer;
        // The reader may never begin, and then nothing would close the transfer.
        await this.calls.closeBackup(transfer);
        return this.#read(brokerName, range);
      },
    };
  }

  async *#read(brokerName: string, range: BackupRange): AsyncGenerator<Buffer> {
    const transfer = await this.calls.openBackup(brokerName, range);
    if (typeof transfer === 'string')
      throw new BrokerError('STORE_FAILED', 'the replica no longer has the data');
    try {
      for (;;) {
        const part = await this.calls.readBackup(transfer);
        if (part === null) return;
        yield Buffer.from(part.buffer, part.byteOffset, part.length);
      }
    } finally {
      await this.calls.closeBackup(transfer);
    }
  }

  #functions(): MainThreadCalls {
    const { peers, state, users, log, audit, changed, spreadUsers, onFatal } = this.#services;
    return {
      fail: (error) => onFatal(errorFrom(error)),
      log,
      audit,
      changed,
      spreadUsers,
      learn: (facts) => state.learn(facts, null),
      yieldTo: (brokerName) => state.yieldTo(brokerName),
      join: (channel) => this.#join(channel),
      leave: (channel) => {
        this.#channels.delete(channel);
        peers.leave(channel);
      },
      disconnect: (peer, error) => peers.disconnect(peer, error),
      locate: (nodeId, address) => peers.locate(nodeId, address),
      mergeUsers: (records) => {
        for (const record of records) users.store.merge(record);
      },
      tableIsCurrent: (maySeed) => {
        users.tableIsCurrent(maySeed);
        return users.awaitsTable;
      },
    };
  }

  #join(channel: string): void {
    this.#services.peers.joinRelayed(channel, {
      receiveFrame: ({ bytes }) => this.#link.send([bytes]),
      peerOpened: (peer) => void this.calls.peerChanged(channel, peer, true),
      peerClosed: (peer) => void this.calls.peerChanged(channel, peer, false),
    });
    this.#channels.add(channel);
  }
}
