import type { ClientConfig } from '../options/config.ts';
import type { HealthCause } from './consumer-health.ts';
import type { Fault } from './fault.ts';

/** A fault that returns within this time is flapping, and counts as over only when it has stayed away this long. */
const CALM_MS = 60_000;
/** Reasons in one text. */
const REASONS_MAX = 4;

/** Null for the causes that the application has chosen, or that are normal. */
const WARNINGS: Readonly<Record<HealthCause, string | null>> = {
  unreachable: 'the consumer cannot reach its brokers',
  unavailable: 'a broker group does not serve the consumer',
  'access-denied': 'the brokers refuse this client',
  refused: 'a broker refuses the consumer',
  'no-name-server': 'the consumer cannot reach the name servers',
  paused: 'the consumer group is paused',
  throttled: 'the consumer group is throttled',
  'no-topic': 'topics do not exist yet, waiting for them',
  suspended: null,
  'no-queues': null,
};

/** A warning whose recovery has not been logged yet. */
interface Warning {
  readonly cause: HealthCause;
  readonly keys: readonly string[];
  readonly isFlapping: boolean;
  readonly at: number;
  /** When one of its faults was last seen. */
  seenAt: number;
}

/** The reasons of faults as one text of limited length. Of those with one key, the first speaks for all. */
export function reasonsOf(faults: readonly Fault[]): string {
  const byKey = new Map<string, string>();
  for (const { key, reason } of faults) if (!byKey.has(key)) byKey.set(key, reason);
  const reasons = [...byKey.values()];
  const more = reasons.length > REASONS_MAX ? [`and ${reasons.length - REASONS_MAX} more`] : [];
  return [...reasons.slice(0, REASONS_MAX), ...more].join('; ');
}

/**
 * Logs one warning when faults begin to last, and one line when they are over, however long that takes and however many queues they
 * concern. A fault that comes and goes gets a second warning, and then none until it has stayed away for a minute.
 */
export class FaultLog {
  readonly #config: Pick<ClientConfig, 'logger' | 'logRecovery'> & { readonly consumerGroup: string };
  readonly #open: Set<Warning> = new Set();
  /** When the faults that ended during the last minute did so, by key. */
  readonly #endedAt: Map<string, number> = new Map();

  constructor(config: Pick<ClientConfig, 'logger' | 'logRecovery'> & { readonly consumerGroup: string }) {
    this.#config = config;
  }

  /** @param faults all current ones, the gravest first */
  update(faults: readonly Fault[], now: number): void {
    const logged = faults.filter(({ cause }) => WARNINGS[cause] !== null);
    for (const [key, at] of this.#endedAt) if (now - at > CALM_MS) this.#endedAt.delete(key);
    for (const warning of this.#open) {
      if (logged.some(({ key }) => warning.keys.includes(key))) warning.seenAt = now;
      else if (!warning.isFlapping || now - warning.seenAt >= CALM_MS) this.#recovered(warning, now);
    }
    const told = new Set([...this.#open].flatMap(({ keys }) => keys));
    let untold = logged.filter(({ key }) => !told.has(key));
    for (let first = untold.find(isLasting); first !== undefined; first = untold.find(isLasting)) {
      // The broker groups of a cluster fail together, but not at the same tick.
      const kind = kindOf(first);
      const keys = new Set(untold.filter((fault) => kindOf(fault) === kind).map(({ key }) => key));
      this.#warn(
        first.cause,
        untold.filter(({ key }) => keys.has(key)),
        now,
      );
      untold = untold.filter(({ key }) => !keys.has(key));
    }
  }

  #warn(cause: HealthCause, faults: readonly Fault[], now: number): void {
    const { logger, consumerGroup } = this.#config;
    const keys = [...new Set(faults.map(({ key }) => key))];
    const isFlapping = keys.some((key) => this.#endedAt.has(key));
    this.#open.add({ cause, keys, isFlapping, at: now, seenAt: now });
    const details = {
      consumerGroup,
      cause,
      reason: reasonsOf(faults),
      ...(cause === 'no-topic' && { topics: [...new Set(faults.map(({ topic }) => topic))] }),
      ...(isFlapping && { flapping: 'nothing more is logged of this until it has stayed away for a minute' }),
    };
    logger[cause === 'access-denied' ? 'error' : 'warn'](details, WARNINGS[cause] ?? cause);
  }

  #recovered(warning: Warning, now: number): void {
    const { cause, keys, at, seenAt } = warning;
    const { logRecovery, consumerGroup } = this.#config;
    this.#open.delete(warning);
    for (const key of keys) this.#endedAt.set(key, now);
    logRecovery({ consumerGroup, cause, ms: Math.round(seenAt - at) }, 'the consumer has recovered');
  }
}

function isLasting(fault: Fault): boolean {
  return fault.isLasting;
}

function kindOf({ cause }: Fault): HealthCause {
  return cause === 'unavailable' ? 'unreachable' : cause;
}
