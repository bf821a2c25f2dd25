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

/** The messages in a range of one topic that have become dead letters of one group. */
export class LetterOutcomes {
  readonly #topic: string;
  readonly #byMessage: Map<string, LetterOutcome> = new Map();
  /** The messages whose letters were resent to the topic, with the copy in the range. */
  readonly #superseded: Set<string> = new Set();
  /** By broker group, the lowest and the highest log address of the range. */
  readonly #spans: Map<string, { low: number; high: number }> = new Map();

  constructor(topic: string) {
    this.#topic = topic;
  }

  get isEmpty(): boolean {
    return this.#byMessage.size + this.#superseded.size === 0;
  }

  /** Takes each message of the range, before any letter. */
  addMessage(message: StoredMessage): void {
    const address = message.record.physicalOffset;
    const span = this.#spans.getOrInsertComputed(message.brokerName, () => ({ low: address, high: address }));
    span.low = Math.min(span.low, address);
    span.high = Math.max(span.high, address);
    if (!message.properties.has(DeadLetterResend.LETTER_ID)) return;
    this.#superseded.add(nameOf(message.msgId, originIdOf(message)));
    this.#requireRoom();
  }

  addLetter(letter: StoredMessage): void {
    this.#add(letter, { type: 'dead', at: letter.storeTimestamp });
  }

  /** Takes any message of the retry topic. Must follow the call of `addLetter` for its letter. */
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

  /** Whether a later message of the range is the resent letter of this one. */
  isSuperseded({ msgId, offsetMsgId, properties }: StoredMessage): boolean {
    if (this.#superseded.size === 0) return false;
    if (this.#superseded.has(nameOf(msgId, offsetMsgId))) return true;
    // A copy that names no address must not supersede itself.
    return !properties.has(DeadLetterResend.LETTER_ID) && this.#superseded.has(nameOf(msgId, ''));
  }

  #add(copy: StoredMessage, outcome: LetterOutcome): void {
    if (originTopicOf(copy) !== this.#topic || this.#isOutside(copy)) return;
    const name = nameOf(copy.msgId, originIdOf(copy));
    if (outcome.at >= (this.#byMessage.get(name)?.at ?? 0)) this.#byMessage.set(name, outcome);
    this.#requireRoom();
  }

  /** The original may be in another broker group than its letter, so the spans of all count. */
  #isOutside(copy: StoredMessage): boolean {
    const address = Number.parseInt(addressOf(copy.msgId, originIdOf(copy)), 16);
    return this.#spans.values().every(({ low, high }) => address < low || high < address);
  }

  #requireRoom(): void {
    if (Math.max(this.#byMessage.size, this.#superseded.size) <= OUTCOMES_MAX) return;
    throw notPossible(
      `more than ${countText(OUTCOMES_MAX)} messages of this range have become dead letters; replay a shorter range, or one key`,
    );
  }
}

/** RocketMQ's clients may send one `msgId` several times. A consumer that stores a letter itself may name no address. */
function nameOf(msgId: string, originId: string): string {
  return `${msgId} ${addressOf(msgId, originId)}`;
}

function addressOf(msgId: string, originId: string): string {
  return originId === msgId ? '' : originId.slice(-ADDRESS_CHARS);
}

function originIdOf({ properties }: StoredMessage): string {
  return properties.get(MessageProperty.ORIGIN_MESSAGE_ID) ?? '';
}
