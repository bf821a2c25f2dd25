/** The markers of a dead letter that an operator resends. LedgerMQ only. */
export const DeadLetterResend = {
  /**
   * The producer group of a resend. If any other group sends to the retry topic of an orderly consumer group, the message has
   * exhausted its attempts and becomes a dead letter.
   */
  PRODUCER_GROUP: 'ledgermq_dlq_resend',
  /** Property with the id of the dead letter. Where letters get no mark, a second resend is recognised by it. */
  LETTER_ID: 'DLQ_RESENT_ID',
  /** Property with the value `true` if an operator has replaced the body. It stays with that body through retries and further resends. */
  CORRECTED: 'DLQ_CORRECTED',
} as const;
