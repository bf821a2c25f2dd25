import type { Topic } from '../../message/topic.ts';

/** A message that a consumer group has given up on. */
export interface DeadLetterDescription {
  /** Names this letter exactly. It is its `offsetMsgId`. */
  readonly id: string;
  /** The id of the message, which all its copies share. */
  readonly msgId: string;
  /** The topic to which the message was sent. Null if the letter does not say. */
  readonly topic: string | null;
  /** The tag of the message. */
  readonly tags: string | null;
  /** The keys of the message. */
  readonly keys: readonly string[];
  /** The key by which the message is ordered. */
  readonly shardingKey: string | null;
  /** The properties that the application has set. */
  readonly properties: Readonly<Record<string, string>>;
  /** Null if it is compressed in an unknown way, or damaged. */
  readonly body: Buffer | null;
  /** `exhausted`, `rejected`, or `unknown` for a letter that was stored without a reason. */
  readonly reason: string;
  /** Why its last attempt failed. Null if the letter does not say. */
  readonly error: string | null;
  /** When it became a dead letter, in ms since 1970. */
  readonly failedAt: number;
  /** When it was resent or corrected, in ms since 1970. Null if it was not. */
  readonly resentAt: number | null;
}

/** Selects the dead letters that meet all conditions. A time is a `Date`, ms since 1970, or a text such as `'2h'` for two hours ago. */
export interface DeadLetterFilter {
  /** One of the keys of the message, or its sharding key. */
  readonly key?: string;
  /** A part of the reason or the error, in any case. */
  readonly reason?: string;
  /** It became a dead letter at this time or later. */
  readonly since?: Date | number | string;
  /** It became a dead letter before this time. */
  readonly until?: Date | number | string;
}

/** Options of `deadLetters`. */
export interface DeadLetterQuery extends DeadLetterFilter {
  /** Only those that were resent, or with false only the others. Default: both. */
  readonly resent?: boolean;
  /** How many of the newest are returned. Default 100. */
  readonly limit?: number;
}

/**
 * The dead letters that a change concerns: those with these ids, those that meet a filter with at least one condition, or all.
 * An id is the `id` of a letter, or a `msgId`, which stands for the newest letter of that message. A condition that is `undefined` or
 * empty is refused, because it would select more than was meant.
 */
export type DeadLetterSelection<Filter = DeadLetterFilter> =
  | { readonly ids: readonly string[] }
  | Filter
  | { readonly all: true };

/** Selects dead letters for `deleteDeadLetters`. */
export interface DeadLetterDeletion extends DeadLetterFilter {
  /** Only those that were resent. */
  readonly resent?: true;
}

/** Options of `correctDeadLetter`. */
export interface CorrectionOptions {
  /** Sends to the original topic, so that all its groups get the message. Default false: only this group gets it. */
  readonly toTopic?: boolean | undefined;
  /** With `toTopic` and access control: letters go to this topic even if their originals are not found there. Default: none. */
  readonly trustOrigin?: string | undefined;
  /** Also sends letters that were resent before. Default false. */
  readonly force?: boolean | undefined;
  /** Changes nothing, and returns what the call would do. Default false. */
  readonly dryRun?: boolean | undefined;
}

/** Options of `resendDeadLetters`. */
export interface DeadLetterResendOptions extends CorrectionOptions {
  /** Letters per second. Default: no limit. */
  readonly rate?: number | undefined;
}

/** What is delivered in place of a dead letter's body: a body, or a value of the typed topic from which the letter came. */
export type DeadLetterCorrection<T = unknown> =
  | { readonly body: string | Uint8Array }
  | { readonly topic: Topic<unknown, T>; readonly value: T };

/** What a resend has done, or in a dry run would do. */
export interface DeadLetterResendResult {
  /** Letters that were sent again. */
  readonly resent: number;
  /** Letters that were left out, because they were resent before. */
  readonly resentBefore: number;
  /** In a dry run, letters that cannot be sent. Otherwise 0, because a failure rejects the call. */
  readonly failed: number;
}
