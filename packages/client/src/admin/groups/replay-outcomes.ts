import { countText } from '@ledgermq/platform';
import { DeadLetterResend, MessageProperty, type MessageQueue } from '@ledgermq/protocol';
import { notPossible } from '../errors.ts';
import { originTopicOf, type StoredMessage } from '../messages/stored-message.ts';

/** The last that became of a message after it had used up its attempts. */
export type LetterOutcome =
  | { readonly type: 'dead'; readonly at: number }
  /** The place is that of the resent copy. */
  | (MessageQueue & {
      readonly type: 'resent';
      readonly at: number;
      readonly queueOffset: number;
      readonly address: number;
      readonly isCorrected: boolean;
    });

/** About 50 MB. */
const OUTCOMES_MAX = 200_000;
/** An `offsetMsgId` ends with the log address. */
const ADDRESS_CHARS = 16;

/** The messages of one topic that have become dead letters of one group. */
export class LetterOutcomes {
  readonly #topic: string;
  readonly #byMessage: Map<string, LetterOutcome> = new Map();

  constructor(topic: string) {
    this.#topic = topic;
  }

  get isEmpty(): boolean {
    return this.#byMessage.size === 0;
  }

  addLetter(letter: StoredMessage): void {
    this.#add(letter, { type: 'dead', at: letter.storeTimestamp });
  }

  /** Takes any message of the retry topic. Must follow all calls of `addLetter`. */
  addRetry(retry: StoredMessage): void {
    const { topic, brokerName, queueId, queueOffset, storeTimestamp: at, record, properties } = retry;
    if (!properties.has(DeadLetterResend.LETTER_ID)) return;
    const isCorrected = properties.has(DeadLetterResend.CORRECTED);
    const address = record.physicalOffset;
    this.#add(retry, { type: 'resent', at, topic, brokerName, queueId, queueOffset, address, isCorrected });
  }

  of({ msgId, offsetMsgId }: StoredMessage): LetterOutcome | undefined {
    if (this.isEmpty) return undefined;
    return this.#byMessage.get(nameOf(msgId, offsetMsgId)) ?? this.#byMessage.get(nameOf(msgId, ''));
  }

  #add(copy: StoredMessage, outcome: LetterOutcome): void {
    if (originTopicOf(copy) !== this.#topic) return;
    const name = nameOf(copy.msgId, copy.properties.get(MessageProperty.ORIGIN_MESSAGE_ID) ?? '');
    if (outcome.at >= (this.#byMessage.get(name)?.at ?? 0)) this.#byMessage.set(name, outcome);
    if (this.#byMessage.size <= OUTCOMES_MAX) return;
    throw notPossible(
      `more than ${countText(OUTCOMES_MAX)} messages of this range have become dead letters; replay a shorter range, or one key`,
    );
  }
}

/** RocketMQ's clients may send one `msgId` several times. A consumer that stores a letter itself may name no address. */
function nameOf(msgId: string, originId: string): string {
  return `${msgId} ${originId === msgId ? '' : originId.slice(-ADDRESS_CHARS)}`;
}
