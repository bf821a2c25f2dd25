import type { Clock } from '@ledgermq/platform';
import type { BrokerRequests } from '../network/broker-requests.ts';
import type { ClientCore } from '../network/client-core.ts';
import { MQClientException, RemotingConnectException } from '../errors.ts';
import { withReason } from '../network/failure-reason.ts';
import type { TopicRoute } from '../network/route-cache.ts';
import type { Search } from '../network/search.ts';
import { atMost } from '../network/silence.ts';
import { createOnFirstUse, growTopic } from '../network/topic-growth.ts';
import { noRoute, queuesFor } from './queue-selector.ts';

export interface RouteFinderPorts {
  readonly core: Pick<ClientCore, 'config' | 'routes' | 'search' | 'heartbeatNew'>;
  readonly requests: Pick<BrokerRequests, 'request'>;
  readonly clock: Clock;
}

/** Maximum time that the first send waits for topic creation. After that, queues are created on the groups that receive messages. */
const CREATION_MS = 1000;

/** Finds the queues that a send can use. Sends to one topic share a search. */
export class RouteFinder {
  readonly #ports: RouteFinderPorts;
  readonly #searches: Map<string, Search<TopicRoute>> = new Map();

  constructor(ports: RouteFinderPorts) {
    this.#ports = ports;
  }

  /** The cached route, if it has a writable queue. For `keyed`, see `isKeyed`. */
  known(topic: string, keyed = false): TopicRoute | null {
    const route = this.#ports.core.routes.peek(topic);
    return route !== null && queuesFor(route, keyed).length > 0 ? route : null;
  }

  /**
   * Looks until the deadline, which is monotonic time. Creates the topic if the brokers allow it.
   *
   * @param mayCreate false for a message that needs features which a topic created on first use would lack
   */
  async find(
    topic: string,
    deadline: number | (() => number),
    signal: AbortSignal | null,
    keyed = false,
    mayCreate = true,
  ): Promise<TopicRoute> {
    const { core } = this.#ports;
    const known = this.known(topic, keyed);
    if (known !== null) return known;
    const name = `${keyed} ${mayCreate} ${topic}`;
    let search = this.#searches.get(name);
    if (search === undefined) {
      search = core.search(() => this.#look(topic, keyed, mayCreate));
      this.#searches.set(name, search);
    }
    try {
      return await search.find(deadline, signal);
    } finally {
      if (search.idle && this.#searches.get(name) === search) this.#searches.delete(name);
    }
  }

  async #look(topic: string, keyed: boolean, mayCreate: boolean): Promise<TopicRoute> {
    const { route: found, absent } = await this.#ports.core.routes.lookUp(topic);
    const awaited = [...absent.keys()];
    if (found === null && awaited.length === 0 && !mayCreate) throw notCreated(topic);
    // To create a topic that a stopped broker group may have would add queues to it, and so move its keys.
    const route = found ?? (awaited.length === 0 ? await this.#create(topic) : null);
    if (route === null || queuesFor(route, keyed).length === 0)
      throw awaited.length === 0 ? noRoute(topic) : groupsDown(topic, awaited);
    // Brokers list a producer only after its first heartbeat.
    void this.#ports.core.heartbeatNew();
    return route;
  }

  /** Creates the topic on all broker groups, because a send creates it only on the group that stores the message. */
  async #create(topic: string): Promise<TopicRoute | null> {
    const { core, requests, clock } = this.#ports;
    const planned = await core.routes.refreshForCreation(topic);
    if (planned === null) return null;
    // A name server that has just started may have known no broker at the first lookup.
    const { route, absent } = await core.routes.lookUp(topic);
    if (route !== null) return route;
    if (absent.size > 0) throw groupsDown(topic, [...absent.keys()]);
    const queues = Map.groupBy(planned.publishQueues, ({ brokerName }) => brokerName);
    const create = core.config.credentials === null ? growTopic : createOnFirstUse;
    const creating = [...queues].map(([brokerName, { length: count }]) =>
      create(requests, brokerName, topic, count).catch((error: unknown) => {
        core.config.logger.debug({ topic, brokerName, error: String(error) }, 'topic not created');
      }),
    );
    await atMost(clock, CREATION_MS, Promise.all(creating));
    return (await core.routes.refresh(topic)) ?? planned;
  }
}

function notCreated(topic: string): MQClientException {
  const text = `the topic ${topic} does not exist, and a message with a priority or a deduplication key does not create it: use ensureTopic`;
  return new MQClientException('ERR_MQ_NO_ROUTE', text, { outcome: 'unavailable' });
}

export function groupsDown(topic: string, brokerNames: readonly string[]): MQClientException {
  const text = `the queue for this message of ${topic} depends on broker groups that are down: ${brokerNames.join(', ')}. If one is gone for good, remove it or run \`mqadmin wipeWritePerm\``;
  const cause = new RemotingConnectException(`no master of ${brokerNames.join(', ')} is registered`, {
    outcome: 'unavailable',
  });
  withReason(cause, { type: 'waited', brokerNames });
  return new MQClientException('ERR_MQ_NO_ROUTE', text, { outcome: 'unavailable', cause });
}
