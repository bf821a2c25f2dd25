import type { Clock, TimerHandle } from '@ledgermq/platform';
import { untilBeat } from '@ledgermq/platform/internal';
import type { Network, SocketPort } from './ports.ts';

/** The connection that a `Liveness` watches. */
export interface Watched {
  /** The IP address at which it ends. A name might lead to another machine by now. */
  readonly host: string;
  readonly port: number;
  /** Time without any sign of the peer's machine after which the connection is lost, ms. */
  readonly timeoutMs: number;
  /** False if the peer does not respond to pings, so that only its machine can be checked. */
  readonly responds: boolean;
  /** Asks the peer for a response. Returns false if none is due, so that silence means nothing. */
  ping(): boolean;
  /** Called at most once. The watch has stopped. */
  onLost(reason: string): void;
}

export interface LivenessPorts {
  readonly clock: Pick<Clock, 'now' | 'setTimer' | 'clearTimer'>;
  /** Plain TCP, because a TLS handshake needs the peer's process. */
  readonly network: Pick<Network, 'connect'>;
}

/** The timeout between the servers of a broker group, ms. */
export const GROUP_LIVENESS_MS = 2_000;
/** The timeout for clients and name servers, which may be far away, ms. */
export const REMOTE_LIVENESS_MS = 5_000;

/** Time is counted in ticks, so that a stall of this process counts as one. */
const TICKS_PER_TIMEOUT = 8;
/** The peer is pinged after this many ticks of silence. Each further one checks its machine. */
const PING_TICKS = 4;
/** Until the first ping, this many ticks pass at once, to wake the process less often. The first such step may be short. */
const QUIET_TICKS = 2;
/** Limit for silence although the machine is reachable: a proxy may accept connections for a peer that is gone. */
const UNANSWERED_MS_MAX = 60_000;

/**
 * Notices that a connection leads nowhere, which TCP reports only after 15 minutes.
 *
 * Silence alone does not show that: the peer may be stalled, apply back-pressure, or be receiving a large frame. Its kernel still
 * accepts connections then. So a connection is lost when its peer is silent and new connections to the same address fail too.
 */
export class Liveness {
  readonly #watched: Watched;
  readonly #network: LivenessPorts['network'];
  readonly #clock: LivenessPorts['clock'];
  #timer: TimerHandle;
  /** Attempts to connect that are in progress. */
  #checks: SocketPort[] = [];
  /** Ticks since the last sign of the peer or its machine. */
  #silentTicks = 0;
  /** Ticks since the last sign of the peer itself. */
  #unansweredTicks = 0;
  #stopped = false;

  constructor(watched: Watched, { clock, network }: LivenessPorts) {
    this.#watched = watched;
    this.#network = network;
    this.#clock = clock;
    this.#timer = this.#arm();
  }

  /** Must be called when data arrives. */
  heard(): void {
    const wasPinged = this.#unansweredTicks >= PING_TICKS;
    this.#silentTicks = 0;
    this.#unansweredTicks = 0;
    if (!wasPinged || this.#stopped) return;
    // A single tick would move all further pings off the beat, and wake both processes for them alone.
    this.#clock.clearTimer(this.#timer);
    this.#timer = this.#arm();
  }

  /** Idempotent. */
  stop(): void {
    this.#stopped = true;
    this.#clock.clearTimer(this.#timer);
    this.#endChecks();
  }

  #arm(): TimerHandle {
    const ticks = this.#unansweredTicks + QUIET_TICKS <= PING_TICKS ? QUIET_TICKS : 1;
    const waitMs = untilBeat(this.#clock, (ticks * this.#watched.timeoutMs) / TICKS_PER_TIMEOUT);
    return this.#clock.setTimer(waitMs, () => this.#tick(ticks));
  }

  #tick(ticks: number): void {
    const { timeoutMs, responds } = this.#watched;
    if (this.#silentTicks === 0) this.#endChecks();
    this.#silentTicks += ticks;
    this.#unansweredTicks += ticks;
    this.#timer = this.#arm();
    if (this.#silentTicks >= TICKS_PER_TIMEOUT) {
      this.#lose(`was unreachable for ${timeoutMs} ms`);
    } else if (responds && (this.#unansweredTicks * timeoutMs) / TICKS_PER_TIMEOUT >= UNANSWERED_MS_MAX) {
      this.#lose(`did not respond for ${UNANSWERED_MS_MAX} ms`);
    } else if (this.#silentTicks === PING_TICKS) {
      if (!this.#watched.ping()) this.heard();
    } else if (this.#silentTicks > PING_TICKS) {
      this.#check();
    }
  }

  /** Earlier attempts continue, in case the link is slow; a new one helps if packets were lost. */
  #check(): void {
    const socket = this.#network.connect(this.#watched.host, this.#watched.port);
    this.#checks.push(socket);
    socket.on('error', () => undefined);
    socket.on('connect', () => {
      this.#silentTicks = 0;
      this.#endChecks();
    });
  }

  #endChecks(): void {
    if (this.#checks.length === 0) return;
    for (const socket of this.#checks) socket.destroy();
    this.#checks = [];
  }

  #lose(reason: string): void {
    this.stop();
    this.#watched.onLost(reason);
  }
}
