import { untilBeat, type Clock, type TimerHandle } from '@ledgermq/platform';
import type { ProbeEvents } from './probe.ts';

/** The connection that a `Liveness` watches. */
export interface Watched {
  /** Time without any sign of the peer's machine after which the connection is lost, ms. */
  readonly timeoutMs: number;
  /** Moves the ticks off the beat that all timers share. Default 0. */
  readonly phaseMs?: number;
  /** How many probes the peer must answer while this connection stays silent; at least `ANSWERS_MIN`. */
  answersNeeded(): number;
  /** Whether a probe costs the peer a TLS handshake. */
  readonly hasTls: boolean;
  /** The time for which no ping will be due, ms. If it is positive, it replaces the ticks before the next ping. */
  restMs?(): number;
  /** Asks the peer for a response. Returns false if none is due, so that silence means nothing. */
  ping(): boolean;
  /** Asks the peer over another connection. Returns a function after which no event follows. */
  probe(events: ProbeEvents): () => void;
  /** Called at most once. The watch has stopped. `isEarly`: it seems forgotten soon after it was opened, so it may only be slow. */
  onLost(reason: string, isEarly: boolean): void;
}

type LivenessClock = Pick<Clock, 'now' | 'setTimer' | 'clearTimer'>;

/** The timeout between the servers of a broker group, ms. */
export const GROUP_LIVENESS_MS = 2_000;
/** The timeout for clients and name servers, which may be far away, ms. */
export const REMOTE_LIVENESS_MS = 5_000;
/** The longest time between two requests with which an idle consumer checks a master, ms. They make pings needless on their whole way. */
export const CHECK_INTERVAL_MS = 4_000;
/** In the response to LEDGERMQ_WATCH_MASTER: for how long the replica has known no master, ms. 0 if it knows one. */
export const MASTERLESS_FIELD = 'masterlessMs';
/** One answer proves nothing: a peer that wakes from a stall may read the probe first. */
export const ANSWERS_MIN = 2;

/** Time is counted in ticks, so that a stall of this process counts as one. */
const TICKS_PER_TIMEOUT = 8;
/** The peer is pinged after this many ticks of silence. Each further one probes it. */
const PING_TICKS = 4;
/** Until the first ping, this many ticks pass at once, to wake the process less often. The first such step may be short. */
const QUIET_TICKS = 2;
/** From the answer to a probe until the next probe. */
const GRACE_TICKS = 2;
/** Time for a probe, also when it is no longer needed: a server warns of a TLS handshake that is broken off. */
const PROBE_TICKS = 16;
/** With TLS, a peer that has lately been late by up to this gets that time before a probe. Handshakes would make it slower still. */
const LATE_TICKS = 4;
/** How long a late answer counts. */
const LATELY_TICKS = 32;
/** After `hurry`: from the ping to the first probe, and from each answer to the next probe or to the loss. */
const HURRIED_MS = 150;
/** Limit for silence although the machine is reachable: a proxy may accept connections for a peer that is gone. */
const UNANSWERED_MS_MAX = 60_000;

/**
 * Notices that a connection leads nowhere, which TCP reports only after 15 minutes.
 *
 * Silence alone does not show that, because the peer may be stalled. So it is probed over another connection. The silent one is lost if the
 * peer's machine is unreachable, or if its process answers there: a NAT or firewall has forgotten this connection then. That rests on the
 * peer's promise to send something while it receives a large frame or applies back-pressure.
 */
export class Liveness {
  readonly #watched: Watched;
  readonly #clock: LivenessClock;
  readonly #beat: Pick<Clock, 'now'>;
  #timer: TimerHandle;
  /** The functions that end the probes in progress, with the tick at which each is given up. */
  readonly #probes = new Map<() => void, number>();
  #ticks = 0;
  /** Changes with each sign of the peer's process. Probes from before it count no more. */
  #round = 0;
  /** Probes that were answered during this silence. */
  #answers = 0;
  /** Ticks since the last sign of the peer or its machine. */
  #silentTicks = 0;
  /** Ticks since the last sign of the peer itself. */
  #unansweredTicks = 0;
  #slowUntilTick = 0;
  /** Whether `hurry` was called during this silence. */
  #isHurried = false;
  #hurriedTimer: TimerHandle | null = null;
  #stopped = false;

  constructor(watched: Watched, clock: LivenessClock) {
    this.#watched = watched;
    this.#clock = clock;
    this.#beat = { now: () => clock.now() + (watched.phaseMs ?? 0) };
    this.#timer = this.#arm();
  }

  /** Whether the peer was pinged, and is still silent. */
  get overdue(): boolean {
    return this.#unansweredTicks >= PING_TICKS;
  }

  /** Whether the peer has let a whole tick pass since its ping. `overdue` also holds during each ordinary round trip. */
  get stalled(): boolean {
    return this.#unansweredTicks > PING_TICKS;
  }

  /** Must be called when data arrives. */
  heard(): void {
    const wasPinged = this.overdue;
    if (wasPinged && this.#isLate && this.#watched.hasTls) this.#slowUntilTick = this.#ticks + LATELY_TICKS;
    this.#silentTicks = 0;
    this.#unansweredTicks = 0;
    if (!wasPinged || this.#stopped) return;
    this.#answers = 0;
    this.#round += 1;
    this.#endHurry();
    // A single tick would move all further pings off the beat, and wake both processes for them alone.
    this.#clock.clearTimer(this.#timer);
    this.#timer = this.#arm();
  }

  /** Must be called when the rest has become shorter. */
  wake(): void {
    if (this.overdue || this.#stopped) return;
    this.#clock.clearTimer(this.#timer);
    this.#timer = this.#armPing(this.#watched.restMs?.() ?? 0);
  }

  /**
   * Makes up for a rest: pings now, and probes with short pauses. A forgotten connection is then lost after half a second and four round
   * trips. A peer that is unreachable or stalled keeps all its time. With TLS the first probe is not hurried, or a server that is merely
   * slow would get a handshake for every connection of every idle client.
   */
  hurry(): void {
    if (this.#stopped || this.#isHurried) return;
    if (!this.overdue) {
      this.#clock.clearTimer(this.#timer);
      this.#tick(PING_TICKS - this.#unansweredTicks);
    }
    this.#isHurried = this.overdue && this.#ticks >= this.#slowUntilTick;
    if (this.#isHurried && !this.#watched.hasTls) this.#hurryOn();
  }

  /** Idempotent. */
  stop(): void {
    this.#stopped = true;
    this.#clock.clearTimer(this.#timer);
    this.#endHurry();
    this.#endProbes(Infinity);
  }

  get #isLate(): boolean {
    return this.#unansweredTicks > PING_TICKS && this.#unansweredTicks <= PING_TICKS + LATE_TICKS;
  }

  get #isForgotten(): boolean {
    return this.#answers >= this.#watched.answersNeeded();
  }

  #arm(): TimerHandle {
    const restMs = this.#unansweredTicks === 0 ? (this.#watched.restMs?.() ?? 0) : 0;
    // A rest may end early, and the ping must then be no later than without it.
    if (restMs > 0) return this.#armPing(Math.min(restMs, this.#watched.timeoutMs / 2));
    // A rest ends off the beat, which must not bring a handshake forward.
    if (this.#watched.hasTls && this.#unansweredTicks === PING_TICKS)
      return this.#clock.setTimer(this.#watched.timeoutMs / TICKS_PER_TIMEOUT, () => this.#tick(1));
    const ticks = this.#unansweredTicks + QUIET_TICKS <= PING_TICKS ? QUIET_TICKS : 1;
    const waitMs = untilBeat(this.#beat, (ticks * this.#watched.timeoutMs) / TICKS_PER_TIMEOUT);
    return this.#clock.setTimer(waitMs, () => this.#tick(ticks));
  }

  #armPing(waitMs: number): TimerHandle {
    return this.#clock.setTimer(waitMs, () => this.#tick(PING_TICKS - this.#unansweredTicks));
  }

  #tick(ticks: number): void {
    const { timeoutMs } = this.#watched;
    this.#ticks += ticks;
    this.#endProbes(this.#ticks);
    this.#unansweredTicks += ticks;
    this.#timer = this.#arm();
    if (this.#isLate && this.#ticks < this.#slowUntilTick) return;
    this.#silentTicks += ticks;
    if (this.#isForgotten) {
      this.#loseForgotten();
    } else if (this.#silentTicks >= TICKS_PER_TIMEOUT) {
      this.#lose(`was unreachable for ${timeoutMs} ms`);
    } else if ((this.#unansweredTicks * timeoutMs) / TICKS_PER_TIMEOUT >= UNANSWERED_MS_MAX) {
      this.#lose(`did not respond for ${UNANSWERED_MS_MAX} ms`);
    } else if (this.#silentTicks === PING_TICKS) {
      if (!this.#watched.ping() && this.#unansweredTicks === PING_TICKS) this.heard();
    } else if (this.#silentTicks > PING_TICKS) {
      this.#probe();
    }
  }

  #hurryOn(): void {
    this.#endHurry();
    this.#isHurried = true;
    this.#hurriedTimer = this.#clock.setTimer(HURRIED_MS, () => {
      if (this.#isForgotten) this.#loseForgotten();
      else this.#probe();
    });
  }

  #endHurry(): void {
    if (this.#hurriedTimer !== null) this.#clock.clearTimer(this.#hurriedTimer);
    this.#hurriedTimer = null;
    this.#isHurried = false;
  }

  /** Earlier attempts continue, in case the link is slow; a new one helps if packets were lost. */
  #probe(): void {
    const round = this.#round;
    const end = this.#watched.probe({
      isNeeded: () => round === this.#round,
      onReached: () => {
        if (round === this.#round) this.#silentTicks = 0;
      },
      onAnswer: () => {
        this.#probes.delete(end);
        end();
        if (round !== this.#round) return;
        this.#round += 1;
        this.#answers += 1;
        this.#silentTicks = PING_TICKS + 1 - GRACE_TICKS;
        if (this.#isHurried) this.#hurryOn();
      },
    });
    this.#probes.set(end, this.#ticks + PROBE_TICKS);
  }

  #endProbes(untilTick: number): void {
    for (const [end, tick] of this.#probes) {
      if (tick > untilTick) return;
      this.#probes.delete(end);
      end();
    }
  }

  #loseForgotten(): void {
    const isEarly = this.#ticks - this.#unansweredTicks <= TICKS_PER_TIMEOUT;
    this.#lose('answers on another connection, but not on this one', isEarly);
  }

  #lose(reason: string, isEarly = false): void {
    this.stop();
    this.#watched.onLost(reason, isEarly);
  }
}
