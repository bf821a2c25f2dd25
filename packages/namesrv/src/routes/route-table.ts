import {
  decodeActiveGroups,
  isRetryTopic,
  laterMasterRefusal,
  MASTER_ID,
  otherClusterRefusal,
  sameDataVersion,
  TopicPerm,
  type Capacity,
  type DataVersion,
} from '@ledgermq/protocol';
import { AbsentGroups } from './absent-groups.ts';
import type { BrokerRegistration, RegisterResult, TableChanges } from './broker-registration.ts';
import { routeTableLimits, type RouteTableLimits } from './route-limits.ts';
import type { BrokerView, QueueView, RouteView, TopicQueues } from './route-view.ts';

/**
 * The state of a name server: registrations and the routes derived from them. It does no I/O and reads no clock; times are
 * passed as arguments.
 *
 * It follows the rules of RocketMQ's RouteInfoManager, with two additions. A broker group that elects its master sends the
 * Raft term with its registration, and a master of an older term cannot replace one of a newer term. The slaves of a fixed
 * master supply the topics until the master has registered its own.
 */

/** `expiresAt` of a group's address whose master is gone: it is removed with the last other replica of the group. */
const ORPHANED = Number.NEGATIVE_INFINITY;
/** Number of topics added or removed per step. */
const TOPICS_PER_STEP = 2_000;
/** By this share, other topics may exceed a limit that retry topics have filled. Abandoned consumer groups leave so many behind. */
const RESERVE_SHARE = 0.1;

interface Broker {
  readonly brokerName: string;
  readonly cluster: string;
  readonly brokerAddrs: Map<number, string>;
  /** By address in `brokerAddrs`. */
  readonly advertised: Map<string, ReadonlyMap<string, string>>;
  /** All topics with a route to this broker. */
  topics: Set<string>;
  /** See `GroupQueues`. It stays as it is once the broker is gone. */
  readonly writable: Map<string, number>;
  /** Whether all topics of a registration have been added once. */
  routed: boolean;
  /** The last registration of its master; null if the topic table must be parsed again. */
  table: { readonly dataVersion: DataVersion; readonly checksum: number } | null;
  /** The topics that the pages so far have listed; null unless more are to come. */
  listed: Set<string> | null;
  /** Whether a topic that it has listed has no route: the table was full, or an operator has deleted the route. */
  lacksRoutes: boolean;
  /** The last registration with topics, which may still be in the process of being added. */
  told: BrokerRegistration | null;
  /** Created again after each change. */
  view: BrokerView | null;
  /** All addresses were removed. The topics are deleted gradually. */
  gone: boolean;
}

/** The last registration of an address. Its `raftTerm` is valid while that broker is the master here, and forgotten with it. */
interface Registrant extends Omit<BrokerRegistration, 'topics' | 'changes'> {
  expiresAt: number;
}

export class RouteTable {
  readonly absent: AbsentGroups;
  readonly #limits: RouteTableLimits;
  readonly #brokers: Map<string, Broker> = new Map();
  /** By `brokerName@address`. */
  readonly #registrants: Map<string, Registrant> = new Map();
  /** The registrants that have data, by restore id, so that a registration is compared only with those of other restores. */
  readonly #byRestore: Map<string | undefined, Set<Registrant>> = new Map();
  readonly #topics: Map<string, Map<Broker, QueueView>> = new Map();
  /** Removed brokers that still have topics. */
  readonly #leftovers: Broker[] = [];
  #routes = 0;
  #retryRoutes = 0;
  #topicsVersion = 0;

  constructor(limits: RouteTableLimits = routeTableLimits) {
    this.#limits = limits;
    this.absent = new AbsentGroups(limits, {
      registrations: () => this.#registrants.values(),
      isRouted: (brokerName) => this.#brokers.get(brokerName)?.routed === true,
    });
  }

  /** Whether a registration must include the topics: those of a master are needed only if they have changed. */
  needsTopics({
    brokerName,
    brokerId,
    masterAway,
    dataVersion,
    tableChecksum,
  }: Pick<
    BrokerRegistration,
    'brokerName' | 'brokerId' | 'masterAway' | 'dataVersion' | 'tableChecksum'
  >): boolean {
    if (brokerId !== MASTER_ID)
      return masterAway && takesSlaveTopics(this.#brokers.get(brokerName), dataVersion);
    const broker = this.#brokers.get(brokerName);
    const table = broker === undefined || broker.lacksRoutes ? null : broker.table;
    return (
      table === null || table.checksum !== tableChecksum || !sameDataVersion(table.dataVersion, dataVersion)
    );
  }

  /**
   * REGISTER_BROKER (103). `now` is in ms and only compared with other values passed in. The broker is registered after the
   * first step, all its topics after the last one.
   */
  *register(registration: BrokerRegistration, now: number): Generator<undefined, RegisterResult, undefined> {
    const refusal = this.#refusalOf(registration);
    if (refusal !== null) return { type: 'refused', reason: refusal };
    const { topics, changes, ...registrant } = registration;
    if (changes !== null && !this.#continues(registration, changes)) return { type: 'needs-all-topics' };
    const broker = this.#brokerFor(registration);
    this.#placeAddress(broker, registration);
    advertise(broker, registration);
    const key = registrantKey(registration.brokerName, registration.brokerAddr);
    const before = this.#registrants.get(key);
    if (
      before?.brokerId !== registration.brokerId ||
      before.activeGroups !== registration.activeGroups ||
      before.topicDigests !== registration.topicDigests
    )
      this.absent.changed();
    this.#put(key, { ...registrant, expiresAt: now + registration.expiryMs });
    if (topics !== null && this.needsTopics(registration)) {
      yield* this.#replaceQueues(broker, registration, topics);
    }
    const masterAddr = broker.brokerAddrs.get(MASTER_ID);
    if (registration.brokerId === MASTER_ID || masterAddr === undefined) {
      return { type: 'registered', master: null };
    }
    const { haServerAddr = null, nodeId = null } =
      this.#registrants.get(registrantKey(broker.brokerName, masterAddr)) ?? {};
    return { type: 'registered', master: { masterAddr, haServerAddr, nodeId } };
  }

  /** UNREGISTER_BROKER (104). */
  unregister(brokerName: string, brokerAddr: string): void {
    this.#removeRegistrant(registrantKey(brokerName, brokerAddr));
  }

  /** A connection closed: removes the brokers that registered over it. Returns their names. */
  connectionClosed(connectionId: number): string[] {
    return this.#removeWhere((registrant) => registrant.connectionId === connectionId);
  }

  /** Removes brokers without a heartbeat since their expiry time. Returns their names. */
  expire(now: number): string[] {
    return this.#removeWhere((registrant) => registrant.expiresAt <= now);
  }

  /** QUERY_DATA_VERSION (322), which also counts as a heartbeat. Null for an unknown broker. */
  touch(brokerName: string, brokerAddr: string, now: number): DataVersion | null {
    const registrant = this.#registrants.get(registrantKey(brokerName, brokerAddr));
    if (registrant === undefined) return null;
    registrant.expiresAt = now + registrant.expiryMs;
    return registrant.dataVersion;
  }

  /** GET_ROUTEINFO_BY_TOPIC (105): null if no registered broker has the topic. */
  lookup(topic: string): RouteView | null {
    const byBroker = this.#topics.get(topic);
    if (byBroker === undefined) return null;
    const queues: QueueView[] = [];
    const brokers: BrokerView[] = [];
    for (const [broker, queue] of byBroker) {
      if (broker.gone) continue;
      queues.push(queue);
      brokers.push(viewOf(broker));
    }
    return queues.length === 0 ? null : { queues, brokers };
  }

  brokers(): BrokerView[] {
    return [...this.#brokers.values()].map(viewOf);
  }

  /** Changes whenever a topic may have been added or removed. */
  get topicsVersion(): number {
    return this.#topicsVersion;
  }

  /** All topics, or those of one cluster. Concurrent changes may or may not be included. */
  *topics(cluster: string | null = null): Generator<string, void, undefined> {
    for (const [topic, byBroker] of this.#topics) {
      for (const broker of byBroker.keys()) {
        if (broker.gone || (cluster !== null && broker.cluster !== cluster)) continue;
        yield topic;
        break;
      }
    }
  }

  /** Topics whose `topicSysFlag` is accepted. As in RocketMQ, only the flag of one broker is checked. */
  *topicsByFlag(accepts: (topicSysFlag: number) => boolean): Generator<string, void, undefined> {
    for (const [topic, byBroker] of this.#topics) {
      for (const [broker, { topicSysFlag }] of byBroker) {
        if (broker.gone) continue;
        if (accepts(topicSysFlag)) yield topic;
        break;
      }
    }
  }

  /** The addresses of one broker; undefined if none is registered. */
  broker(brokerName: string): BrokerView | undefined {
    const broker = this.#brokers.get(brokerName);
    return broker === undefined ? undefined : viewOf(broker);
  }

  /** DELETE_TOPIC_IN_NAMESRV (216), optionally restricted to a cluster. */
  deleteTopic(topic: string, cluster: string | null): void {
    this.absent.deleteTopic(topic, cluster);
    for (const broker of [...(this.#topics.get(topic)?.keys() ?? [])]) {
      if (cluster !== null && broker.cluster !== cluster) continue;
      this.#forgetQueue(topic, broker);
      // A broker that still has the topic will register it again.
      broker.table = null;
      broker.lacksRoutes = true;
    }
  }

  knows(brokerName: string): boolean {
    return this.#brokers.has(brokerName);
  }

  /** How full the table is. */
  capacities(): Capacity[] {
    return [
      { kind: 'routed-topics', used: this.#topics.size, max: this.#limits.topicsMax },
      { kind: 'routes', used: this.#routes, max: this.#limits.routesMax },
    ];
  }

  /** Number of topics of that broker. */
  topicCount(brokerName: string): number {
    return this.#brokers.get(brokerName)?.topics.size ?? 0;
  }

  /** Deletes up to `topicsMax` topics of removed brokers; false if none are left. They are already invisible. */
  tidy(topicsMax: number): boolean {
    let left = topicsMax;
    for (let broker = this.#leftovers.at(-1); broker !== undefined; broker = this.#leftovers.at(-1)) {
      for (const topic of broker.topics) {
        if (left === 0) return true;
        left -= 1;
        this.#forgetQueue(topic, broker);
      }
      this.#leftovers.pop();
    }
    return false;
  }

  /**
   * A restored copy and its original also exclude each other with the groups that only one of them has. They are recognised by a
   * group that one has registered and the other knows, if only as removed. Unrelated clusters may share a name server.
   */
  copyRefusalOf(
    node: Pick<BrokerRegistration, 'brokerName' | 'haServerAddr' | 'restoreId' | 'activeGroups'>,
  ): string | null {
    const strangers = [...this.#byRestore]
      .flatMap(([restoreId, registrants]) => (restoreId === node.restoreId ? [] : [...registrants]))
      // The node may be the successor of the one that had its address.
      .filter((other) => other.haServerAddr !== node.haServerAddr);
    if (strangers.length === 0) return null;
    const known = decodeActiveGroups(node.activeGroups ?? '');
    const lists = [...new Set(strangers.map(({ activeGroups = '' }) => activeGroups))];
    const naming = lists.filter((list) => decodeActiveGroups(list).has(node.brokerName));
    const rival = strangers.find(
      ({ brokerName, activeGroups = '' }) => known.has(brokerName) || naming.includes(activeGroups),
    );
    return rival === undefined
      ? null
      : otherClusterRefusal(rival.brokerName, rival.brokerAddr, rival.restoreId);
  }

  /**
   * Whether changes apply to the registered topics. A full table still takes them, because they may make room. Once it has room, a
   * registration without news is the occasion to ask for the topics that were left out.
   */
  #continues({ brokerName, topics }: BrokerRegistration, { since }: TableChanges): boolean {
    const broker = this.#brokers.get(brokerName);
    if (broker?.table?.checksum !== since) return false;
    const hasRoom = this.#topics.size < this.#limits.topicsMax && this.#routes < this.#limits.routesMax;
    return !(broker.lacksRoutes && hasRoom && broker.listed === null && topics?.length === 0);
  }

  #put(key: string, registrant: Registrant): void {
    this.#unindex(this.#registrants.get(key));
    this.#registrants.set(key, registrant);
    if (isEmptySlave(registrant)) return;
    const { restoreId } = registrant;
    this.#byRestore.set(restoreId, (this.#byRestore.get(restoreId) ?? new Set<Registrant>()).add(registrant));
  }

  #drop(key: string): void {
    this.#unindex(this.#registrants.get(key));
    this.#registrants.delete(key);
    this.absent.changed();
  }

  #unindex(registrant: Registrant | undefined): void {
    if (registrant === undefined) return;
    const registrants = this.#byRestore.get(registrant.restoreId);
    registrants?.delete(registrant);
    if (registrants?.size === 0) this.#byRestore.delete(registrant.restoreId);
  }

  #refusalOf(registration: BrokerRegistration): string | null {
    const broker = this.#brokers.get(registration.brokerName);
    if (broker === undefined && this.#brokers.size >= this.#limits.brokerNamesMax) {
      return `more than ${this.#limits.brokerNamesMax} broker names`;
    }
    if (
      broker !== undefined &&
      !broker.brokerAddrs.has(registration.brokerId) &&
      broker.brokerAddrs.size >= this.#limits.replicasPerBrokerMax
    ) {
      return `more than ${this.#limits.replicasPerBrokerMax} addresses of ${registration.brokerName}`;
    }
    const topics = registration.topics?.length ?? 0;
    if (listsAllTopics(registration) && topics > this.#limits.topicsMax)
      return `more than ${this.#limits.topicsMax} topics`;
    const routes = this.#routes - (broker?.topics.size ?? 0) + topics;
    if (listsAllTopics(registration) && routes > this.#limits.routesMax) {
      return `more than ${this.#limits.routesMax} topics of all brokers together`;
    }
    const { clusterName, brokerName, brokerAddr, haServerAddr, nodeId, restoreId } = registration;
    for (const name of [clusterName, brokerName, brokerAddr, haServerAddr, nodeId ?? '', restoreId ?? '']) {
      if (name.length > this.#limits.nameCharsMax) {
        return `a name or address of more than ${this.#limits.nameCharsMax} characters`;
      }
    }
    const ofCopy = isEmptySlave(registration) ? null : this.copyRefusalOf(registration);
    if (ofCopy !== null || broker === undefined) return ofCopy;
    if (broker.cluster !== clusterName) {
      return `${brokerName} is a broker of cluster ${broker.cluster}: broker names must differ between clusters`;
    }
    return this.#otherClusterRefusalOf(registration, broker) ?? this.#masterRefusalOf(registration, broker);
  }

  /**
   * Terms order only the masters of one group. So a restored copy and its original are refused while the other has any replica
   * here, also during its elections, and without the term that would fence them.
   */
  #otherClusterRefusalOf(
    registration: BrokerRegistration,
    { brokerName, brokerAddrs }: Broker,
  ): string | null {
    if (isEmptySlave(registration)) return null;
    for (const address of brokerAddrs.values()) {
      const other = this.#registrants.get(registrantKey(brokerName, address));
      if (other === undefined || isEmptySlave(other) || other.restoreId === registration.restoreId) continue;
      if (address !== registration.brokerAddr || registration.ofGroup)
        return otherClusterRefusal(brokerName, address, other.restoreId);
    }
    return null;
  }

  /** An elected master is replaced only by one of the same or a later term. */
  #masterRefusalOf(
    { brokerId, brokerAddr, raftTerm, ofGroup }: BrokerRegistration,
    broker: Broker,
  ): string | null {
    const masterAddr = broker.brokerAddrs.get(MASTER_ID);
    if (masterAddr === undefined) return null;
    // Without a group address, the same address belongs to the same replica, which may have lost its files and started
    // with a new term.
    if (masterAddr === brokerAddr && !ofGroup) return null;
    const master = this.#registrants.get(registrantKey(broker.brokerName, masterAddr));
    const known = master?.raftTerm ?? null;
    if (brokerId !== MASTER_ID || known === null || (raftTerm !== null && raftTerm >= known)) return null;
    return laterMasterRefusal(known, raftTerm);
  }

  #brokerFor(registration: BrokerRegistration): Broker {
    let broker = this.#brokers.get(registration.brokerName);
    if (broker === undefined) {
      broker = {
        brokerName: registration.brokerName,
        cluster: registration.clusterName,
        brokerAddrs: new Map(),
        advertised: new Map(),
        topics: new Set(),
        writable: new Map(),
        routed: false,
        table: null,
        listed: null,
        lacksRoutes: false,
        told: null,
        view: null,
        gone: false,
      };
      this.#brokers.set(registration.brokerName, broker);
    }
    return broker;
  }

  /**
   * An address has only one id: a replica whose role changes loses its old id. A replica that loses its id to another one is
   * forgotten until it registers again.
   */
  #placeAddress(broker: Broker, { brokerAddr, brokerId }: BrokerRegistration): void {
    const former = broker.brokerAddrs.get(brokerId);
    if (former === brokerAddr) return;
    if (former !== undefined) this.#drop(registrantKey(broker.brokerName, former));
    broker.view = null;
    for (const [id, address] of broker.brokerAddrs) {
      if (address === brokerAddr && id !== brokerId) broker.brokerAddrs.delete(id);
    }
    broker.brokerAddrs.set(brokerId, brokerAddr);
  }

  *#replaceQueues(
    broker: Broker,
    registration: BrokerRegistration,
    topics: readonly TopicQueues[],
  ): Generator<undefined, void, undefined> {
    const { changes, moreTopics = false, dataVersion, tableChecksum: checksum } = registration;
    broker.told = registration;
    broker.table = null;
    if (changes === null) {
      broker.listed = new Set();
      broker.lacksRoutes = false;
    }
    const { listed } = broker;
    // A complete list was checked as a whole, without the topics that it removes.
    const routesMax = listsAllTopics(registration) ? Infinity : this.#limits.routesMax;
    let steps = 0;
    const isPause = (): boolean => (steps += 1) % TOPICS_PER_STEP === 0;
    // A newer registration may update the topics during a pause.
    const isOvertaken = (): boolean => broker.gone || broker.told !== registration;
    for (const topic of changes?.removed ?? []) {
      this.#forgetQueue(topic, broker);
      listed?.delete(topic);
      if (!isPause()) continue;
      yield;
      if (isOvertaken()) return;
    }
    for (const queues of topics) {
      const fits =
        this.#routes < this.#limitFor(queues.topicName, routesMax) || broker.topics.has(queues.topicName);
      if (!fits || !this.#addQueue(broker, queues)) broker.lacksRoutes = true;
      listed?.add(queues.topicName);
      if (!isPause()) continue;
      yield;
      if (isOvertaken()) return;
    }
    // Brokers without elections may send only their new topics, in the form of a complete list.
    if (listed !== null && !moreTopics && registration.raftTerm !== null) {
      for (const topic of broker.topics) {
        if (!listed.has(topic)) this.#forgetQueue(topic, broker);
        if (!isPause()) continue;
        yield;
        if (isOvertaken()) return;
      }
    }
    this.#topicsVersion += 1;
    if (registration.brokerId === MASTER_ID) broker.table = { dataVersion, checksum };
    if (moreTopics) return;
    broker.listed = null;
    if (!broker.routed) this.absent.returned(broker.brokerName);
    broker.routed = true;
  }

  #limitFor(topic: string, max: number): number {
    return isRetryTopic(topic) ? max : max + Math.min(this.#retryRoutes, Math.floor(max * RESERVE_SHARE));
  }

  /** False if the table is full. */
  #addQueue(
    broker: Broker,
    { topicName, readQueueNums, writeQueueNums, perm, topicSysFlag }: TopicQueues,
  ): boolean {
    let byBroker = this.#topics.get(topicName);
    if (byBroker === undefined) {
      if (this.#topics.size >= this.#limitFor(topicName, this.#limits.topicsMax)) return false;
      byBroker = new Map();
      this.#topics.set(topicName, byBroker);
    }
    if (!byBroker.has(broker)) {
      broker.topics.add(topicName);
      this.#routes += 1;
      if (isRetryTopic(topicName)) this.#retryRoutes += 1;
    }
    const { brokerName } = broker;
    byBroker.set(broker, { brokerName, readQueueNums, writeQueueNums, perm, topicSysFlag });
    broker.writable.set(topicName, (perm & TopicPerm.write) === 0 ? 0 : writeQueueNums);
    return true;
  }

  #forgetQueue(topic: string, broker: Broker): void {
    broker.topics.delete(topic);
    if (!broker.gone) broker.writable.delete(topic);
    const byBroker = this.#topics.get(topic);
    if (byBroker?.delete(broker) !== true) return;
    this.#routes -= 1;
    if (isRetryTopic(topic)) this.#retryRoutes -= 1;
    this.#topicsVersion += 1;
    if (byBroker.size === 0) this.#topics.delete(topic);
  }

  #removeWhere(gone: (registrant: Registrant) => boolean): string[] {
    const names = new Set<string>();
    for (const [key, registrant] of this.#registrants) {
      if (!gone(registrant)) continue;
      if (this.#outlivesMaster(registrant)) {
        registrant.expiresAt = ORPHANED;
        continue;
      }
      this.#removeRegistrant(key);
      names.add(registrant.brokerName);
    }
    return [...names];
  }

  /** Whether this is the address of a group that still has other replicas, one of which will be the next master. */
  #outlivesMaster({ brokerName, brokerAddr, ofGroup }: Registrant): boolean {
    const addresses = this.#brokers.get(brokerName)?.brokerAddrs;
    return ofGroup && addresses?.get(MASTER_ID) === brokerAddr && addresses.size > 1;
  }

  #removeRegistrant(key: string): void {
    const registrant = this.#registrants.get(key);
    if (registrant === undefined) return;
    this.#drop(key);
    const broker = this.#brokers.get(registrant.brokerName);
    if (broker === undefined) return;
    for (const [id, address] of broker.brokerAddrs) {
      if (address === registrant.brokerAddr) broker.brokerAddrs.delete(id);
    }
    broker.view = null;
    const masterKey = registrantKey(broker.brokerName, broker.brokerAddrs.get(MASTER_ID) ?? '');
    if (broker.brokerAddrs.size === 1 && this.#registrants.get(masterKey)?.expiresAt === ORPHANED) {
      this.#removeRegistrant(masterKey);
      return;
    }
    if (broker.brokerAddrs.size > 0) return;
    this.#brokers.delete(broker.brokerName);
    broker.gone = true;
    const { brokerName, cluster, writable } = broker;
    // Nothing would tell whether a broker of RocketMQ is to return.
    const { activeGroups = '', restoreId } = registrant;
    if (broker.routed && activeGroups !== '')
      this.absent.remember({
        brokerName,
        cluster,
        writable,
        restoreId,
        siblings: decodeActiveGroups(activeGroups),
      });
    this.#leftovers.push(broker);
    this.#topicsVersion += 1;
  }
}

/** It belongs to the cluster that calls it first, and may need the address of its master. */
function isEmptySlave({ brokerId, raftTerm, restoreId }: Omit<Registrant, 'expiresAt'>): boolean {
  return brokerId !== MASTER_ID && restoreId === undefined && (raftTerm ?? 0) === 0;
}

/** The topics of a slave never replace those of a master, and those of another slave only if they are newer. */
function takesSlaveTopics(broker: Broker | undefined, { counter }: DataVersion): boolean {
  if (broker === undefined) return true;
  const { told, brokerAddrs } = broker;
  if (brokerAddrs.has(MASTER_ID)) return false;
  if (told === null) return true;
  const known = told.dataVersion.counter;
  return told.brokerId !== MASTER_ID && (counter > known || (counter === known && told.moreTopics === true));
}

function listsAllTopics({ changes, moreTopics }: BrokerRegistration): boolean {
  return changes === null && moreTopics !== true;
}

function registrantKey(brokerName: string, brokerAddr: string): string {
  return `${brokerName}@${brokerAddr}`;
}

function advertise(broker: Broker, { brokerAddr, advertised }: BrokerRegistration): void {
  const known = broker.advertised.get(brokerAddr) ?? new Map<string, string>();
  const same =
    known.size === advertised.size && [...known].every(([name, to]) => advertised.get(name) === to);
  if (same) return;
  const used = new Set(broker.brokerAddrs.values());
  for (const address of broker.advertised.keys()) if (!used.has(address)) broker.advertised.delete(address);
  broker.advertised.set(brokerAddr, advertised);
  broker.view = null;
}

/** The same object until the data changes. */
function viewOf(broker: Broker): BrokerView {
  const { brokerName, cluster, brokerAddrs, advertised } = broker;
  broker.view ??= { brokerName, cluster, brokerAddrs: new Map(brokerAddrs), advertised: new Map(advertised) };
  return broker.view;
}
