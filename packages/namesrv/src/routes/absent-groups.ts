import { decodeActiveGroups, MASTER_ID, shareInDigest } from '@ledgermq/protocol';
import type { BrokerRegistration } from './broker-registration.ts';
import type { RouteTableLimits } from './route-limits.ts';

export interface GroupQueues {
  readonly brokerName: string;
  readonly cluster: string;
  /** The number of writable queues by topic. */
  readonly writable: Map<string, number>;
  /** From its last registration: the restore, and the broker groups of its cluster. */
  readonly restoreId: string | undefined;
  readonly siblings: ReadonlyMap<string, unknown>;
}

/** A group that has not registered here. */
interface NamedGroup {
  readonly cluster: string;
  /** What the others know of its topics. */
  readonly digests: readonly string[];
}

type Registration = Pick<
  BrokerRegistration,
  'clusterName' | 'brokerName' | 'brokerId' | 'restoreId' | 'activeGroups' | 'topicDigests'
>;

export interface AbsentGroupsPorts {
  readonly registrations: () => Iterable<Registration>;
  /** Whether the routes have all topics of the group. */
  readonly isRouted: (brokerName: string) => boolean;
}

/**
 * The broker groups that are down, but still own their sharding keys: those that have left the routes, and those that only the
 * registrations of others name. See docs/decisions/0065-a-key-keeps-its-queue.md.
 */
export class AbsentGroups {
  readonly #limits: RouteTableLimits;
  readonly #ports: AbsentGroupsPorts;
  /** Oldest first. */
  readonly #remembered = new Map<string, GroupQueues>();
  /** By broker name; null after a change. */
  #unknown: Map<string, NamedGroup> | null = null;

  constructor(limits: RouteTableLimits, ports: AbsentGroupsPorts) {
    this.#limits = limits;
    this.#ports = ports;
  }

  /** The group has left the routes. Beyond the limits of the routes, the oldest ones are forgotten. */
  remember(group: GroupQueues): void {
    this.#remembered.set(group.brokerName, group);
    let routes = 0;
    for (const { writable } of this.#remembered.values()) routes += writable.size;
    for (const { brokerName, writable } of this.#remembered.values()) {
      if (routes <= this.#limits.routesMax && this.#remembered.size <= this.#limits.brokerNamesMax) break;
      this.#remembered.delete(brokerName);
      routes -= writable.size;
    }
    this.changed();
  }

  /** The routes have all topics of the group. */
  returned(brokerName: string): void {
    this.#remembered.delete(brokerName);
    this.changed();
  }

  /** Must be called when a registration is removed, or says something new about other groups. */
  changed(): void {
    this.#unknown = null;
  }

  deleteTopic(topic: string, cluster: string | null): void {
    for (const group of this.#remembered.values())
      if (cluster === null || group.cluster === cluster) group.writable.delete(topic);
  }

  has(brokerName: string): boolean {
    return this.#review().has(brokerName) || this.#remembered.has(brokerName);
  }

  /** See `AbsentQueues`. @param routed the groups in the route of the topic */
  queuesOf(
    topic: string,
    routed: readonly Pick<GroupQueues, 'brokerName' | 'cluster'>[],
  ): Map<string, number | null> {
    const absent = new Map<string, number | null>();
    for (const [brokerName, { cluster, digests }] of this.#review()) {
      if (routed.length > 0 && !routed.some((group) => group.cluster === cluster)) continue;
      const counts = new Set(digests.map((digest) => shareInDigest(digest, topic)?.writeQueues));
      const [count] = counts.size === 1 ? counts : [null];
      if (count !== undefined) absent.set(brokerName, count);
    }
    for (const { brokerName, writable } of this.#remembered.values()) {
      const count = writable.get(topic);
      if (count !== undefined) absent.set(brokerName, count);
    }
    for (const { brokerName } of routed) absent.delete(brokerName);
    return absent;
  }

  /** Forgets the groups that any node knows to be retiring or removed, and returns those that only others name. */
  #review(): ReadonlyMap<string, NamedGroup> {
    if (this.#unknown !== null) return this.#unknown;
    const registrations = [...this.#ports.registrations()];
    this.#forgetOriginals(registrations);
    // Nearly all registrations of a cluster have the same text.
    const reports = new Map<string, string>();
    for (const { activeGroups = '', clusterName } of registrations) reports.set(activeGroups, clusterName);
    const unknown = new Map<string, string>();
    const inactive: [string, string][] = [];
    for (const [text, cluster] of reports) {
      for (const [name, active] of decodeActiveGroups(text)) {
        if (!active) inactive.push([name, cluster]);
        else if (
          !this.#ports.isRouted(name) &&
          !this.#remembered.has(name) &&
          unknown.size < this.#limits.brokerNamesMax
        )
          unknown.set(name, cluster);
      }
    }
    for (const [name, cluster] of inactive) {
      if (unknown.get(name) === cluster) unknown.delete(name);
      if (this.#remembered.get(name)?.cluster === cluster) this.#remembered.delete(name);
    }
    const texts = unknown.size === 0 ? [] : registrations.map(({ topicDigests }) => topicDigests);
    const lists = [...new Set(texts)].map((text) => new URLSearchParams(text));
    const digestsOf = (name: string): string[] => [...new Set(lists.flatMap((list) => list.get(name) ?? []))];
    this.#unknown = new Map(
      Array.from(unknown, ([name, cluster]) => [name, { cluster, digests: digestsOf(name) }]),
    );
    return this.#unknown;
  }

  /**
   * Forgets the groups of a cluster that a restore has replaced. Two restores of one backup have the same id, so it is also a sign of
   * that if no running group of the cluster knows the group.
   */
  #forgetOriginals(registrations: readonly Registration[]): void {
    for (const { brokerName, restoreId, siblings } of this.#remembered.values()) {
      const restored = registrations.filter(
        (one) =>
          one.brokerId === MASTER_ID &&
          (one.restoreId ?? restoreId) !== undefined &&
          (siblings.has(one.brokerName) || knows(one, brokerName)),
      );
      if (
        restored.length > 0 &&
        !restored.some((one) => one.restoreId === restoreId && knows(one, brokerName))
      )
        this.#remembered.delete(brokerName);
    }
  }
}

function knows({ activeGroups = '' }: Registration, brokerName: string): boolean {
  return decodeActiveGroups(activeGroups).has(brokerName);
}
