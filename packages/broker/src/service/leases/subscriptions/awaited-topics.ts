import { supports } from '../../../machine/cluster-version.ts';
import { machineLimits } from '../../../machine/machine-limits.ts';
import { pairKey } from '../../../machine/table.ts';
import type { ServiceContext } from '../../common/service-context.ts';
import type { LeaseParts } from '../lease-parts.ts';
import type { WatchRequest } from '../lease-requests.ts';
import { hasMembers, type GroupFilter } from './group-filter.ts';
import { startOffsets } from './start-offsets.ts';

/** Pairs of group and topic. Further ones are not remembered. */
export const AWAITED_TOPICS_MAX = 1_000;
const HOUR_MS = 3_600_000;

type Parts = Pick<LeaseParts, 'offsets' | 'commitRules'>;

interface Awaited {
  readonly group: string;
  readonly topic: string;
  /** The store time of the first message for the group, never 0. */
  readonly startsAt: number;
  /** By the group clock: when this master last saw a member. */
  attendedAt: number;
}

/**
 * The subscriptions whose topic does not exist in this broker group yet. Their workers may have stopped by the time that it is created. The
 * master then stores the offsets that they would have stored, so that the messages count as lag and wait for them.
 */
export class AwaitedTopics {
  readonly #context: ServiceContext;
  readonly #parts: Parts;
  /** By `pairKey`. */
  readonly #all = new Map<string, Awaited>();

  constructor(context: ServiceContext, parts: Parts) {
    this.#context = context;
    this.#parts = parts;
  }

  /** @param characters of all subscriptions. Half of their limit is left to topics that exist. */
  admits(group: string, topic: string, characters: number): boolean {
    const { replica } = this.#context;
    if (topic.length > machineLimits.nameBytesMax || !supports(replica, 'groupTopics')) return false;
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

  /** The earliest start of all members applies. */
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
   * Stores the offsets if the topic has come. Returns true if the wait has ended: they are stored, the group was deleted, or the topic
   * has not come here although the last member left a retention time ago.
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
