import type { Clock } from '@ledgermq/platform';
import { RepeatingTimer } from '@ledgermq/protocol/net';
import { asError } from '../errors.ts';
import type { ClientCore } from '../network/client-core.ts';
import type { ClientConfig } from '../options/config.ts';
import { ClusterWatch, type Source } from './cluster-watch.ts';
import type { ConsumerHealth, HealthCause, HealthState } from './consumer-health.ts';
import { FaultLog, reasonsOf } from './fault-log.ts';
import { outageKey, type Fault } from './fault.ts';

const TICK_MS = 1_000;
/** A tick that comes later than this shows that the event loop was blocked. */
const LATE_MS = 1_500;
/** What such a tick counts for. A process that reads no responses must not blame the brokers, but must still notice an outage. */
const BLOCKED_TICK_MS = 500;

/** An outage is dated back by at most this much, which leaves the other replicas two seconds to show that they serve. It counts at the third tick. */
const DOUBT_MS_MAX = 3_100;

/** The gravest first. */
const FAILURES: readonly HealthCause[] = [
  'unreachable',
  'unavailable',
  'access-denied',
  'refused',
  'no-name-server',
];
const CAUSES: readonly HealthCause[] = [
  ...FAILURES,
  'paused',
  'no-topic',
  'throttled',
  'suspended',
  'no-queues',
];

const SUSPENDED: Fault = {
  cause: 'suspended',
  key: 'suspended',
  reason: 'the application has called suspend',
  isLasting: true,
};

export interface HealthPorts {
  readonly config: ClientConfig & { readonly consumerGroup: string };
  readonly core: ClientCore;
  readonly clock: Clock;
  /** The subscribed topics. */
  readonly topics: () => readonly string[];
  /** The faults that the requests of the consumer show. */
  readonly faults: () => readonly Fault[];
  readonly onChange: (health: ConsumerHealth) => void;
}

/**
 * Knows whether a consumer works, and tells the log and the application when that changes. Once a second it collects the current faults
 * from the routes, the connections and the consumer's own requests. Only lasting ones count, so that a failover or a deploy changes
 * nothing. See docs/decisions/0099-a-consumer-says-why.md.
 */
export class HealthMonitor {
  readonly #ports: HealthPorts;
  readonly #cluster: ClusterWatch;
  readonly #log: FaultLog;
  #phase: 'idle' | 'starting' | 'started' | 'stopped' = 'idle';
  /** Why the consumer has not started. */
  #obstacle = 'the consumer has not found the cluster yet';
  #health: ConsumerHealth;
  #faults: readonly Fault[] = [];
  /** The keys of the lasting faults, as one text. */
  #keys = '';
  #isSuspended = false;
  /** Runs only during a start. Afterwards the consumer's own timer calls `tick`. */
  #timer: RepeatingTimer | null = null;
  /** The time for which the event loop has run, ms. */
  #now = 0;
  #tickedAt = 0;

  constructor(ports: HealthPorts) {
    this.#ports = ports;
    this.#cluster = new ClusterWatch(ports.core, ports.topics);
    this.#log = new FaultLog(ports.config);
    this.#health = Object.freeze({
      state: 'starting',
      cause: null,
      reason: this.#obstacle,
      since: ports.clock.now(),
    });
  }

  get current(): ConsumerHealth {
    return this.#health;
  }

  /** Whether the broker group is out, perhaps only for a failover. The warning about a lasting outage stands for its consequences. */
  isOut(brokerName: string): boolean {
    return this.#faults.some(({ key }) => key === outageKey(brokerName));
  }

  /** A lookup of the start has failed, and will be repeated. */
  waitsFor(error: unknown): void {
    if (this.#phase === 'idle') this.startFailed(error);
  }

  startFailed(error: unknown): void {
    this.#obstacle = asError(error).message;
    this.#enter('idle');
  }

  /** The name servers have answered, and the start goes on with the brokers. */
  foundCluster(): void {
    this.#obstacle = 'waiting for the first answers of the brokers';
    this.#tickedAt = this.#ports.clock.monotonic();
    this.#enter('starting');
  }

  started(): void {
    this.#enter('started');
  }

  stopped(): void {
    this.#enter('stopped');
  }

  setSuspended(isSuspended: boolean): void {
    this.#isSuspended = isSuspended;
    if (this.#phase === 'started') this.#judge();
  }

  /** The replica at this address has probably not served as master since this monotonic time. */
  doubt(address: string, since: number): void {
    const agoMs = Math.min(this.#tickedAt - since, DOUBT_MS_MAX);
    this.#cluster.doubt(address, this.#now - agoMs);
  }

  /** Must be called every second after the start. */
  tick(): void {
    if (this.#phase === 'stopped') return;
    const now = this.#ports.clock.monotonic();
    const ms = now - this.#tickedAt;
    this.#now += ms > LATE_MS ? BLOCKED_TICK_MS : ms;
    this.#tickedAt = now;
    // The probes of this tick cannot have been answered yet, so it is judged first.
    const requestFaults = this.#judge();
    if (this.#health.state !== 'stopped') this.#cluster.tick(this.#now, requestFaults);
  }

  #enter(phase: 'idle' | 'starting' | 'started' | 'stopped'): void {
    if (this.#phase === 'stopped') return;
    this.#phase = phase;
    this.#timer?.stop();
    this.#timer =
      phase === 'starting' ? new RepeatingTimer(this.#ports.clock, TICK_MS, () => this.tick()) : null;
    if (phase === 'started') {
      this.#judge();
      return;
    }
    this.#faults = [];
    if (phase === 'stopped') this.#publish('stopped', [], 'shutdown was called');
    else this.#publish('starting', [], this.#obstacle);
  }

  /** Returns the faults of the consumer's requests. */
  #judge(): Fault[] {
    const requestFaults = this.#ports.faults().filter((fault) => this.#cluster.concerns(fault));
    const faults = [
      ...this.#cluster.faults(this.#now),
      ...requestFaults,
      ...(this.#isSuspended ? [SUSPENDED] : []),
    ];
    faults.sort((a, b) => CAUSES.indexOf(a.cause) - CAUSES.indexOf(b.cause));
    // Any other fault explains better why there are no queues.
    if (faults.length > 1 && faults.at(-1)?.cause === 'no-queues') faults.pop();
    this.#faults = faults;
    this.#log.update(faults, this.#now);
    if (this.#phase === 'stopped') return [];
    const lastingKeys = new Set(faults.filter(({ isLasting }) => isLasting).map(({ key }) => key));
    const lasting = faults.filter(({ key }) => lastingKeys.has(key));
    const state = stateOf(lasting, this.#cluster.sources());
    const isBroken = state === 'degraded' || state === 'failing';
    // A probe must not take a consumer for ready whose first attempts are still failing.
    const isUntried =
      this.#health.state === 'starting' &&
      !isBroken &&
      (lasting.length < faults.length || !this.#cluster.wasReached);
    if (this.#phase === 'started' && !isUntried) this.#publish(state, lasting, reasonsOf(lasting));
    else this.#publish('starting', [], isBroken ? reasonsOf(lasting) : this.#obstacle);
    return requestFaults;
  }

  #publish(state: HealthState, faults: readonly Fault[], reason: string): void {
    const before = this.#health;
    const cause = faults[0]?.cause ?? null;
    const keys = [...new Set(faults.map(({ key }) => key))].sort().join();
    const hasChanged = state !== before.state || cause !== before.cause || keys !== this.#keys;
    if (!hasChanged && reason === before.reason) return;
    const since = state === before.state ? before.since : this.#ports.clock.now();
    this.#health = Object.freeze({ state, cause, reason, since });
    this.#keys = keys;
    if (hasChanged) this.#ports.onChange(this.#health);
  }
}

function stateOf(faults: readonly Fault[], sources: readonly Source[]): HealthState {
  if (faults.length === 0) return 'running';
  if (!faults.some(({ cause }) => FAILURES.includes(cause))) return 'waiting';
  const stopping = (source: Source): Fault[] =>
    faults.filter(
      ({ topic = source.topic, brokerName = source.brokerName, isHarmless = false }) =>
        !isHarmless && topic === source.topic && brokerName === source.brokerName,
    );
  const stops = sources.map(stopping);
  const isFailing =
    stops.every((some) => some.length > 0) && stops.flat().some(({ cause }) => FAILURES.includes(cause));
  return isFailing ? 'failing' : 'degraded';
}
