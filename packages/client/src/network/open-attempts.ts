import type { Clock } from '@ledgermq/platform';
import { peekCode, ResponseCode, type Frame } from '@ledgermq/protocol';
import type { BrokerConnections } from './broker-connections.ts';
import type { HedgePolicy } from './hedge-policy.ts';
import type { RouteCache } from './route-cache.ts';
import { afterSilence } from './silence.ts';

/** A pending send to one replica. */
export interface OpenAttempt {
  readonly topic: string;
  readonly brokerName: string;
  readonly address: string;
  /** The master according to the route at the start. */
  readonly master: string | null;
  /** Monotonic time. */
  readonly startedAt: number;
  /** Time in which a large frame may still be on its way, so that no response can be expected. Default 0. */
  readonly transferMs?: number;
  /** The send should also go to another replica. This attempt stays open: the first response counts. */
  onSilence(): void;
}

export interface OpenAttemptsPorts {
  readonly connections: Pick<BrokerConnections, 'peek' | 'noteSilence' | 'isSilent'>;
  readonly routes: Pick<RouteCache, 'masterOf' | 'refresh'>;
  readonly hedging: HedgePolicy;
  readonly clock: Clock;
  /** Timeout of one attempt, ms. */
  readonly timeoutMs: number;
}

/** Interval for checking unresponsive servers, and their routes. */
const LOOK_MS = 50;
/** A broker group counts as overloaded for this long after it has said so. */
const OVERLOADED_MS = 10_000;
/** An overloaded master may let a send wait about this long before it starts to store it. */
const QUEUEING_MS = 3_000;

/**
 * Monitors pending attempts. A single timer serves all of them, so the cost per send is negligible.
 *
 * A second attempt is made if the server has not responded to anything for longer than usual and `hedging` allows it, or
 * if nothing indicates an overload: another replica has become master meanwhile, or only a replica other than the master is silent.
 */
export class OpenAttempts {
  readonly #ports: OpenAttemptsPorts;
  /** In the order of their start. */
  readonly #open: Set<OpenAttempt> = new Set();
  /** By replica, the last attempt that got a slow response. Times are monotonic. */
  readonly #slow: Map<string, { readonly startedAt: number; readonly answeredAt: number }> = new Map();
  /** By broker group, the monotonic time of its last refusal for overload. */
  readonly #overloadedAt: Map<string, number> = new Map();
  /** Null if no timer is running. */
  #stopTimer: (() => void) | null = null;
  #stopped = false;

  constructor(ports: OpenAttemptsPorts) {
    this.#ports = ports;
  }

  add(attempt: OpenAttempt): void {
    this.#open.add(attempt);
    if (this.#stopTimer === null) this.#lookIn(this.#limitMs());
  }

  delete(attempt: OpenAttempt): void {
    this.#open.delete(attempt);
  }

  /** A rejection may have overtaken earlier attempts, so it says nothing about them. */
  answered({ address, startedAt }: OpenAttempt, response: Frame, now: number): void {
    if (now - startedAt > LOOK_MS && peekCode(response) !== ResponseCode.SYSTEM_BUSY)
      this.#slow.set(address, { startedAt, answeredAt: now });
  }

  /** When the timeout of an attempt began. It does not run while the replica answers earlier ones: a copy would join the same queue. */
  timedFrom({ address, startedAt }: OpenAttempt): number {
    const ahead = this.#slow.get(address);
    return ahead !== undefined && ahead.startedAt <= startedAt
      ? Math.max(startedAt, ahead.answeredAt)
      : startedAt;
  }

  overloaded({ brokerName }: OpenAttempt, now: number): void {
    this.#overloadedAt.set(brokerName, now);
  }

  /** Time that an attempt gets in addition at an overloaded group. To give up on a master that works would make the outcome unknown. */
  queueingMs({ brokerName, startedAt }: OpenAttempt): number {
    const at = this.#overloadedAt.get(brokerName);
    return at !== undefined && startedAt - at < OVERLOADED_MS
      ? Math.min(QUEUEING_MS, this.#ports.timeoutMs)
      : 0;
  }

  stop(): void {
    this.#stopped = true;
    this.#stopTimer?.();
    this.#stopTimer = null;
  }

  #limitMs(): number {
    return this.#ports.hedging.limitMs(this.#ports.timeoutMs);
  }

  #lookIn(ms: number): void {
    if (this.#stopped) return;
    this.#stopTimer = afterSilence(this.#ports.clock, ms, () => {
      this.#stopTimer = null;
      this.#look();
    });
  }

  #look(): void {
    const { clock, routes } = this.#ports;
    const limitMs = this.#limitMs();
    const now = clock.monotonic();
    const topics = new Set<string>();
    for (const attempt of this.#open) {
      const age = now - attempt.startedAt;
      if (age < limitMs) {
        this.#lookIn(topics.size > 0 ? LOOK_MS : Math.max(LOOK_MS, limitMs - age));
        break;
      }
      if (this.#shouldHedge(attempt, now, limitMs, topics)) {
        this.#open.delete(attempt);
        attempt.onSilence();
      }
    }
    if (this.#stopTimer === null && this.#open.size > 0) this.#lookIn(LOOK_MS);
    for (const topic of topics) void routes.refresh(topic).catch(() => null);
  }

  /** Adds the topic to those whose routes need a refresh if the replica does not respond. */
  #shouldHedge(attempt: OpenAttempt, now: number, limitMs: number, topics: Set<string>): boolean {
    const { connections, routes, hedging, timeoutMs } = this.#ports;
    const { address, brokerName, startedAt, transferMs = 0 } = attempt;
    const toMaster = address === attempt.master;
    const connection = connections.peek(address);
    // If the connection is closed, the attempt has already been notified.
    if (connection === null) return false;
    const master = routes.masterOf(brokerName);
    const masterIsElsewhere = master !== null && master !== address;
    if (toMaster && masterIsElsewhere) return true;
    const silentMs = now - Math.max(startedAt, connection.lastReceivedMs);
    // Another replica forwards to the master or waits for one, which may take as long as an election.
    if (silentMs < (toMaster ? limitMs : timeoutMs / 2)) return false;
    topics.add(attempt.topic);
    if (silentMs < transferMs + this.queueingMs(attempt)) return false;
    if (toMaster) connections.noteSilence(address);
    // The replica is at fault and the master is not overloaded, so the limit on second attempts does not apply.
    else if (masterIsElsewhere && this.#mayRespond(master, attempt)) return true;
    return hedging.tryHedge();
  }

  /** Unless the master is new, the send has already tried it: without a connection it is then unreachable. */
  #mayRespond(master: string, attempt: OpenAttempt): boolean {
    const { connections } = this.#ports;
    return connections.peek(master) === null ? master !== attempt.master : !connections.isSilent(master);
  }
}
