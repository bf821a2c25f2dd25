import { LRUCache } from 'lru-cache';
import { pairKey } from '../../../machine/table.ts';
import { countHeld } from '../../../machine/tables/leases/held-rows.ts';
import type { GroupQueue } from '../../../machine/tables/leases/leased-queue.ts';
import type { GroupPort } from '../../../replica/group-port.ts';
import { hashOf } from '../../keys/key-cache.ts';

/** The pairs of a group and a topic that are remembered at most. */
const PAUSES_MAX = 10_000;
/** The time for which a pair is remembered after its last pause, ms. A slow handler may need long to throttle again. */
const REMEMBERED_MS = 3_600_000;
/** The throttled messages of one pair that are remembered at most. Further ones do not yield. */
const MESSAGES_MAX = 1_024;
/** A message that is still throttled after this time yields. It then does so for this time, or that of its pause if others succeed, ms. */
const YIELD_MS = 60_000;
/** The interval at which rounds look whether others still use the turn of a message that yields, ms. */
const YIELD_CHECK_MS = 50;
/** The throttles of one message from which `repeatedMs` reports it. */
const REPEATED_FROM = 10;

/** A consumer's request to pause its group. */
export interface Throttle {
  readonly topic: string;
  readonly ms: number;
}

/** What a throttle means for one round. */
export interface Restriction {
  readonly isPaused: boolean;
  /** The time for the next round, by the group clock. */
  readonly againAt: number;
  /** Whether a message lets the others go first. */
  readonly yields: (queue: GroupQueue, offset: number) => boolean;
}

/** Times are by the group clock. */
interface ThrottledMessage extends Omit<GroupQueue, 'group'> {
  readonly offset: number;
  readonly since: number;
  count: number;
  yieldsUntil: number;
}

interface Pause {
  /** The incarnations of the group and the topic. */
  readonly identity: string;
  until: number;
  /** The pauses since a message last succeeded or failed, and the start of the first of them. */
  fruitless: number;
  fruitlessSince: number;
  /** The time until which any message yields; 0 once the others have nothing left to do. */
  yieldsUntil: number;
  /** The time at which a receive last got messages. */
  servedAt: number;
  readonly messages: Map<string, ThrottledMessage>;
}

/**
 * The pauses that handlers have asked for, by consumer group and topic.
 *
 * A pause is kept only in the master's memory. The throttled messages themselves are released with a delay, so
 * they keep waiting after a failover. The other messages are then delivered, and the first handler that is
 * refused pauses the group again.
 *
 * After a pause, throttled messages are delivered first. One that is always refused would thus pause the group for
 * ever. So after a minute it yields: it waits while other messages keep the group busy. See
 * docs/decisions/0121-throttles.md.
 */
export class Throttles {
  readonly #replica: GroupPort;
  readonly #pauses = new LRUCache<string, Pause>({ maxSize: PAUSES_MAX, sizeCalculation: () => 1 });

  constructor(replica: GroupPort) {
    this.#replica = replica;
  }

  /** Begins a pause. Of pauses that overlap, the latest end holds. */
  pause(group: string, { topic, ms }: Throttle): void {
    if (this.#replica.topics.get(topic) === undefined) return;
    const now = this.#replica.timers.now();
    const pause = this.#of(group, topic) ?? {
      ...{ identity: this.#identityOf(group, topic), until: 0, yieldsUntil: 0, servedAt: 0 },
      ...{ fruitless: 0, fruitlessSince: now, messages: new Map<string, ThrottledMessage>() },
    };
    this.#pauses.set(pairKey(group, topic), pause);
    if (pause.until <= now) {
      if (pause.fruitless === 0) pause.fruitlessSince = now;
      pause.fruitless += 1;
      this.#forgetFinished(group, pause);
      for (const { yieldsUntil } of pause.messages.values())
        pause.yieldsUntil = Math.max(pause.yieldsUntil, yieldsUntil);
    }
    pause.until = Math.max(pause.until, now + ms);
  }

  /**
   * Notes a message whose handler has asked for the present pause.
   *
   * @param queue the queue that has the message, which may be one of the retry topic
   */
  noteMessage(queue: GroupQueue, offset: number, { topic, ms }: Throttle): void {
    const pause = this.#of(queue.group, topic);
    if (pause === undefined) return;
    const now = this.#replica.timers.now();
    const key = keyOf(queue, offset);
    const known = pause.messages.get(key);
    if (known === undefined) {
      const message = { topic: queue.topic, queueId: queue.queueId, offset };
      if (pause.messages.size < MESSAGES_MAX)
        pause.messages.set(key, { ...message, since: now, count: 1, yieldsUntil: 0 });
      return;
    }
    known.count += 1;
    if (now - known.since < YIELD_MS) return;
    // If nothing has got through since the last pause, the service is away, and the message must not pay for that.
    known.yieldsUntil = pause.until + Math.max(YIELD_MS, pause.fruitless > 1 ? 0 : ms);
    pause.yieldsUntil = Math.max(pause.yieldsUntil, known.yieldsUntil);
  }

  /** Notes that a message has succeeded or failed. */
  progressed(group: string, topic: string): void {
    const pause = this.#of(group, topic);
    if (pause !== undefined) pause.fruitless = 0;
  }

  /** Notes that a message has failed, and so is no longer a throttled one. */
  failed(queue: GroupQueue, offset: number, topic: string): void {
    this.#of(queue.group, topic)?.messages.delete(keyOf(queue, offset));
    this.progressed(queue.group, topic);
  }

  /** What holds the next round back. Null if nothing does. */
  restriction(group: string, topic: string): Restriction | null {
    const pause = this.#of(group, topic);
    if (pause === undefined) return null;
    const now = this.#replica.timers.now();
    if (pause.until <= now && pause.yieldsUntil <= now) return null;
    return {
      isPaused: pause.until > now,
      againAt: pause.until > now ? Math.ceil(pause.until) : now + YIELD_CHECK_MS,
      yields: (queue, offset) => (pause.messages.get(keyOf(queue, offset))?.yieldsUntil ?? 0) > now,
    };
  }

  /** Notes how many messages a receive has got. Once the others have nothing left to do, no message needs to yield. */
  delivered(group: string, topic: string, count: number): void {
    const pause = this.#of(group, topic);
    if (pause === undefined) return;
    const now = this.#replica.timers.now();
    if (count > 0) pause.servedAt = now;
    // The table does not show yet what this round has chosen for other receives.
    if (pause.yieldsUntil <= now || now - pause.servedAt < YIELD_CHECK_MS) return;
    if (countHeld(this.#replica.tables.leases, { group, topic, retryKey: hashOf(topic) }) === 0)
      pause.yieldsUntil = 0;
  }

  /** The rest of the present pause, ms; 0 if there is none. */
  leftMs(group: string, topic: string): number {
    const pause = this.#of(group, topic);
    return pause === undefined ? 0 : Math.max(0, Math.ceil(pause.until - this.#replica.timers.now()));
  }

  /** The fields of `ThrottleState`. Undefined if there is nothing to tell. */
  stateOf(group: string, topic: string): Record<'leftMs' | 'fruitlessMs' | 'repeatedMs', number> | undefined {
    const pause = this.#of(group, topic);
    if (pause === undefined) return undefined;
    const now = this.#replica.timers.now();
    this.#forgetFinished(group, pause);
    let repeatedSince = now;
    for (const { since, count } of pause.messages.values())
      if (count >= REPEATED_FROM) repeatedSince = Math.min(repeatedSince, since);
    const leftMs = this.leftMs(group, topic);
    const fruitlessMs = pause.fruitless < 2 ? 0 : Math.floor(now - pause.fruitlessSince);
    const repeatedMs = Math.floor(now - repeatedSince);
    return leftMs + fruitlessMs + repeatedMs > 0 ? { leftMs, fruitlessMs, repeatedMs } : undefined;
  }

  /** The time at which the next pause ends, by the group clock; Infinity if there is none. */
  nextEnd(now: number): number {
    let next = Infinity;
    for (const { until } of this.#pauses.values()) if (until > now) next = Math.min(next, until);
    return next;
  }

  clear(): void {
    this.#pauses.clear();
  }

  #of(group: string, topic: string): Pause | undefined {
    if (this.#pauses.size === 0) return undefined;
    const key = pairKey(group, topic);
    const pause = this.#pauses.get(key);
    if (pause === undefined) return undefined;
    const isOld = this.#replica.timers.now() > pause.until + REMEMBERED_MS;
    if (!isOld && pause.identity === this.#identityOf(group, topic)) return pause;
    this.#pauses.delete(key);
    return undefined;
  }

  #identityOf(group: string, topic: string): string {
    const { groups, topics } = this.#replica.tables;
    return `${groups.incarnationOf(group)} ${topics.incarnationOf(topic)}`;
  }

  #forgetFinished(group: string, { messages }: Pause): void {
    for (const [key, { topic, queueId, offset }] of messages)
      if ((this.#replica.tables.leases.of(group, topic, queueId)?.rows.find(offset) ?? -1) < 0)
        messages.delete(key);
  }
}

function keyOf({ topic, queueId }: GroupQueue, offset: number): string {
  return `${queueId} ${offset} ${topic}`;
}
