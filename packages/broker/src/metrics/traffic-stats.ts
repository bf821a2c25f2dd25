import { DailyCount, type DayStarts } from './daily-count.ts';
import { TrafficHistory } from './traffic-history.ts';
import type { Traffic, TrafficPeriod, TrafficSamples, WindowName } from './traffic-history.ts';

export interface TrafficStatsPorts {
  /** All topics of this broker group. */
  topics(): Iterable<{ readonly topicName: string }>;
  /**
   * Messages that a topic has received since this process started; undefined for an unknown topic. One object counts for each
   * incarnation of the topic.
   */
  received(topic: string): Traffic | undefined;
  /** The same for all topics together. */
  allReceived(): Traffic;
  /** Changes when the topic or the group is created again. */
  incarnationOf(topic: string, group: string): number;
  /** Delayed messages that this replica has delivered since this process started. */
  delayedDelivered(): number;
  /** Monotonic milliseconds. */
  now(): number;
  /** Hour of the day, local time. */
  hour(): number;
  /** Calls the function in the next event-loop iteration. */
  immediate(fn: () => void): void;
}

/**
 * Maximum number of (group, topic) pairs that are counted. Further pairs are included only in the totals, until a pair
 * has been idle for a day, or its topic has been deleted.
 */
const PAIRS_MAX = 20_000;
/** Topics and pairs sampled in one event-loop iteration. The broker groups of a node take their samples at the same time. */
export const SAMPLED_PER_TURN = 500;

/** Counts what was sent to clients. */
class TrafficCounter implements Traffic {
  readonly samples: TrafficSamples;
  /** See `TrafficStatsPorts.incarnationOf`. */
  readonly incarnation: number;
  requests = 0;
  messages = 0;
  bytes = 0;

  constructor(samples: TrafficSamples, incarnation = 0) {
    this.samples = samples;
    this.incarnation = incarnation;
  }

  add(messages: number, bytes: number): void {
    this.requests += 1;
    this.messages += messages;
    this.bytes += bytes;
  }
}

/** One kind of traffic between topics and consumer groups. */
class PairTable {
  readonly #history: TrafficHistory;
  readonly #ports: Pick<TrafficStatsPorts, 'received' | 'incarnationOf'>;
  /** By topic and group. */
  readonly #counters = new Map<string, Map<string, TrafficCounter>>();
  #size = 0;
  readonly total: TrafficCounter;

  constructor(history: TrafficHistory, ports: Pick<TrafficStatsPorts, 'received' | 'incarnationOf'>) {
    this.#ports = ports;
    this.#history = history;
    this.total = new TrafficCounter(history.newSamples());
  }

  get(topic: string, group: string): TrafficCounter | undefined {
    const counter = this.#counters.get(topic)?.get(group);
    return counter?.incarnation === this.#ports.incarnationOf(topic, group) ? counter : undefined;
  }

  add(topic: string, group: string, messages: number, bytes: number): void {
    this.total.add(messages, bytes);
    const known = this.get(topic, group);
    if (known !== undefined) {
      known.add(messages, bytes);
      return;
    }
    if (this.#counters.get(topic)?.delete(group) === true) this.#size -= 1;
    if (this.#size >= PAIRS_MAX) return;
    const counter = new TrafficCounter(this.#history.newSamples(), this.#ports.incarnationOf(topic, group));
    counter.add(messages, bytes);
    const ofTopic = this.#counters.get(topic);
    if (ofTopic === undefined) this.#counters.set(topic, new Map([[group, counter]]));
    else ofTopic.set(group, counter);
    this.#size += 1;
  }

  /** Yields after each pair. */
  *sample(places: readonly number[], now: number): Generator<void, void> {
    for (const [topic, groups] of this.#counters) {
      for (const [group, counter] of groups) {
        const isDeleted = this.#ports.received(topic) === undefined;
        const isGone = isDeleted || counter.incarnation !== this.#ports.incarnationOf(topic, group);
        if (isGone || this.#history.since(counter.samples, counter, now, 'day').requests === 0) {
          groups.delete(group);
          this.#size -= 1;
        } else {
          this.#history.store(counter.samples, places, counter);
        }
        if (groups.size === 0) this.#counters.delete(topic);
        yield;
      }
    }
  }
}

/** Traffic within a window, or within the last `ms` of it. */
export type TrafficWithin = (window: WindowName, ms?: number) => TrafficPeriod;

/**
 * The number of messages that clients have sent and received, by topic and consumer group, for the statistics of
 * administration tools. Sends are counted on every replica when they are applied, so that a new master knows them;
 * everything else only on the replica that serves it.
 */
export class TrafficStats {
  readonly #ports: TrafficStatsPorts;
  readonly #history = new TrafficHistory();
  /** By the counter of a topic; none for a topic that has not received a message. */
  readonly #received = new WeakMap<Traffic, TrafficSamples>();
  readonly #allReceived: TrafficSamples = this.#history.newSamples();
  readonly #delivered: TrafficSamples = this.#history.newSamples();
  readonly #pulled: PairTable;
  readonly #sentBack: PairTable;
  readonly #missed = new TrafficCounter(this.#history.newSamples());
  readonly #none = new TrafficCounter(this.#history.newSamples());
  readonly #dailyReceived: DailyCount;
  readonly #dailyPulled: DailyCount;

  /** Messages that all topics have received. */
  readonly received: TrafficWithin = (...within) =>
    this.#since(this.#allReceived, this.#ports.allReceived(), ...within);
  /** Delayed messages that were delivered. */
  readonly delivered: TrafficWithin = (...within) =>
    this.#since(this.#delivered, this.#deliveredNow(), ...within);
  /** Pulls that got messages. */
  readonly pulled: TrafficWithin = (...within) => this.#sinceOf(this.#pulled.total, ...within);
  /** Pulls that got no messages. */
  readonly missed: TrafficWithin = (...within) => this.#sinceOf(this.#missed, ...within);

  constructor(ports: TrafficStatsPorts) {
    this.#ports = ports;
    this.#pulled = new PairTable(this.#history, ports);
    this.#sentBack = new PairTable(this.#history, ports);
    this.#dailyReceived = new DailyCount(ports.hour());
    this.#dailyPulled = new DailyCount(ports.hour());
    this.sample();
  }

  /** Messages received and pulled, now and at midnight. */
  get days(): { readonly received: DayStarts; readonly pulled: DayStarts } {
    this.#countDays();
    return { received: this.#dailyReceived.starts, pulled: this.#dailyPulled.starts };
  }

  /** A pull got messages. */
  addPulled(topic: string, group: string, messages: number, bytes: number): void {
    this.#pulled.add(topic, group, messages, bytes);
  }

  /** A pull got no messages. */
  addMissed(): void {
    this.#missed.add(0, 0);
  }

  /** A consumer could not process a message. */
  addSentBack(topic: string, group: string): void {
    this.#sentBack.add(topic, group, 1, 0);
  }

  /** To be called every 10 s. */
  sample(): void {
    this.#countDays();
    const now = this.#ports.now();
    const places = this.#history.claim(now);
    if (places.length === 0) return;
    this.#history.store(this.#allReceived, places, this.#ports.allReceived());
    this.#history.store(this.#delivered, places, this.#deliveredNow());
    for (const total of [this.#missed, this.#pulled.total, this.#sentBack.total])
      this.#history.store(total.samples, places, total);
    this.#runInTurns(this.#sampleEach(places, now));
  }

  /** Messages that a topic has received; null for an unknown topic. */
  receivedBy(topic: string): TrafficWithin | null {
    const traffic = this.#ports.received(topic);
    if (traffic === undefined) return null;
    return (...within) => this.#since(this.#received.get(traffic) ?? this.#none.samples, traffic, ...within);
  }

  /** Messages of a topic that a group has pulled. */
  pulledBy(topic: string, group: string): TrafficWithin {
    return (...within) => this.#sinceOf(this.#pulled.get(topic, group) ?? this.#none, ...within);
  }

  /** Messages of a topic that a group could not process. */
  sentBackBy(topic: string, group: string): TrafficWithin {
    return (...within) => this.#sinceOf(this.#sentBack.get(topic, group) ?? this.#none, ...within);
  }

  #deliveredNow(): Traffic {
    return { requests: 0, messages: this.#ports.delayedDelivered(), bytes: 0 };
  }

  #countDays(): void {
    const hour = this.#ports.hour();
    this.#dailyReceived.update(this.#ports.allReceived().messages, hour);
    this.#dailyPulled.update(this.#pulled.total.messages, hour);
  }

  *#sampleEach(places: readonly number[], now: number): Generator<void, void> {
    yield* this.#pulled.sample(places, now);
    yield* this.#sentBack.sample(places, now);
    for (const { topicName } of this.#ports.topics()) {
      const traffic = this.#ports.received(topicName);
      if (traffic !== undefined && traffic.messages > 0) {
        const samples = this.#received.get(traffic) ?? this.#history.newSamples();
        this.#received.set(traffic, samples);
        this.#history.store(samples, places, traffic);
      }
      yield;
    }
  }

  #runInTurns(steps: Iterator<void, void>): void {
    for (let i = 0; i < SAMPLED_PER_TURN; i += 1) if (steps.next().done === true) return;
    this.#ports.immediate(() => this.#runInTurns(steps));
  }

  #sinceOf(counter: TrafficCounter, window: WindowName, ms?: number): TrafficPeriod {
    return this.#since(counter.samples, counter, window, ms);
  }

  #since(samples: TrafficSamples, traffic: Traffic, window: WindowName, ms?: number): TrafficPeriod {
    return this.#history.since(samples, traffic, this.#ports.now(), window, ms);
  }
}
