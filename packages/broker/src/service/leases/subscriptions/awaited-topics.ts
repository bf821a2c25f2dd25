import { machineLimits } from '../../../machine/machine-limits.ts';
import { pairKey } from '../../../machine/table.ts';
import type { ServiceContext } from '../../common/service-context.ts';
import type { LeaseParts } from '../lease-parts.ts';
import type { WatchRequest } from '../lease-requests.ts';
import { hasMembers, type GroupFilter } from './group-filter.ts';
import { startOffsets } from './start-offsets.ts';

/** The pairs of group and topic that are remembered at most. */
export const AWAITED_TOPICS_MAX = 1_000;
const HOUR_MS = 3_600_000;

type Parts = Pick<LeaseParts, 'offsets' | 'commitRules'>;

interface Awaited {
  readonly group: string;
  readonly topic: string;
  /** The store time of the first message that the group is to get. Never 0. */
  readonly startsAt: number;
  /** The time at which this master last saw a member of the group, by the group clock. */
  attendedAt: number;
}

/**
 * The subscriptions whose topic does not exist in this broker group yet.
 *
 * A worker may subscribe to a topic and stop before the topic is created. Without offsets, the later messages
 * would not count as lag, and a group that starts at the end would skip them. So when the topic appears, the
 * master stores the offsets that the worker would have stored.
 */
export class AwaitedTopics {
  readonly #context: ServiceContext;
  readonly #parts: Parts;
  /** The waiting subscriptions, by the `pairKey` of group and topic. */
  readonly #all = new Map<string, Awaited>();

  constructor(context: ServiceContext, parts: Parts) {
    this.#context = context;
    this.#parts = parts;
  }

  /**
   * Whether another subscription may wait for its topic. Logs a warning at a limit.
   *
   * @param characters the size of all subscriptions. Half of their limit is left to topics that exist.
   */
  admits(group: string, topic: string, characters: number): boolean {
    const { replica } = this.#context;
    if (topic.length > machineLimits.nameBytesMax) return false;
    const hasRoom = this.#all.size < AWAITED_TOPICS_MAX || this.#all.has(pairKey(group, topic));
    const charactersMax = machineLimits.subscriptionCharactersMax / 2;
    if (hasRoom && characters < charactersMax) return true;
    const fields = {
      group,
      topic,
      ...(hasRoom ? { charactersMax } : { awaitedTopicsMax: AWAITED_TOPICS_MAX }),
    };
    replica.faults.warnings.warn(
      'too many subscriptions wait for their topics, so this one is not remembered',
      fields,
    );
    return false;
  }

  /** Remembers a subscription. If members ask for different starts, the earliest one applies. */
  add({ group, topic, start }: Pick<WatchRequest, 'group' | 'topic' | 'start'>): void {
    const { clock, replica } = this.#context;
    const wanted = typeof start === 'number' ? start : start === 'last' ? clock.now() : 0;
    const startsAt = Math.max(1, Math.floor(Math.min(wanted, this.startOf(group, topic) ?? Infinity)));
    this.#all.set(pairKey(group, topic), { group, topic, startsAt, attendedAt: replica.timers.now() });
  }

  startOf(group: string, topic: string): number | undefined {
    return this.#all.size === 0 ? undefined : this.#all.get(pairKey(group, topic))?.startsAt;
  }

  topicsOf(group: string): string[] {
    return [...this.#all.values()].flatMap((one) => (one.group === group ? one.topic : []));
  }

  /**
   * Stores the group's offsets if the topic now exists. Returns true if the wait has ended: the offsets are
   * stored, the group was deleted, the topic was created elsewhere, or the last member left a retention time
   * ago.
   *
   * @param isElsewhere whether other broker groups have got the topic, and know the group's filters
   */
  follow(group: string, topic: string, filters: readonly GroupFilter[], isElsewhere: boolean): boolean {
    const awaited = this.#all.get(pairKey(group, topic));
    if (awaited === undefined) return false;
    const { replica, config } = this.#context;
    const now = replica.timers.now();
    if (filters.some(hasMembers)) awaited.attendedAt = now;
    if (replica.groups.get(group) === undefined) return this.delete(group, topic);
    if (replica.topics.get(topic) === undefined) {
      const hasExpired = now - awaited.attendedAt >= config.store.retention.fileReservedTime * HOUR_MS;
      return (isElsewhere || hasExpired) && this.delete(group, topic);
    }
    const starts = startOffsets(this.#context, this.#parts, { group, topic, start: awaited.startsAt });
    if (starts.length === 0) return this.delete(group, topic);
    // After a failure, the next call tries again.
    this.#parts.commitRules.propose(starts, false);
    return false;
  }

  delete(group: string, topic: string): boolean {
    return this.#all.size > 0 && this.#all.delete(pairKey(group, topic));
  }

  clear(): void {
    this.#all.clear();
  }
}
