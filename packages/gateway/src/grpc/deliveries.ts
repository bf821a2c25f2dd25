import { within, type Clock, type TimerHandle } from '@ledgermq/platform';
import { lapseNoticeMs, type Lease, type Settlement, type SettleResult } from '@ledgermq/protocol';
import type { CallConnection, Whereabouts } from './presence.ts';
import { Signal } from './signal.ts';

export type LeaseChange = Pick<Settlement, 'action' | 'ms' | 'error'>;

/** The messages of one response to a receive. */
export interface Delivery {
  /** The name of the broker group. */
  readonly source: string;
  readonly leases: readonly Lease[];
  /** For how long the client may keep them. */
  readonly invisibleMs: number;
  /** See `ReceiveResult.suspect`. */
  readonly isSuspect: boolean;
  /** Null for a simple consumer. */
  readonly pushed: PushReceive | null;
  /** Null if the broker does not tell the results. Never rejects. */
  readonly settle: (leases: readonly Lease[], change: LeaseChange) => Promise<readonly SettleResult[] | null>;
}

/** A receive of a push consumer. */
export interface PushReceive {
  /** Group, topic and broker group. A push consumer has one receive at a time for each. */
  readonly assignment: string;
  readonly attemptId: string;
  readonly connection: CallConnection;
}

interface Tracked extends Delivery {
  readonly sentAt: number;
  readonly unsettled: Map<string, Lease>;
  /** False while its leases are being confirmed. */
  isSent: boolean;
  /** The client is known to have got the response. */
  hasArrived: boolean;
  /** The client has made its next receive, as it also does after a broken connection. */
  isFollowed: boolean;
  isExtended: boolean;
  /** Of a simple consumer: ends shortly before its leases. */
  lapseTimer: TimerHandle | null;
}

/**
 * The first lease of a pushed message. If the gateway fails before it has delivered the message, the client may live on at another
 * gateway, and only this time brings the message back.
 */
export const FIRST_LEASE_MS = 60_000;
/** A pushed message that is unsettled after this time gets the rest of its time. */
const EXTEND_AFTER_MS = 10_000;
/** Unsettled messages that are remembered. Above this the oldest are forgotten. */
const LEASES_MAX = 8_192;
const LEASE_BYTES = 256;
/**
 * For how long a delivery is waited for, so that a suspect runs alone. The time halves with each wait in vain, because a simple consumer
 * fails by silence, and acknowledgements may go to another gateway. So such waits cost a client 10 s in five minutes.
 */
const ISOLATION_MS = 5_000;
const ISOLATION_RESET_MS = 300_000;
/** Ends a lease without a verdict, as the end of its consumer does. */
export const LAPSE: LeaseChange = { action: 'extend', ms: 0 };

/**
 * The unsettled messages that this gateway has given to one client. It does for the SDK what a `Worker` does for itself: it extends
 * leases, reports those that run out, gives back lost responses, and lets a suspect run alone. Receipt handles do not depend on it.
 */
export class Deliveries {
  readonly #clock: Clock;
  readonly #whereabouts: () => Whereabouts;
  /** The oldest is first. */
  readonly #all = new Set<Tracked>();
  readonly #suspects = new Set<Tracked>();
  readonly #byLease = new Map<string, Tracked>();
  /** By `PushReceive.assignment`. */
  readonly #latest = new Map<string, Tracked>();
  #waitingSuspects = 0;
  #changed: Signal | null = null;
  #isolationMs = ISOLATION_MS;
  #shortenedAt = 0;

  constructor(clock: Clock, whereabouts: () => Whereabouts) {
    this.#whereabouts = whereabouts;
    this.#clock = clock;
  }

  get bytes(): number {
    return this.#byLease.size * LEASE_BYTES;
  }

  /**
   * Waits until the client may get these messages, and remembers them. False if it may not get them in time. Each broker group hands out
   * suspects by itself, and one that ends the process would cost all others an attempt.
   */
  async admit(delivery: Delivery, waitMs: number, cancelled: Signal): Promise<boolean> {
    const until = this.#clock.monotonic() + waitMs;
    if (!delivery.isSuspect) return this.#admit(delivery, until, cancelled);
    this.#waitingSuspects += 1;
    const isAdmitted = await this.#admit(delivery, until, cancelled);
    this.#waitingSuspects -= 1;
    this.#wake();
    return isAdmitted;
  }

  /** The response with an admitted delivery is about to be written. From now on it can get lost. Its leases last at least until `endsAt`. */
  sending({ source, leases: [first] }: Delivery, endsAt: number): void {
    const tracked = first && this.#byLease.get(keyOf(source, first));
    if (tracked === undefined) return;
    tracked.isSent = true;
    if (tracked.pushed !== null || tracked.isSuspect) return;
    const ms = endsAt - lapseNoticeMs(tracked.invisibleMs) - this.#clock.monotonic();
    tracked.lapseTimer = this.#clock.setTimer(Math.max(0, ms), () => this.#reportLapse(tracked, endsAt));
  }

  /** The client asks to settle or extend this message. If the cluster fails to do that, the message has not failed. */
  settling(source: string, lease: Lease, extensionMs: number = 0): void {
    const tracked = this.#byLease.get(keyOf(source, lease));
    if (tracked === undefined || tracked.lapseTimer === null) return;
    this.forget(source, [lease]);
    if (extensionMs === 0) return;
    const extended = { ...tracked, leases: [lease], invisibleMs: extensionMs };
    this.#add(extended);
    this.sending(extended, this.#clock.monotonic() + extensionMs);
  }

  stop(): void {
    for (const tracked of this.#all) if (tracked.lapseTimer !== null) this.#remove(tracked);
  }

  /** The client has settled this message, so it has got the whole response. */
  settled(source: string, lease: Lease): void {
    const tracked = this.#byLease.get(keyOf(source, lease));
    if (tracked === undefined) return;
    tracked.hasArrived = true;
    this.forget(source, [lease]);
  }

  forget(source: string, leases: readonly Lease[]): void {
    for (const lease of leases) {
      const key = keyOf(source, lease);
      const tracked = this.#byLease.get(key);
      this.#byLease.delete(key);
      if (tracked?.unsettled.delete(key) === true && tracked.unsettled.size === 0) this.#remove(tracked);
    }
  }

  /** A push consumer repeats an attempt id if it has not got the response. After a broken connection, some SDKs use a new one. */
  receiving({ assignment, attemptId, connection }: PushReceive): void {
    const previous = this.#latest.get(assignment);
    if (previous?.isSent !== true || previous.hasArrived) return;
    if (attemptId !== '' && previous.pushed?.attemptId === attemptId) this.#lapse(previous);
    else if (previous.pushed?.connection === connection && connection.isMultiplexed)
      previous.hasArrived = true;
    else previous.isFollowed = true;
  }

  /** Gives back the responses that may have been lost with this connection, or with any. They would stay hidden while the client lives. */
  interrupted(connection?: CallConnection, withArrived = false): void {
    for (const tracked of this.#all) {
      const { pushed, isSent, hasArrived } = tracked;
      if (pushed === null || !isSent || (hasArrived && !withArrived)) continue;
      if (connection === undefined || pushed.connection === connection) this.#lapse(tracked);
    }
  }

  /** To be called every few seconds. @param hasStream whether a broken connection would have been noticed by now */
  sweep(hasStream = false): void {
    const now = this.#clock.monotonic();
    if (now - this.#shortenedAt > ISOLATION_RESET_MS) this.#isolationMs = ISOLATION_MS;
    for (const tracked of this.#all) {
      if (tracked.lapseTimer !== null) continue;
      const ageMs = now - tracked.sentAt;
      if (hasStream && tracked.isFollowed && ageMs >= EXTEND_AFTER_MS) tracked.hasArrived = true;
      if (ageMs >= (tracked.pushed === null ? ISOLATION_MS : tracked.invisibleMs)) this.#remove(tracked);
      else if (ageMs >= EXTEND_AFTER_MS && !tracked.isExtended) void this.#extend(tracked);
    }
  }

  async #admit(delivery: Delivery, until: number, cancelled: Signal): Promise<boolean> {
    let hasAsked = false;
    while (!cancelled.isRaised) {
      const now = this.#clock.monotonic();
      const busyUntil = this.#busyUntil(delivery);
      if (busyUntil > now) {
        if (now >= until) return false;
        await this.#waitForChange(Math.min(busyUntil, until) - now, cancelled);
        continue;
      }
      // A push consumer settles every message, so its suspect runs until it does. Only the broker knows whether it has, elsewhere.
      const rival = delivery.isSuspect
        ? [...this.#suspects].find(({ pushed }) => pushed !== null)
        : undefined;
      if (rival === undefined) {
        this.#add(delivery);
        return true;
      }
      if (hasAsked) return false;
      hasAsked = true;
      await within(this.#clock, Math.min(until - now, ISOLATION_MS), this.#extend(rival));
    }
    return false;
  }

  /** A suspect waits for all recent messages. Other messages wait for suspects only. */
  #busyUntil({ isSuspect }: Delivery): number {
    if (!isSuspect && this.#waitingSuspects > 0) return Infinity;
    let until = -Infinity;
    for (const { sentAt, invisibleMs } of isSuspect ? this.#all : this.#suspects)
      until = Math.max(until, sentAt + Math.min(invisibleMs, this.#isolationMs));
    return until;
  }

  async #waitForChange(ms: number, cancelled: Signal): Promise<void> {
    const changed = (this.#changed ??= new Signal());
    const isolationMs = this.#isolationMs;
    await within(this.#clock, ms, Promise.race([changed.raised, cancelled.raised]));
    if (changed.isRaised || cancelled.isRaised) return;
    this.#isolationMs = Math.min(this.#isolationMs, Math.floor(isolationMs / 2));
    this.#shortenedAt = this.#clock.monotonic();
  }

  #add(delivery: Delivery): void {
    const unsettled = new Map(delivery.leases.map((lease) => [keyOf(delivery.source, lease), lease]));
    const tracked = {
      ...delivery,
      unsettled,
      sentAt: this.#clock.monotonic(),
      isSent: false,
      hasArrived: false,
      isFollowed: false,
      isExtended: false,
      lapseTimer: null,
    };
    for (const key of unsettled.keys()) this.#byLease.set(key, tracked);
    this.#all.add(tracked);
    if (tracked.isSuspect) this.#suspects.add(tracked);
    if (tracked.pushed !== null) this.#latest.set(tracked.pushed.assignment, tracked);
    for (const oldest of this.#all) {
      if (this.#byLease.size <= LEASES_MAX) break;
      if (oldest.pushed !== null && !oldest.isExtended) void this.#extend(oldest);
      this.#remove(oldest);
    }
  }

  #remove(tracked: Tracked): void {
    const assignment = tracked.pushed?.assignment ?? '';
    for (const key of tracked.unsettled.keys()) this.#byLease.delete(key);
    if (this.#latest.get(assignment) === tracked) this.#latest.delete(assignment);
    if (tracked.lapseTimer !== null) this.#clock.clearTimer(tracked.lapseTimer);
    this.#all.delete(tracked);
    this.#suspects.delete(tracked);
    this.#wake();
  }

  /** A simple consumer reports a failure by letting the time run out. If this gateway was stalled, it may not have read an acknowledgement. */
  #reportLapse(tracked: Tracked, endsAt: number): void {
    const ms = Math.floor(endsAt - this.#clock.monotonic());
    const whereabouts = this.#whereabouts();
    const action = whereabouts === 'here' ? 'start' : 'silence';
    if (ms > 0 && whereabouts !== 'doubtful')
      void tracked.settle([...tracked.unsettled.values()], { action, ms });
    this.#remove(tracked);
  }

  #lapse(tracked: Tracked): void {
    void tracked.settle([...tracked.unsettled.values()], LAPSE);
    this.#remove(tracked);
  }

  /** Also finds the messages that were settled through another gateway. */
  async #extend(tracked: Tracked): Promise<void> {
    const leases = [...tracked.unsettled.values()];
    const ms = Math.max(0, tracked.sentAt + tracked.invisibleMs - this.#clock.monotonic());
    tracked.isExtended = true;
    const results = await tracked.settle(leases, { action: 'extend', ms });
    if (results === null) tracked.isExtended = false;
    else
      this.forget(
        tracked.source,
        leases.filter((_, i) => results[i] === 'stale'),
      );
  }

  #wake(): void {
    this.#changed?.raise();
    this.#changed = null;
  }
}

function keyOf(source: string, { queueId, queueOffset, lease }: Lease): string {
  return `${lease} ${queueOffset} ${queueId} ${source}`;
}
