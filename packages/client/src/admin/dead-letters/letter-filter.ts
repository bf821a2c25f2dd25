import { DeadLetterFailure } from '@ledgermq/protocol';
import type { StoredMessage } from '../messages/stored-message.ts';

/** Why a message became a dead letter. */
export interface LetterFailure {
  /** A `DeadLetterReason`; `unknown` for a letter that was stored without one, as by a producer or RocketMQ. */
  readonly reason: string;
  /** What the consumer said about its last attempt; null if it said nothing. */
  readonly error: string | null;
}

/** A letter must meet all conditions that are given. */
export interface LetterFilter {
  /** A part of `failureLine`, in any case. */
  readonly reason?: string | undefined;
  /** `reason` is the whole line. */
  readonly exact?: boolean | undefined;
  /** One of its keys, or its sharding key. */
  readonly key?: string | undefined;
  /** When it became a dead letter, ms since 1970: from `since` on, and before `until`. */
  readonly since?: number | undefined;
  readonly until?: number | undefined;
}

export function failureOf({ properties }: Pick<StoredMessage, 'properties'>): LetterFailure {
  return {
    reason: properties.get(DeadLetterFailure.REASON) ?? 'unknown',
    error: properties.get(DeadLetterFailure.ERROR) ?? null,
  };
}

/** When it became a dead letter, ms since 1970. That is its store time, unless it has moved from another broker. */
export function failedAt({
  properties,
  storeTimestamp,
}: Pick<StoredMessage, 'properties' | 'storeTimestamp'>): number {
  const since = properties.get(DeadLetterFailure.SINCE) ?? '';
  return /^\d{1,13}$/.test(since) ? Number(since) : storeTimestamp;
}

export function failureLine({ reason, error }: LetterFailure): string {
  return error === null ? reason : `${reason}: ${error}`;
}

export function hasConditions({ reason, key, since, until }: LetterFilter): boolean {
  return [reason, key, since, until].some((condition) => condition !== undefined);
}

export function meets(
  letter: StoredMessage,
  { reason, exact = false, key, since = 0, until = Infinity }: LetterFilter,
): boolean {
  const line = failureLine(failureOf(letter));
  return (
    failedAt(letter) >= since &&
    failedAt(letter) < until &&
    (key === undefined || letter.keys.includes(key) || letter.shardingKey === key) &&
    (reason === undefined || (exact ? line === reason : line.toLowerCase().includes(reason.toLowerCase())))
  );
}
