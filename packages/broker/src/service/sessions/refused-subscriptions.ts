import { ThrottledWarnings } from '@ledgermq/platform';
import { isSystemGroup, type RefusedSubscription } from '@ledgermq/protocol';
import { machineLimits } from '../../machine/machine-limits.ts';
import { pairKey } from '../../machine/table.ts';
import type { Refusal, RefusalReason } from '../common/refusal.ts';
import type { ServiceContext } from '../common/service-context.ts';

const KEPT_MAX = 100;
/** Kubernetes restarts a process that keeps failing every five minutes. */
const KEPT_MS = 330_000;
const REASON_LENGTH_MAX = 300;
/** Refusals that end with the next heartbeat. */
const PASSING: ReadonlySet<RefusalReason> = new Set(['subscription-missing', 'subscription-outdated']);

/**
 * The consumers that get nothing until their code or the cluster's configuration changes. Many clients retry for ever, and write the
 * refusal only to a log file of their own, so the broker logs it too and remembers it for `ledgermq doctor`.
 */
export class RefusedSubscriptions {
  readonly #clock: ServiceContext['clock'];
  readonly #warnings: ThrottledWarnings;
  /** By `pairKey`; the latest is last. */
  readonly #refused = new Map<string, Omit<RefusedSubscription, 'agoMs'> & { readonly at: number }>();

  constructor({ clock, logger }: Pick<ServiceContext, 'clock' | 'logger'>) {
    this.#clock = clock;
    this.#warnings = new ThrottledWarnings(logger, clock);
  }

  /** @param wanted has an empty topic if the refusal concerns all topics of the consumer */
  note(wanted: { readonly group: string; readonly topic: string }, { reason: kind, remark }: Refusal): void {
    // Tools search with filters that their users have typed.
    if (PASSING.has(kind) || isSystemGroup(wanted.group)) return;
    const group = wanted.group.slice(0, machineLimits.nameBytesMax);
    const topic = wanted.topic.slice(0, machineLimits.nameBytesMax);
    const fields = { group, topic, reason: remark.slice(0, REASON_LENGTH_MAX) };
    const key = pairKey(group, topic);
    this.#refused.delete(key);
    this.#refused.set(key, { ...fields, at: this.#clock.monotonic() });
    const [oldest = key] = this.#refused.keys();
    if (this.#refused.size > KEPT_MAX) this.#refused.delete(oldest);
    const logged = { consumerGroup: group, topic, reason: fields.reason };
    this.#warnings.warn('a subscription is refused, so its consumer gets no messages', logged, key);
  }

  list(): RefusedSubscription[] {
    const now = this.#clock.monotonic();
    return Array.from(this.#refused.values(), ({ at, ...fields }) => ({
      ...fields,
      agoMs: Math.floor(now - at),
    })).filter(({ agoMs }) => agoMs < KEPT_MS);
  }
}
