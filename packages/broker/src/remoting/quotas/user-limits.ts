import type { Quota } from '@ledgermq/access';
import type { Logger } from '@ledgermq/platform';
import type { QuotaEvents, QuotaOutcome } from '../../metrics/client-counters.ts';
import type { CallerConnection, CallerQuota, QuotaWaiter } from '../../service/common/caller.ts';
import { refused, type Refusal } from '../../service/common/refusal.ts';
import { NO_COST, RateLimit, type Cost, type RateLimitPorts } from './rate-limit.ts';

export interface UserLimitsPorts extends RateLimitPorts {
  readonly brokerName: string;
  readonly events: QuotaEvents;
  readonly logger: Logger;
}

/** Minimum time between two log lines about one user. */
const LOG_MS = 60_000;

/** What one user with a quota has used of one replica. */
export class UserLimits implements CallerQuota {
  readonly sends: RateLimit;
  readonly #pulls: RateLimit;
  readonly #name: string;
  readonly #ports: UserLimitsPorts;
  /** In the order of their first requests. */
  readonly #connections = new Set<CallerConnection>();
  #quota: Quota = {};
  #loggedAt = -Infinity;

  constructor(name: string, ports: UserLimitsPorts) {
    this.sends = new RateLimit(ports);
    this.#pulls = new RateLimit(ports);
    this.#name = name;
    this.#ports = ports;
  }

  /** The newest connections beyond a lower limit lose their place. */
  setQuota(quota: Quota): void {
    this.#quota = quota;
    this.sends.setRates(quota.messagesInPerSecond, quota.bytesInPerSecond);
    this.#pulls.setRates(quota.messagesOutPerSecond, quota.bytesOutPerSecond);
    for (const connection of [...this.#connections].slice(quota.connections ?? 0)) this.leave(connection);
  }

  /** Gives the connection a place unless it has one. Returns false if there is none. */
  enter(connection: CallerConnection): boolean {
    const { connections } = this.#quota;
    if (connections === undefined || this.#connections.has(connection)) return true;
    // The requests of a connection that replaces an abandoned one arrive before the end of that one is reported.
    if (this.#connections.size >= connections)
      for (const other of this.#connections) if (other.closed) this.leave(other);
    if (this.#connections.size >= connections) return false;
    this.#connections.add(connection);
    return true;
  }

  leave(connection: CallerConnection): void {
    this.#connections.delete(connection);
  }

  get pullShare(): Cost | null {
    return this.#pulls.isOpen ? this.#pulls.share : null;
  }

  pulled(messages: number, bytes: number): void {
    this.#pulls.charge(messages, bytes);
  }

  holdPull(waiter: QuotaWaiter): Refusal | null {
    if (!this.#pulls.hasRoom || !this.#pulls.wait(waiter, NO_COST)) return this.refusePull();
    this.report(`${this.#pulls.delay.rate}OutPerSecond`, 'delayed');
    return null;
  }

  refusePull(): Refusal {
    return this.refuse(`${this.#pulls.delay.rate}OutPerSecond`, 'refused');
  }

  emit(messages: number, bytes: number): Refusal | null {
    if (!this.sends.isOpen) return this.refuse(`${this.sends.delay.rate}InPerSecond`, 'refused');
    this.sends.charge(messages, bytes);
    return null;
  }

  sustain(messages: number, bytes: number): Refusal | null {
    const { messagesInPerSecond = Infinity, bytesInPerSecond = Infinity } = this.#quota;
    if (messages > messagesInPerSecond) return this.refuse('messagesInPerSecond', 'refused');
    return bytes > bytesInPerSecond ? this.refuse('bytesInPerSecond', 'refused') : null;
  }

  refuse(quota: keyof Quota, outcome: QuotaOutcome): Refusal {
    this.report(quota, outcome);
    const limit = `${quota} = ${this.#quota[quota] ?? 'unlimited'}`;
    return refused(
      'limit',
      `[QUOTA]user ${this.#name} is over its quota on ${this.#ports.brokerName} (${limit})`,
    );
  }

  report(quota: keyof Quota, outcome: QuotaOutcome): void {
    const { events, logger, clock, brokerName } = this.#ports;
    events.add(quota, outcome);
    const now = clock.monotonic();
    if (now - this.#loggedAt < LOG_MS) return;
    this.#loggedAt = now;
    logger.warn('a user is over its quota', { user: this.#name, brokerName, quota, outcome });
  }

  stop(): void {
    this.sends.stop();
    this.#pulls.stop();
  }
}
