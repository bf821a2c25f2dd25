import {
  allocateQueuesAveragely,
  allocateQueuesByCircle,
  ANY_QUEUE,
  queuesOfRoute,
  type AssignmentQuery,
  type MessageQueue,
  type RequestMode,
  type TopicRouteData,
} from '@ledgermq/protocol';
import { refused, type Refusal } from '../common/refusal.ts';
import type { AffectedMembers } from './affected-members.ts';
import type { MemberLists } from './member-lists.ts';

/** Asks the name servers for the route of a topic; null if none has it. Never rejects. */
export type RouteLookup = (topic: string) => Promise<TopicRouteData | null>;

/** The strategies that RocketMQ's brokers have, by their names. */
const STRATEGIES = new Map([
  ['AVG', allocateQueuesAveragely],
  ['AVG_BY_CIRCLE', allocateQueuesByCircle],
]);
const WAITING_MAX = 10_000;

export interface Assigned {
  readonly type: 'assigned';
  /** Null while the route or the members of the group are unknown. */
  readonly queues: readonly MessageQueue[] | null;
}

/**
 * Selects the queues, in all broker groups, of a consumer that does not do so itself. The computation is the same as in the
 * clients, so a group may have members of both kinds, and any replica may be asked. Members that use POP all get all queues.
 */
export class QueueAssignment {
  readonly #lists: Pick<MemberLists, 'of'>;
  readonly #affected: Pick<AffectedMembers, 'assigned'>;
  readonly #lookUp: RouteLookup;
  /** By topic. The members of a group ask at the same time. */
  readonly #lookups = new Map<string, Promise<TopicRouteData | null>>();
  #waiting = 0;

  constructor(
    lists: Pick<MemberLists, 'of'>,
    affected: Pick<AffectedMembers, 'assigned'>,
    lookUp: RouteLookup,
  ) {
    this.#lists = lists;
    this.#affected = affected;
    this.#lookUp = lookUp;
  }

  async of(query: AssignmentQuery, mode: RequestMode): Promise<Assigned | Refusal> {
    const { topic, consumerGroup, clientId, strategyName, broadcasting } = query;
    const strategy = STRATEGIES.get(strategyName);
    if (strategy === undefined) {
      const known = [...STRATEGIES.keys()].join(' and ');
      return refused('invalid', `brokers assign queues only by ${known}: use setClientRebalance(true)`);
    }
    if (this.#waiting >= WAITING_MAX)
      return refused('overloaded', '[OVERLOAD]too many consumers wait for routes');
    const route = await this.#routeOf(topic);
    if (route === null) return { type: 'assigned', queues: null };
    const queues = queuesOfRoute(topic, route, 'read');
    if (broadcasting) return { type: 'assigned', queues };
    this.#affected.assigned(query, mode === 'POP' ? 0 : queues.length);
    if (mode === 'POP') {
      const brokerNames = new Set(queues.map(({ brokerName }) => brokerName));
      const anyQueues = Array.from(brokerNames, (brokerName) => ({ topic, brokerName, queueId: ANY_QUEUE }));
      return { type: 'assigned', queues: anyQueues };
    }
    const members = await this.#lists.of(consumerGroup);
    return { type: 'assigned', queues: members.length === 0 ? null : strategy(queues, members, clientId) };
  }

  async #routeOf(topic: string): Promise<TopicRouteData | null> {
    const lookup = this.#lookups.get(topic) ?? this.#lookUp(topic).finally(() => this.#lookups.delete(topic));
    this.#lookups.set(topic, lookup);
    this.#waiting += 1;
    const route = await lookup;
    this.#waiting -= 1;
    return route;
  }
}
