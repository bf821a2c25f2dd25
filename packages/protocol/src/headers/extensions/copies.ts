import { shape } from '../../json/shape.ts';
import type { LetterPlace } from './delete-letters.ts';
import { codec, type FieldCodec } from './retirement.ts';

// LedgerMQ's requests for resending dead letters and for replays. Arguments and results are JSON in one field, except for the names of topics.

/** Copies in one request, and letters in one question. */
export const COPIES_MAX = 512;
const ATTEMPT_LENGTH_MAX = 128;

/**
 * LEDGERMQ_STORE_COPIES, besides the fields `topic` and, with `letters`, `letterTopic`. The body has one record for each copy, of which
 * the queue, flags, born time, body and properties count. All are stored in one log entry, or none.
 */
export interface StoreCopies {
  /** The same for all repetitions of the request, and for no other. */
  readonly attempt: string;
  /** Present if the copies are those of dead letters, which are marked as resent in the same entry. */
  readonly letters?: {
    readonly queueId: number;
    /** One for each record. */
    readonly places: readonly LetterPlace[];
    /** Whether letters that have the mark already are copied too. Otherwise they are left out. */
    readonly again: boolean;
  };
}

/** Why the record at a position is left out: its letter was resent at that time, or it is refused with this code and remark. */
export type CopyObstacle =
  | { readonly at: number; readonly resentAt: number }
  | { readonly at: number; readonly code: number; readonly remark: string };

/** The result of LEDGERMQ_STORE_COPIES. */
export interface StoredCopies {
  /** If there is one, nothing is stored, and the client sends the other copies with a new `attempt`. */
  readonly obstacles: readonly CopyObstacle[];
  /** The `offsetMsgId` of each copy. Empty if an earlier repetition of the request has stored them. */
  readonly ids: readonly string[];
}

/** LEDGERMQ_GET_RESENT, besides the field `topic`. */
export interface ResentQuestion {
  readonly queueId: number;
  readonly offsets: readonly number[];
}

/** The result of LEDGERMQ_GET_RESENT. */
export interface ResentMarks {
  /** For each offset, when its letter was last resent, in ms since 1970; 0 if it has no mark. */
  readonly times: readonly number[];
  /** A letter before this log address may have been resent without a mark, by an earlier release. */
  readonly markedFrom: number;
}

const { text, flag, natural, optional, list, object } = shape;
const numbers = list(natural, COPIES_MAX);
const isResent = object({ at: natural, resentAt: natural });
const isRefused = object({ at: natural, code: natural, remark: text });

export const STORE_COPIES: FieldCodec<StoreCopies> = codec(
  object({
    attempt: (value) => typeof value === 'string' && value !== '' && value.length <= ATTEMPT_LENGTH_MAX,
    letters: optional(
      object({
        queueId: natural,
        places: list(object({ queueOffset: natural, physicalOffset: natural }), COPIES_MAX),
        again: flag,
      }),
    ),
  }),
);
export const STORED_COPIES: FieldCodec<StoredCopies> = codec(
  object({
    obstacles: list((one) => isResent(one) || isRefused(one), COPIES_MAX),
    ids: list(text, COPIES_MAX),
  }),
);
export const RESENT_QUESTION: FieldCodec<ResentQuestion> = codec(
  object({ queueId: natural, offsets: numbers }),
);
export const RESENT_MARKS: FieldCodec<ResentMarks> = codec(object({ times: numbers, markedFrom: natural }));
