/** Why something was not stored. A rejected proposal is never applied later. */
export type RefusalReason =
  /** This replica is not the master; `leader` names the master if it is known. */
  | 'not-leader'
  /** Too many proposals are pending; the sender should slow down. */
  | 'overloaded'
  | 'disk-full'
  /** The topic or queue did not exist when the record was applied. */
  | 'topic-missing'
  /** The machine's limit for this kind of object has been reached. */
  | 'table-full'
  /** Too many half messages wait for their commit or rollback. */
  | 'too-many-transactions'
  /** The half message was committed or rolled back before. */
  | 'transaction-ended'
  /** The state has changed, so that the command on which the record depends has no effect. */
  | 'condition-failed'
  | 'stopping'
  /** The record or command exceeds the size limit. */
  | 'too-large'
  /** The state machine rejected the content. */
  | 'invalid';

export interface Refused {
  readonly type: 'refused';
  readonly reason: RefusalReason;
  readonly leader: string | null;
}

/** The entry may still be stored: it was not applied in time, or this replica stopped waiting for it. */
export interface OutcomeUnknown {
  readonly type: 'unknown';
  readonly reason: string;
}

/** Outcome of one record. */
export type SendOutcome =
  | {
      readonly type: 'stored';
      readonly queueId: number;
      readonly queueOffset: number;
      readonly physicalOffset: number;
      /** Whether the message had been stored before; the position is that of the stored one. */
      readonly duplicate: boolean;
      /** Set if the stored one is another message, which has the same deduplication key. */
      readonly keyKnown?: true;
    }
  | Refused
  | OutcomeUnknown;

/** Outcome of one command. `changed` is false if the state already was as requested. */
export type CommandOutcome =
  | { readonly type: 'applied'; readonly changed: boolean }
  | Refused
  | OutcomeUnknown;

export type SendSettled = (outcome: SendOutcome) => void;
export type SendsSettled = (outcomes: readonly SendOutcome[]) => void;
export type CommandSettled = (outcome: CommandOutcome) => void;
