import { within, type Clock } from '@ledgermq/platform';
import {
  decodeTopicQueues,
  RequestCode,
  ResponseCode,
  WAS_NOWHERE,
  type ExtFields,
  type RemotingCommand,
  type TopicQueues,
} from '@ledgermq/protocol';
import type { Relay } from '../relay/local-client.ts';
import { CallError, Code, errorOf } from './status.ts';
import { Signal } from './signal.ts';

/** The share of one broker group in a route. */
export interface RoutePart extends TopicQueues {
  readonly brokerName: string;
}

export interface Route {
  readonly topic: string;
  /** The broker groups that have the topic, by name. */
  readonly stored: readonly RoutePart[];
  /** Those that would create it on first use. Empty unless it is known to exist nowhere. */
  readonly creatable: readonly string[];
  /** Those that have never answered, and may have the topic. */
  readonly unknown: readonly string[];
}

/** The call for which a route is asked. */
interface Asker {
  request(brokerName: string, code: number, fields: ExtFields): Promise<RemotingCommand>;
}

interface Known {
  readonly route: Route;
  /** Null for a group that has never answered. */
  readonly parts: ReadonlyMap<string, TopicQueues | null>;
  /** Orders the questions, whose answers may overtake each other. */
  readonly number: number;
  askedAt: number;
}

/** After this time a route is still used, and asked for again. */
const FRESH_MS = 5_000;
/** Less than the time for which a retiring broker group accepts sends. */
const USABLE_MS = 40_000;
/** After the first answer: the wait for groups that were asked before, and for others. */
const KNOWN_WAIT_MS = 300;
const UNKNOWN_WAIT_MS = 1_500;
const ROUTES_MAX = 10_000;
/** As for RocketMQ's Java producer. */
const QUEUES_OF_NEW_TOPIC = 4;

/**
 * The routes of topics, from the broker groups themselves. A group that does not answer keeps its last share, where a name server
 * would drop it, so an election moves no message to another group. Each question carries the signature of a call.
 */
export class Routes {
  readonly #relay: Relay;
  readonly #clock: Clock;
  /** The one that was answered last is last. */
  readonly #known = new Map<string, Known>();
  readonly #creating = new Map<string, Promise<void>>();
  #questions = 0;

  constructor(relay: Relay, clock: Clock) {
    this.#relay = relay;
    this.#clock = clock;
  }

  /** A recent route, which another client may have asked for. @throws CallError */
  recent(call: Asker, topic: string): Route | Promise<Route> {
    const known = this.#known.get(topic);
    const now = this.#clock.monotonic();
    if (known === undefined || now - known.askedAt > USABLE_MS) return this.ask(call, topic);
    if (now - known.askedAt > FRESH_MS) {
      known.askedAt = now;
      // If it fails, the call fails too, or does well with the old route.
      this.ask(call, topic).catch(() => undefined);
    }
    return known.route;
  }

  /**
   * The route of a topic that exists. One that may be created on first use is created in all groups before any message is placed.
   *
   * @throws CallError
   */
  async forSending(call: Asker, topic: string, mustBeComplete: boolean): Promise<Route> {
    const recent = await this.recent(call, topic);
    const isUsable = recent.stored.length > 0 && !(mustBeComplete && recent.unknown.length > 0);
    if (isUsable && !this.#creating.has(topic)) return recent;
    let route = await this.ask(call, topic);
    if (route.creatable.length > 0 || this.#creating.has(topic)) {
      await this.#createOnce(call, route);
      route = await this.recent(call, topic);
    }
    if (route.stored.length === 0 || (mustBeComplete && route.unknown.length > 0)) throw missing(route);
    return route;
  }

  /** A broker group has contradicted the route, so the next call asks again. */
  doubt(topic: string): void {
    const known = this.#known.get(topic);
    if (known !== undefined) known.askedAt = -Infinity;
  }

  /** @throws CallError if the client may not use the topic, or no broker group answers */
  async ask(call: Asker, topic: string): Promise<Route> {
    const number = (this.#questions += 1);
    const names = [...this.#relay.brokerNames()].sort();
    const responses = await this.#responses(call, topic, names);
    const all = [...responses.values()];
    const refusal =
      all.find(({ code }) => code === ResponseCode.NO_PERMISSION) ??
      (all.some(({ code }) => code === ResponseCode.SUCCESS) ? undefined : all[0]);
    if (refusal !== undefined) throw errorOf(refusal);
    if (names.length === 0)
      throw new CallError(Code.HA_NOT_AVAILABLE, 'the gateway knows no broker group yet');
    const before = this.#known.get(topic);
    if (before !== undefined && before.number > number) return before.route;
    const partOf = (name: string): TopicQueues | null => {
      const response = responses.get(name);
      if (response?.code === ResponseCode.SUCCESS) return decodeTopicQueues(response.extFields);
      return before?.parts.get(name) ?? null;
    };
    const parts = new Map(names.map((name) => [name, partOf(name)]));
    const route = routeOf(topic, parts);
    this.#known.delete(topic);
    this.#known.set(topic, { route, parts, number, askedAt: this.#clock.monotonic() });
    const [oldest = topic] = this.#known.keys();
    if (this.#known.size > ROUTES_MAX) this.#known.delete(oldest);
    return route;
  }

  async #responses(
    call: Asker,
    topic: string,
    names: readonly string[],
  ): Promise<Map<string, RemotingCommand>> {
    const responses = new Map<string, RemotingCommand>();
    const first = new Signal();
    const last = this.#known.get(topic)?.route;
    const wasNowhere = last?.stored.length === 0 && last.unknown.length === 0;
    const fields = { topic, ...(wasNowhere && { [WAS_NOWHERE]: 'true' }) };
    const all = Promise.all(
      names.map(async (name) => {
        const response = await call.request(name, RequestCode.LEDGERMQ_GET_TOPIC_QUEUES, fields);
        responses.set(name, response);
        if (response.code === ResponseCode.SUCCESS || response.code === ResponseCode.NO_PERMISSION)
          first.raise();
      }),
    );
    await Promise.race([all, first.raised]);
    const parts = this.#known.get(topic)?.parts;
    const wereAsked = names.every((name) => responses.has(name) || parts?.has(name) === true);
    await within(this.#clock, wereAsked ? KNOWN_WAIT_MS : UNKNOWN_WAIT_MS, all);
    return responses;
  }

  /** Other sends wait until the whole new route is known, or a message group would begin in another queue. */
  async #createOnce(call: Asker, route: Route): Promise<void> {
    const { topic } = route;
    const running = this.#creating.get(topic);
    // Its failure is that of another client.
    if (running !== undefined) return running.catch(() => undefined);
    const created = this.#create(call, route).finally(() => this.#creating.delete(topic));
    this.#creating.set(topic, created);
    return created;
  }

  async #create(call: Asker, { topic, creatable }: Route): Promise<void> {
    const fields = { topic, queueNums: String(QUEUES_OF_NEW_TOPIC) };
    const responses = await Promise.all(
      creatable.map((name) => call.request(name, RequestCode.LEDGERMQ_AUTO_CREATE_TOPIC, fields)),
    );
    const [first] = responses;
    if (first !== undefined && responses.every(({ code }) => code !== ResponseCode.SUCCESS))
      throw errorOf(first);
    await this.ask(call, topic);
  }
}

function routeOf(topic: string, parts: ReadonlyMap<string, TopicQueues | null>): Route {
  const all = [...parts];
  const stored = all.flatMap(([brokerName, part]) =>
    part?.state === 'stored' ? { ...part, brokerName } : [],
  );
  const unknown = all.flatMap(([name, part]) => (part === null ? name : []));
  const creatable = all.flatMap(([name, part]) => (part?.state === 'creatable' ? name : []));
  return { topic, stored, unknown, creatable: stored.length + unknown.length === 0 ? creatable : [] };
}

/** The error for a route that lacks what a call needs. */
export function missing({ topic, unknown }: Route): CallError {
  return unknown.length === 0
    ? new CallError(Code.TOPIC_NOT_FOUND, `there is no topic ${topic}; \`ledgermq topics create\` creates it`)
    : new CallError(
        Code.HA_NOT_AVAILABLE,
        `${unknown.join(', ')} may have queues of ${topic}, and cannot be asked`,
      );
}
