import { Buffer } from 'node:buffer';
import { hash } from 'node:crypto';
import { decodeProperties, MessageProperty, readRecord } from '@ledgermq/protocol';
import type { Caller } from '../common/caller.ts';
import { DONE, notDone, refused, type Done, type NotDone } from '../common/refusal.ts';
import type { SiblingGroups } from '../common/sibling-groups.ts';
import type { TimerPlace } from '../../machine/command.ts';
import { hashTimerKey } from '../../machine/tables/waiting-records.ts';
import type { CommandOutcome } from '../../replica/outcome.ts';
import type { GroupPort, KeyLookupResult } from '../../replica/group-port.ts';
import type { ColdRecords } from '../pull/cold-records.ts';
import { firstAddressOf } from '../common/traced-record.ts';
import { type Operation, proposed, waitFor } from '../common/operation.ts';

/** Identifies a message that is not to be delivered. */
export interface RecalledMessage {
  readonly topic: string;
  /** The client's id of the message. */
  readonly uniqKey: string;
  /** See `StoredDelay.recallDue`. */
  readonly due: number;
  /**
   * Log address at which it was first stored; it may have been relocated since (see `Relocation`). Null for all
   * messages with that id and about that due time.
   */
  readonly address: number | null;
}

/** Required precision of the time in a handle without an address: RocketMQ's delivery precision. */
const PRECISION_MS = 1_000;

const TOO_LATE = refused('too-late', 'recall failed, timestamp invalid');
const MOVED = refused('too-late', 'recall failed, the message may have moved to another broker group');
const UNREADABLE = refused(
  'message-missing',
  'recall failed, this master cannot read the message; try again',
);

/** Recalls delayed messages. */
export class RecallOperation {
  readonly #replica: GroupPort;
  readonly #records: ColdRecords;
  readonly #siblings: SiblingGroups | undefined;

  constructor(replica: GroupPort, records: ColdRecords, siblings?: SiblingGroups) {
    this.#replica = replica;
    this.#records = records;
    this.#siblings = siblings;
  }

  /** Succeeds if the message will not be delivered, even if it had already been recalled. */
  *recall(message: RecalledMessage, caller: Caller): Operation<Done | NotDone> {
    const { topics, timers } = this.#replica;
    const { topic, due, address } = message;
    const isDue = due <= timers.now();
    // The handle may be from an earlier group of this name, whose messages have moved.
    const mayBeForeign = this.#siblings?.mayHavePredecessor() === true;
    if (timers.wasRecalled(keyOf(message)))
      return mayBeForeign ? yield* this.#unlessForeign(message, caller) : DONE;
    if (topics.get(topic) === undefined)
      return refused('topic-missing', `recall failed, the topic[${topic}] not exist`);
    if (isDue && address === null) return TOO_LATE;
    // For a message that is due and still waits the log decides, because an earlier recall may be on its way.
    const candidates = this.#candidates(message);
    if (candidates.length === 0 && !isDue && this.#replica.tables.retirement.wasClosed) return MOVED;
    let isRecalled = false;
    for (const candidate of candidates) {
      const found = yield* this.#records.find(candidate.address, caller);
      if (found.type === 'refused') return found;
      if (found.type === 'none')
        return timers.has(candidate) ? UNREADABLE : yield* this.recall(message, caller);
      if (!isMessage(found.record, message)) continue;
      const keys = new Set([recallKeyOf(firstAddressOf(readRecord(found.record, 0)))]);
      if (candidate === candidates.at(-1)) keys.add(keyOf(message));
      const outcome = yield* this.#remove(candidate, [...keys]);
      if (outcome.type !== 'applied') return notDone(outcome);
      // It was delivered, recalled by another request, or relocated meanwhile.
      if (!outcome.changed) return yield* this.recall(message, caller);
      if (address !== null) return DONE;
      isRecalled = true;
    }
    if (isDue) return TOO_LATE;
    if (isRecalled) return DONE;
    const result = yield* this.#unlessDeliveredEarly(message);
    return mayBeForeign && result.type === 'done' ? MOVED : result;
  }

  /** A receipt names only an address, at which this group may have stored another message. */
  *#unlessForeign(message: RecalledMessage, caller: Caller): Operation<Done | NotDone> {
    if (message.address === null) return DONE;
    const found = yield* this.#records.find(message.address, caller);
    if (found.type === 'refused') return found;
    return found.type === 'none' || isMessage(found.record, message) ? DONE : MOVED;
  }

  /** An administrator can deliver a message before it is due. That leaves no receipt, but a copy in its topic. */
  *#unlessDeliveredEarly({ topic, uniqKey: key, due, address }: RecalledMessage): Operation<Done | NotDone> {
    const isHidden = (record: Buffer): boolean => {
      const stated = decodeProperties(readRecord(record, 0).properties).get(MessageProperty.TIMER_OUT_MS);
      return !(Math.abs(Number(stated) - due) <= (address === null ? PRECISION_MS : 0));
    };
    const lookup = {
      topic,
      key,
      uniqKeyOnly: true,
      begin: 0,
      end: Number.MAX_SAFE_INTEGER,
      fromAddress: address ?? 0,
      isHidden,
      countMax: 1,
      bytesMax: 0,
    };
    const found = yield* waitFor<KeyLookupResult | null>((done) =>
      this.#replica.keys.findByKey(lookup, done),
    );
    if (found !== null && found.records.length > 0) return TOO_LATE;
    const isIndexed = !this.#replica.monitor.longWork().some(({ work }) => work === 'key-index');
    return found !== null && isIndexed ? DONE : UNREADABLE;
  }

  /** The message at its first address, or every message that may be its relocated copy. */
  #candidates({ uniqKey, due, address }: RecalledMessage): TimerPlace[] {
    const { timers } = this.#replica;
    if (address !== null && timers.has({ due, address })) return [{ due, address }];
    const keyHash = hashTimerKey(Buffer.from(uniqKey));
    const found: TimerPlace[] = [];
    const toleranceMs = address === null ? PRECISION_MS : 0;
    timers.visit(due - toleranceMs, due + toleranceMs, (at, place, key) => {
      if (key === keyHash && place > (address ?? -1)) found.push({ due: at, address: place });
      return true;
    });
    return found;
  }

  #remove(timer: TimerPlace, keys: readonly string[]): Operation<CommandOutcome> {
    return proposed(this.#replica, { type: 'recallTimer', ...timer, keys });
  }
}

/** Identifies the recall of the message that was first stored at this log address; see `TimersPort.wasRecalled`. */
export function recallKeyOf(address: number): string {
  return String(address);
}

function keyOf({ topic, uniqKey, due, address }: RecalledMessage): string {
  return address === null ? hash('md5', `${topic} ${due} ${uniqKey}`, 'base64url') : recallKeyOf(address);
}

function isMessage(record: Buffer, { topic, uniqKey, address }: RecalledMessage): boolean {
  const stored = readRecord(record, 0);
  const properties = decodeProperties(stored.properties);
  return (
    (address === null || firstAddressOf(stored) === address) &&
    properties.get(MessageProperty.REAL_TOPIC) === topic &&
    properties.get(MessageProperty.UNIQ_CLIENT_MESSAGE_ID_KEYIDX) === uniqKey
  );
}
