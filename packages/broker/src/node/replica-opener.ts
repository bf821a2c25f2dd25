import { join } from 'node:path/posix';
import type { Clock, Random } from '@ledgermq/platform';
import type { NetPorts } from '@ledgermq/protocol/net';
import type { LogIndex, Transport } from '@ledgermq/raft';
import { ReadBudget, type Disk, type StateLevel } from '@ledgermq/store';
import { ClusterFiles } from '../cluster/cluster-files.ts';
import { channelOf } from '../cluster/hosting.ts';
import { membershipOf, type BrokerConfig, type GroupConfig } from '../config/config.ts';
import { descriptorBudget } from '../config/descriptor-budget.ts';
import { replicaConfigOf, type ReplicaConfigChange } from '../config/replica-config.ts';
import { BrokerError } from '../errors.ts';
import type { HostedReplica, ReplicaEvents } from '../replica/hosted-replica.ts';
import type { GroupPeers, PeerEvents } from '../replica/peers/peer-transport.ts';
import { GroupReplica } from '../replica/replica.ts';
import type { LoggerFactory } from './admin/process-logger.ts';
import type { ReplicaSetting } from './replica-host.ts';

export interface ReplicaOpenerPorts {
  readonly clock: Clock;
  readonly random: Random;
  readonly loggers: LoggerFactory;
  readonly disk: Disk;
  /** Creates the database in a directory. */
  readonly level: (directory: string) => StateLevel;
  /** Sockets for the connections between nodes. */
  readonly net: NetPorts;
  /** See `ReplicaOptions`. */
  readonly localHour?: (now: number) => number;
  /** File descriptors that this process may have open. Default: any number. */
  readonly descriptorsMax?: number;
  /** Replaces constants of the replicas. */
  readonly change?: ReplicaConfigChange;
  /** Called with each replica after it was opened and before it starts; for tests. */
  readonly observe?: (replica: GroupReplica) => void;
  /** Called with the name of a group whose replica was closed because it was removed; for tests. */
  readonly observeRemoval?: (brokerName: string) => void;
  /** Wraps the transport of a replica; for tests that drop, delay or repeat messages. */
  readonly wrapTransport?: (group: string, memberId: string, transport: Transport) => Transport;
}

const HASH_SEED_BOUND = 2 ** 32 - 1;

/** Opens replicas as Raft members with files in the data directory. */
export class ReplicaOpener {
  readonly #config: BrokerConfig;
  readonly #ports: ReplicaOpenerPorts;
  readonly #peers: GroupPeers;
  /** Random seed of the deduplication table, so that clients cannot cause collisions deliberately. */
  readonly #hashSeed: number;
  readonly #reads: ReadBudget;

  constructor(config: BrokerConfig, ports: ReplicaOpenerPorts, peers: GroupPeers) {
    this.#config = config;
    this.#ports = ports;
    this.#peers = peers;
    this.#hashSeed = ports.random.nextInt(HASH_SEED_BOUND);
    this.#reads = new ReadBudget(ports.clock);
  }

  /** See `ReplicaHost.open`. */
  async open(
    group: GroupConfig,
    events: ReplicaEvents,
    stopped: AbortSignal,
    surplusFrom: LogIndex | null = null,
    setting: ReplicaSetting = { config: this.#config, incarnation: 0, members: null },
  ): Promise<HostedReplica> {
    const { config, incarnation, members, past } = setting;
    const { brokerName } = group;
    const { nodeId, dataDir } = this.#config;
    const { clock, random, loggers, disk, level, net, observe, localHour, change } = this.#ports;
    const openSegmentsMax = descriptorBudget(config, this.#ports.descriptorsMax).segments;
    const logger = loggers.component('replica', { group: brokerName });
    try {
      const moved = await new ClusterFiles(disk, dataDir).claim(brokerName, incarnation);
      if (moved !== null)
        logger.warn('moved the data of an earlier group with this name', { directory: moved });
      const replica = await GroupReplica.open({
        brokerName,
        memberId: nodeId,
        membership: membershipOf(group),
        members,
        past,
        directory: join(dataDir, brokerName),
        config: replicaConfigOf(config, group, this.#hashSeed, {
          ...change,
          log: { openSegmentsMax, ...change?.log },
        }),
        disk,
        reads: this.#reads,
        level,
        clock,
        random,
        ...(localHour === undefined ? {} : { localHour }),
        logger,
        join: (peerEvents) => this.#join(brokerName, incarnation, peerEvents),
        peerVersion: (id) => this.#peers.versionOf(id),
        events,
        stopped,
        surplusFrom,
        flushAnswers: () => net.turn.flush(),
      });
      observe?.(replica);
      return replica;
    } catch (error) {
      if (error instanceof BrokerError && error.code === 'STOPPED') throw error;
      throw new BrokerError('REPLICA_FAILED', `cannot open the replica of ${brokerName}`, { cause: error });
    }
  }

  leave(brokerName: string, incarnation: number): void {
    this.#peers.leave(channelOf({ brokerName, incarnation }));
    this.#ports.observeRemoval?.(brokerName);
  }

  #join(brokerName: string, incarnation: number, events: PeerEvents): Transport {
    const transport = this.#peers.join(channelOf({ brokerName, incarnation }), events);
    return this.#ports.wrapTransport?.(brokerName, this.#config.nodeId, transport) ?? transport;
  }
}
