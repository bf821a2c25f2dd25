import type { BrokerGroupView } from '@ledgermq/protocol';
import type { BrokerConfig } from '../config/config.ts';
import { brokerIdOf, isUnknownAddress } from '../config/node-announcement.ts';
import type { MemberAddress } from '../machine/machine-settings.ts';
import type { AnnouncedReplica, NodeAnnouncement } from '../replica/peers/node-announcement.ts';

interface GroupAddresses {
  readonly addresses: Map<string, string>;
  readonly brokerIds: Map<string, number>;
  /** Addresses that nodes sent when they connected, by id. */
  readonly told: Map<string, MemberAddress>;
}

/**
 * The addresses at which clients reach the replicas of each group. They come from the file and the cluster's state, from the nodes
 * when they connect, or from the log for nodes that have not connected yet.
 */
export class ReplicaAddresses {
  readonly #groups: Map<string, GroupAddresses> = new Map();
  /** Replicas as "brokerName nodeId" whose configured address has priority. */
  readonly #configured: ReadonlySet<string>;
  /** The address of each replica at the last `follow`, by the same name. */
  readonly #followed: Map<string, string> = new Map();
  /** The names of the replicas that `reach` has returned, by address. */
  readonly #reached: Map<string, string> = new Map();

  constructor(config: Pick<BrokerConfig, 'nodeId' | 'groups'>) {
    this.follow(config);
    this.#configured = new Set(this.#followed.keys());
  }

  /** Takes over the addresses that have changed since the last call. */
  follow({ nodeId, groups }: Pick<BrokerConfig, 'nodeId' | 'groups'>): void {
    for (const group of groups) {
      const { brokerName, members } = group;
      const known = this.#groups.get(brokerName) ?? {
        addresses: new Map(),
        brokerIds: new Map(),
        told: new Map(),
      };
      this.#groups.set(brokerName, known);
      for (const { id, listenAddress } of members) {
        const name = replicaName(brokerName, id);
        const isKnown = id === nodeId || !isUnknownAddress(listenAddress);
        const isNews = isKnown && this.#followed.get(name) !== listenAddress;
        if (isNews || !known.brokerIds.has(id)) known.brokerIds.set(id, brokerIdOf(group, id));
        if (!isNews) continue;
        this.#followed.set(name, listenAddress);
        known.addresses.set(id, listenAddress);
      }
    }
    this.#forgetOthers(groups);
  }

  /** "host:port" by member id. The map changes when a node sends its addresses. */
  addresses(brokerName: string): ReadonlyMap<string, string> {
    return this.#groups.get(brokerName)?.addresses ?? new Map<string, string>();
  }

  /** The broker id of each member while it is not master. The map changes like `addresses`. */
  brokerIds(brokerName: string): ReadonlyMap<string, number> {
    return this.#groups.get(brokerName)?.brokerIds ?? new Map<string, number>();
  }

  /** The name by which the replica at an address proves its identity. */
  replicaAt(address: string): string | null {
    for (const [brokerName, { addresses }] of this.#groups) {
      for (const [id, known] of addresses) if (known === address) return replicaName(brokerName, id);
    }
    return this.#reached.get(address) ?? null;
  }

  /** The addresses of a group of which this node need not be a member. `replicaAt` knows them afterwards. */
  reach({ brokerName, members }: BrokerGroupView): string[] {
    return members.flatMap(({ id, listenAddress }) => {
      if (listenAddress === null) return [];
      this.#reached.set(listenAddress, replicaName(brokerName, id));
      return listenAddress;
    });
  }

  /** Addresses that nodes sent when they connected, by id. The map changes like `addresses`. */
  told(brokerName: string): ReadonlyMap<string, MemberAddress> {
    return this.#groups.get(brokerName)?.told ?? new Map<string, MemberAddress>();
  }

  learn(nodeId: string, { peerAddress, replicas }: NodeAnnouncement): void {
    for (const [brokerName, { told }] of this.#groups) {
      const replica = Object.hasOwn(replicas, brokerName) ? replicas[brokerName] : undefined;
      if (replica === undefined) continue;
      told.set(nodeId, { peerAddress, ...replica });
      this.#place(brokerName, nodeId, replica);
    }
  }

  /**
   * Processes an address from the log. Returns false if the node has connected, because its own information is more
   * recent.
   */
  learnFromLog(brokerName: string, nodeId: string, address: MemberAddress): boolean {
    if (this.told(brokerName).has(nodeId)) return false;
    this.#place(brokerName, nodeId, address);
    return true;
  }

  /** Another replica may take the address of one that was removed. */
  #forgetOthers(groups: BrokerConfig['groups']): void {
    for (const [brokerName, { addresses }] of this.#groups) {
      const members = groups.find((group) => group.brokerName === brokerName)?.members ?? [];
      for (const id of addresses.keys()) {
        if (!members.some((member) => member.id === id) && this.#followed.delete(replicaName(brokerName, id)))
          addresses.delete(id);
      }
    }
  }

  #place(brokerName: string, nodeId: string, { address, brokerId }: AnnouncedReplica): void {
    const group = this.#groups.get(brokerName);
    if (group === undefined || this.#configured.has(replicaName(brokerName, nodeId))) return;
    group.addresses.set(nodeId, address);
    group.brokerIds.set(nodeId, brokerId);
  }
}

export function replicaName(brokerName: string, nodeId: string): string {
  return `${brokerName} ${nodeId}`;
}
