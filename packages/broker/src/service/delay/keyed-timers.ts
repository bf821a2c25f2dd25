import type { Buffer } from 'node:buffer';
import {
  deduplicationKeyFault,
  isRetryTopic,
  JobProperty,
  MessageProperty,
  readRecord,
  SystemTopic,
  type KeyRecallOutcome,
  type MessageRecord,
} from '@ledgermq/protocol';
import type { TimerPlace } from '../../machine/command.ts';
import { stillExists } from '../../machine/incarnation.ts';
import type { KeyScanResult } from '../../replica/group-port.ts';
import { all, proposed, waitFor, type Operation } from '../common/operation.ts';
import { propertyOf } from '../common/record-property.ts';
import { notDone, refused, type NotDone, type Refusal } from '../common/refusal.ts';
import type { ServiceContext } from '../common/service-context.ts';
import { firstAddressOf, traced } from '../common/traced-record.ts';
import { isPurged } from '../topics/purged-messages.ts';
import { wholeNumber } from './delay-request.ts';
import { recallKeyOf } from './recall-message.ts';
import { HELD, type TimerOperations } from './timer-operations.ts';

export interface RecalledByKey {
  readonly type: 'recalled-by-key';
  readonly outcome: KeyRecallOutcome;
  /** The store time of the oldest record of that message; 0 if there is none. */
  readonly storedAt: number;
}

/** A stored record of a message with a deduplication key. */
export interface KeyedCopy {
  readonly address: number;
  /** See `firstAddressOf`. */
  readonly firstAddress: number;
  readonly uniqKey: string;
  readonly bornTimestamp: number;
  readonly storeTimestamp: number;
  /** Whether it is stored in the topic itself, and not as a delayed message. */
  readonly isDelivered: boolean;
  /** The due time that it states, by the group clock. Null for a delay level, and out of date if it is from another broker group. */
  readonly due: number | null;
}

interface Copies {
  /** Newest first. */
  readonly copies: readonly KeyedCopy[];
  /** Why there may be more. */
  readonly gap: Refusal | null;
}

/** Records of one key. Each use of a key leaves two, until the log is deleted. */
const COPIES_MAX = 65_536;
/** A search is repeated as long as the last one has found records that are new. */
const SEARCHES_MAX = 8;

const NO_INDEX = refused('forbidden', 'a recall by key needs the key index; see store.keyIndex.enabled');
const GAPS = {
  building: refused('overloaded', 'the key index of this master is not complete yet; try again'),
  trimmed: refused(
    'message-missing',
    'the key was not found, but the key index is full and lacks the oldest messages',
  ),
  unreadable: refused('message-missing', 'this master cannot read a message that may have the key'),
} as const;
const TOO_MANY = refused(
  'forbidden',
  `over ${COPIES_MAX} records have this key; only the newest were recalled`,
);
const MOVING = refused('overloaded', 'the message is being moved; try again');

/** Finds delayed messages by their deduplication keys. It uses the key index, because a delay may outlast the topic's window. */
export class KeyedTimers {
  readonly #context: ServiceContext;
  readonly #timers: Pick<TimerOperations, 'timersAt'>;

  constructor(context: ServiceContext, timers: Pick<TimerOperations, 'timersAt'>) {
    this.#context = context;
    this.#timers = timers;
  }

  /** Recalls all that wait, and tells what became of the one that was sent last. */
  *recall(topic: string, key: string): Operation<RecalledByKey | NotDone> {
    const { replica } = this.#context;
    const fault = isRetryTopic(topic) ? 'a retry cannot be recalled' : deduplicationKeyFault(key);
    if (fault !== null) return refused('parameter-illegal', fault);
    const ended = new Set<number>();
    for (let searches = 0; searches < SEARCHES_MAX; searches += 1) {
      const { copies, gap } = yield* this.#search(topic, key);
      const fresh = copies.filter(({ isDelivered, address }) => !isDelivered && !ended.has(address));
      // The entry that ends a wait stores the next copy. Only a search that begins afterwards is sure to find that.
      if (fresh.length === 0 && searches > 0)
        return gap ?? { type: 'recalled-by-key', ...this.#fateOf(copies) };
      const waiting = yield* this.#timersOf(fresh, copies);
      if (waiting.some(([, { due }]) => due >= HELD)) return MOVING;
      const outcomes = yield* all(
        waiting.map(([{ firstAddress }, timer]) =>
          proposed(replica, { type: 'recallTimer', ...timer, keys: [recallKeyOf(firstAddress)] }),
        ),
      );
      const failed = outcomes.find((outcome) => outcome.type !== 'applied');
      if (failed !== undefined) return 'remark' in failed ? failed : notDone(failed);
      if (gap !== null) return gap;
      for (const { address } of fresh) ended.add(address);
    }
    return MOVING;
  }

  /** A record of the delayed message that was first stored at this address; null if none is found. */
  *relocated(topic: string, key: string, address: number): Operation<KeyedCopy | null> {
    const { copies } = yield* this.#search(topic, key);
    return copies.find(({ isDelivered, firstAddress }) => !isDelivered && firstAddress === address) ?? null;
  }

  /** None of the copies may wait any more. */
  #fateOf(copies: readonly KeyedCopy[]): Omit<RecalledByKey, 'type'> {
    const { timers, tables } = this.#context.replica;
    const delayed = copies.filter(({ isDelivered }) => !isDelivered);
    const sentLast = delayed.reduce((last, one) => Math.max(last, one.firstAddress), -1);
    const delivered = copies.filter(({ isDelivered, address }) => isDelivered && address > sentLast);
    const waited = new Set(delayed.map(identityOf));
    // A message that was sent since without a delay is the later one. An earlier message may have been delivered since too.
    const later = delivered.find((one) => sentLast < 0 || (one.due === null && !waited.has(identityOf(one))));
    const latest = later ?? delayed.findLast(({ firstAddress }) => firstAddress === sentLast);
    if (latest === undefined) return { outcome: 'not-found', storedAt: 0 };
    const storedAt = latest.storeTimestamp;
    if (later !== undefined) return { outcome: 'delivered', storedAt };
    if (timers.wasRecalled(recallKeyOf(sentLast))) return { outcome: 'recalled', storedAt };
    if (delivered.length > 0) return { outcome: 'delivered', storedAt };
    // The receipt of the recall is forgotten. A delivery would have left a record that is newer than the one that was found.
    return { outcome: tables.retirement.wasClosed ? 'moved' : 'recalled', storedAt };
  }

  /** Those of `wanted` that still wait. Only a copy whose fate is not known otherwise costs a pass over the timers. */
  *#timersOf(
    wanted: readonly KeyedCopy[],
    copies: readonly KeyedCopy[],
  ): Operation<[KeyedCopy, TimerPlace][]> {
    const { timers } = this.#context.replica;
    const [newest, deliveredAt] = [new Map<number, number>(), new Map<string, number>()];
    for (const copy of copies) {
      if (copy.isDelivered) deliveredAt.getOrInsert(identityOf(copy), copy.address);
      else newest.getOrInsert(copy.firstAddress, copy.address);
    }
    const found: [KeyedCopy, TimerPlace][] = [];
    const doubtful = new Map<number, KeyedCopy>();
    for (const copy of wanted) {
      const { address, firstAddress, due } = copy;
      if (due !== null && timers.has({ due, address })) found.push([copy, { due, address }]);
      else if (
        newest.get(firstAddress) === address &&
        (deliveredAt.get(identityOf(copy)) ?? 0) < address &&
        !timers.wasRecalled(recallKeyOf(firstAddress))
      )
        doubtful.set(address, copy);
    }
    for (const timer of yield* this.#timers.timersAt(doubtful))
      found.push([doubtful.get(timer.address) as KeyedCopy, timer]);
    return found;
  }

  *#search(topic: string, key: string): Operation<Copies> {
    const { replica, config } = this.#context;
    const found = new Map<number, KeyedCopy>();
    // It takes what it needs from each record, so that no body is kept.
    const accepts = (record: Buffer): boolean => {
      const message = readRecord(record, 0);
      const isDelayed = message.topic === SystemTopic.TIMER || message.topic === SystemTopic.SCHEDULE;
      const counts =
        (isDelayed || message.topic === topic) &&
        propertyOf(message, JobProperty.DEDUPLICATION_KEY) === key &&
        stillExists(replica.topics, topic, message.physicalOffset) &&
        !isPurged(replica.tables, isDelayed ? traced(replica.records, record) : message);
      if (counts) found.set(message.physicalOffset, keyedCopyOf(message));
      return false;
    };
    let gap: Refusal | null = null;
    let before: number | undefined;
    do {
      const lookup = { key, topic, before, accepts, countMax: 1, bytesMax: 0 };
      const page = yield* waitFor<KeyScanResult | null>((done) => replica.keys.scan(lookup, done));
      if (page === null) gap = config.store.keyIndex?.enabled === false ? NO_INDEX : GAPS.building;
      // A full index stays full. It lacks only the oldest records, so what it has of a key decides the outcome.
      else if (page.gap !== null && (page.gap !== 'trimmed' || found.size === 0)) gap ??= GAPS[page.gap];
      if (found.size > COPIES_MAX) gap = TOO_MANY;
      before = page?.next ?? undefined;
    } while (before !== undefined && gap !== TOO_MANY);
    return { copies: [...found.values()].sort((a, b) => b.address - a.address), gap };
  }
}

export function keyedCopyOf(message: MessageRecord): KeyedCopy {
  const { topic, physicalOffset: address, bornTimestamp, storeTimestamp } = message;
  const isLevel = topic === SystemTopic.SCHEDULE;
  return {
    address,
    firstAddress: firstAddressOf(message),
    uniqKey: propertyOf(message, MessageProperty.UNIQ_CLIENT_MESSAGE_ID_KEYIDX),
    bornTimestamp,
    storeTimestamp,
    isDelivered: !isLevel && topic !== SystemTopic.TIMER,
    due: isLevel ? null : wholeNumber(propertyOf(message, MessageProperty.TIMER_OUT_MS)),
  };
}

/** The same for all records of one message. */
function identityOf({ uniqKey, bornTimestamp }: KeyedCopy): string {
  return `${bornTimestamp} ${uniqKey}`;
}
