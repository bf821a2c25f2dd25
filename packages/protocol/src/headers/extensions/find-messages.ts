import { Buffer } from 'node:buffer';
import { shape } from '../../json/shape.ts';
import {
  declareHeader,
  INT,
  OPTIONAL_BOOLEAN,
  OPTIONAL_LONG,
  OPTIONAL_TEXT,
} from '../../value/declared-header.ts';
import { TEXT, withDefault } from '../../value/declared-header.ts';
import type { ExtFields } from '../../value/field.ts';
import { jsonDecoder } from './diagnostics.ts';

// LEDGERMQ_FIND_MESSAGES: the stored copies of messages that have a key among their KEYS, as their sharding key or as their
// deduplication key. The body of the response has their records, the last in the log first.

/** The property of an output with the `msgId` of the input from which a step has emitted it. */
export const STEP_INPUT = 'LEDGERMQ_INPUT';
/** Copies in one response. */
export const FIND_COUNT_MAX = 256;

export interface FindMessagesHeader {
  readonly key: string;
  /** The key is the `msgId` of an input, and its outputs are wanted. */
  readonly isInput: boolean;
  /** Only copies in this topic, and those of messages that were sent to it. Null: all topics that the user may read. */
  readonly topic: string | null;
  /** Leaves out delayed and half messages that no longer wait. */
  readonly withoutEnded: boolean;
  /** Only delayed and half messages. */
  readonly waitingOnly: boolean;
  /** Store times in ms since 1970, inclusive. */
  readonly begin: number | null;
  readonly end: number | null;
  /** Only copies before this log address. */
  readonly before: number | null;
  readonly count: number;
}

const FLAG = withDefault(false, OPTIONAL_BOOLEAN);
const HEADER = declareHeader<FindMessagesHeader>({
  ...{ key: TEXT, isInput: FLAG, topic: OPTIONAL_TEXT, withoutEnded: FLAG, waitingOnly: FLAG },
  ...{ begin: OPTIONAL_LONG, end: OPTIONAL_LONG, before: OPTIONAL_LONG, count: INT },
});
export const decodeFindMessagesHeader: (ext: ExtFields) => FindMessagesHeader = HEADER.decode;
export const encodeFindMessagesHeader: (header: FindMessagesHeader) => Record<string, string> = HEADER.encode;

/** What the response says besides its records. */
export interface FindProgress {
  /** For each record, the log address at which it was found. */
  readonly addresses: readonly number[];
  /** The `before` with which the search continues, even if nothing was found; null if it has ended. */
  readonly next: number | null;
  /** Why copies may be missing, in words. */
  readonly gap: string | null;
  /** Whether the policies of the user apply. It does not depend on what was left out. */
  readonly restricted: boolean;
}

const { text, flag, natural, orNull, list } = shape;
const decodeProgress = jsonDecoder<FindProgress>('the progress of a search', {
  ...{ addresses: list(natural), next: orNull(natural), gap: orNull(text), restricted: flag },
});

export function encodeFindProgress(progress: FindProgress): Record<string, string> {
  return { progress: JSON.stringify(progress) };
}

export function decodeFindProgress(ext: ExtFields): FindProgress {
  return decodeProgress(Buffer.from(ext['progress'] ?? ''));
}
