import { isRetryTopic } from '@ledgermq/protocol';
import type { ClientCore } from '../network/client-core.ts';
import type { TopicRoute } from '../network/route-cache.ts';
import { BrokerWatch } from './broker-watch.ts';
import { causeOf, GRACE_MS, missingTopic, outageKey, type Fault } from './fault.ts';

/** A consumer works without name servers, and asks them only every five seconds. */
const NAME_SERVER_GRACE_MS = 8_000;
const NAME_SERVERS = 'name servers';

/** One topic in one broker group; the latter is undefined if the topic has none. */
export interface Source {
  readonly topic: string;
  readonly brokerName: string | undefined;
}

/** The faults that a consumer can see without asking for messages: those of routes, name servers and broker groups. */
export class ClusterWatch {
  readonly #core: ClientCore;
  readonly #topics: () => readonly string[];
  readonly #brokers: Map<string, BrokerWatch> = new Map();
  /** The broker groups of each route. */
  readonly #names: WeakMap<TopicRoute, readonly string[]> = new WeakMap();
  /** When each current fault of the routes began, by its key. */
  #since: ReadonlyMap<string, number> = new Map();

  constructor(core: ClientCore, topics: () => readonly string[]) {
    this.#core = core;
    this.#topics = topics;
    core.routes.follow((topic) => topics().includes(topic));
  }

  /** Whether each broker group has responded at least once. */
  get wasReached(): boolean {
    return this.#routed().every(({ brokerName }) => this.#watchOf(brokerName).wasReached);
  }

  /** Where the messages of the subscribed topics come from, also while a broker group is down. */
  sources(): Source[] {
    return this.#ownTopics().flatMap((topic): Source[] => {
      const names = new Set([...this.#brokersOf(topic), ...this.#absentOf(topic)]);
      if (names.size === 0) return [{ topic, brokerName: undefined }];
      return Array.from(names, (brokerName) => ({ topic, brokerName }));
    });
  }

  /** False for the fault of a request that a change of the route has made pointless, as at the end of a move. */
  concerns({ topic, brokerName, cause }: Fault): boolean {
    if (topic === undefined || brokerName === undefined) return true;
    // A retry topic exists only after the first retry.
    if (cause === 'no-topic' && isRetryTopic(topic)) return false;
    return this.#brokersOf(topic).includes(brokerName);
  }

  /** The replica at this address has probably not served as master since this time, on the clock of `tick`. */
  doubt(address: string, since: number): void {
    for (const watch of this.#brokers.values()) watch.doubt(address, since);
  }

  /** Must be called every second, with the faults that requests have shown. */
  tick(now: number, requestFaults: readonly Fault[]): void {
    const topicOf = new Map(this.#routed().map(({ brokerName, topic }) => [brokerName, topic]));
    for (const name of this.#brokers.keys()) if (!topicOf.has(name)) this.#brokers.delete(name);
    for (const [name, topic] of topicOf) {
      const isSuspect = requestFaults.some(({ key }) => key === outageKey(name));
      this.#watchOf(name).tick(now, topic, isSuspect);
    }
  }

  faults(now: number): Fault[] {
    const since = new Map<string, number>();
    const hasLasted = (key: string, ms: number): boolean => {
      since.set(key, this.#since.get(key) ?? now);
      return now - (since.get(key) ?? now) >= ms;
    };
    const outages = [...this.#brokers.values()].flatMap((watch) => watch.faults(now));
    const faults = [...outages, ...this.#ownTopics().flatMap((topic) => this.#routeFaults(topic, hasLasted))];
    const { failure } = this.#core.routes;
    // If all broker groups fail together with the name servers, their warning says it all.
    const isAllOut = outages.length > 0 && outages.length === this.#brokers.size;
    const wasTold = now - (this.#since.get(NAME_SERVERS) ?? now) > NAME_SERVER_GRACE_MS;
    if (failure !== null && (!isAllOut || wasTold)) {
      const isDenied = causeOf(failure) === 'access-denied';
      faults.push({
        cause: isDenied ? 'access-denied' : 'no-name-server',
        key: isDenied ? 'access-denied' : NAME_SERVERS,
        reason: isDenied
          ? failure.message
          : `${failure.message}, so new masters, queues and topics stay unknown`,
        isHarmless: true,
        isLasting: hasLasted(NAME_SERVERS, NAME_SERVER_GRACE_MS),
      });
    }
    this.#since = since;
    return faults;
  }

  #routeFaults(topic: string, hasLasted: (key: string, ms: number) => boolean): Fault[] {
    const { routes } = this.#core;
    const absent = this.#absentOf(topic).map((brokerName): Fault => {
      const key = outageKey(brokerName);
      const isLasting = hasLasted(key, GRACE_MS);
      // The periodic lookups are too rare to tell a restart from an outage.
      if (!isLasting) void routes.refresh(topic).catch(() => null);
      const addresses = [...routes.addressesOf(brokerName).values()].join(', ');
      const reason = `the name servers report that ${brokerName}${addresses === '' ? '' : ` (${addresses})`} is down`;
      return { cause: 'unavailable', key, reason, topic, brokerName, isLasting };
    });
    if (absent.length > 0 || this.#brokersOf(topic).length > 0 || routes.absentFrom(topic) === null)
      return absent;
    if (routes.peek(topic) === null) return [missingTopic(topic, true)];
    const key = `refused ${topic}`;
    const reason = `the topic ${topic} has no queue that may be read`;
    return [{ cause: 'refused', key, reason, topic, isLasting: hasLasted(key, GRACE_MS) }];
  }

  #watchOf(brokerName: string): BrokerWatch {
    const watch = this.#brokers.get(brokerName) ?? new BrokerWatch(this.#core, brokerName);
    this.#brokers.set(brokerName, watch);
    return watch;
  }

  #routed(): { readonly topic: string; readonly brokerName: string }[] {
    return this.#ownTopics().flatMap((topic) =>
      this.#brokersOf(topic).map((brokerName) => ({ topic, brokerName })),
    );
  }

  #ownTopics(): string[] {
    return this.#topics().filter((topic) => !isRetryTopic(topic));
  }

  #brokersOf(topic: string): readonly string[] {
    const route = this.#core.routes.peek(topic);
    if (route === null) return [];
    const names = this.#names.get(route) ?? [
      ...new Set(route.subscribeQueues.map(({ brokerName }) => brokerName)),
    ];
    this.#names.set(route, names);
    return names;
  }

  /** The broker groups that the name servers report as down, unless the cached route still leads to them. */
  #absentOf(topic: string): string[] {
    const routed = this.#brokersOf(topic);
    return (this.#core.routes.absentFrom(topic) ?? []).filter((name) => !routed.includes(name));
  }
}
