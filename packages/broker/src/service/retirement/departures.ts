import type { Buffer } from 'node:buffer';
import {
  DLQ_TOPIC_PREFIX,
  MOVED_MAX,
  readRecord,
  type MessageRecord,
  type ReleasedMessages,
  type RetirementStatus,
  type TakenTimers,
} from '@ledgermq/protocol';
import type { TimerPlace } from '../../machine/command.ts';
import { machineLimits } from '../../machine/machine-limits.ts';
import { INTERNAL_SENDER } from '../../machine/retries/senders.ts';
import type { RecordWriter } from '../../replica/group-port.ts';
import type { CommandOutcome } from '../../replica/outcome.ts';
import type { Caller } from '../common/caller.ts';
import { proposed, resultOf, waitFor, type Operation } from '../common/operation.ts';
import { quotaOwnerOf } from '../common/quota-owner.ts';
import { DONE, notDone, refused, type Done, type NotDone, type Refusal } from '../common/refusal.ts';
import type { ServiceContext } from '../common/service-context.ts';
import { movedRecord } from '../delay/delivered-record.ts';
import { dropsMessage } from '../delay/destinations.ts';
import { writerOf } from '../delay/rewrite.ts';
import { HELD } from '../delay/timer-operations.ts';
import type { DepartingRetries } from '../leases/settle/departing-retries.ts';
import type { ColdRecords } from '../pull/cold-records.ts';
import { announcedChange } from '../topics/announced-change.ts';
import type { TopicAnnouncer } from '../topics/topic-auto-creation.ts';

/** A message that is due sooner is delivered here, so that its delivery does not make the entry fail that holds the others. */
const DUE_SOON_MS = 2_000;
/** Of one batch; a single message may be larger. */
const BYTES_MAX = 1024 * 1024;

export interface Taken extends TakenTimers {
  readonly type: 'taken';
  readonly records: readonly Buffer[];
}

interface Waiting {
  readonly timer: TimerPlace;
  readonly record: Buffer;
  readonly message: MessageRecord;
}

/** Closes a broker group, and hands out its delayed messages so that none can be delivered both here and elsewhere. */
export class Departures {
  readonly #context: ServiceContext;
  readonly #records: ColdRecords;
  readonly #announcer: TopicAnnouncer;
  readonly #retries: DepartingRetries;

  constructor(
    context: ServiceContext,
    records: ColdRecords,
    announcer: TopicAnnouncer,
    retries: DepartingRetries,
  ) {
    this.#context = context;
    this.#records = records;
    this.#announcer = announcer;
    this.#retries = retries;
  }

  status(): RetirementStatus {
    const { tables, timers } = this.#context.replica;
    return {
      retiring: this.#context.retiring(),
      closed: tables.retirement.closed,
      foundedAt: tables.configuration.foundedAt,
      timers: timers.size,
      openTransactions: tables.transactions.openCount,
      parkedTransactions: tables.transactions.parkedCount,
      schedules: tables.schedules.size,
    };
  }

  *setClosed(closed: boolean): Operation<Done | NotDone> {
    const { replica } = this.#context;
    const first = yield* proposed(replica, { type: 'setClosed', closed });
    if (first.type !== 'applied') return notDone(first);
    // Sends were accepted until the first entry was applied. They precede the second one.
    return yield* announcedChange(this.#announcer, yield* proposed(replica, { type: 'setClosed', closed }));
  }

  /** Returns held messages until they are released. If there are none, a closed group holds the next ones first. */
  *take(caller: Caller): Operation<Taken | NotDone> {
    const { tables, timers } = this.#context.replica;
    if (tables.retirement.closed && this.#timers(HELD, Infinity).length === 0) {
      // The entry that ends a lease must find room for its timer, so a crowded index is emptied first.
      if (timers.size < machineLimits.timersMax / 2)
        yield* this.#retries.convert(timers.now() + DUE_SOON_MS, quotaOwnerOf(caller));
      const result = yield* this.#hold(caller);
      if (result.type !== 'done') return result;
    }
    const held = yield* this.#read(this.#timers(HELD, Infinity), caller);
    if ('reason' in held) return held;
    const dropped = held.filter(({ message }) => dropsMessage(this.#context, message));
    if (dropped.length > 0) {
      const result = yield* this.#remove(dropped.map(({ timer }) => timer));
      if (result.type !== 'done') return result;
    }
    const kept = held.filter((one) => !dropped.includes(one));
    return {
      type: 'taken',
      now: Math.floor(timers.now()),
      timers: kept.map(({ timer: { due, address } }) => ({ due: due - HELD, address })),
      records: kept.map(({ record }) => record),
    };
  }

  /** A message that was relocated since it was taken stays held, and is taken again. */
  *release({ timers, letters }: ReleasedMessages): Operation<Done | NotDone> {
    const { replica } = this.#context;
    if (timers.some(({ due }) => due >= HELD))
      return refused('parameter-illegal', 'no message has such a due time');
    if (letters !== null) {
      const { topic: topicName, address } = letters;
      if (!topicName.startsWith(DLQ_TOPIC_PREFIX) || address >= replica.appliedEnd)
        return refused('parameter-illegal', `topic[${topicName}] has no dead letter at ${address}`);
      const outcome = yield* proposed(replica, { type: 'expireMessages', topicName, before: address + 1 });
      if (outcome.type !== 'applied') return notDone(outcome);
    }
    if (timers.length === 0) return DONE;
    return yield* this.#remove(timers.map(({ due, address }) => ({ due: due + HELD, address })));
  }

  /** Like a relocation. It has no effect if one of the messages was delivered, recalled or relocated meanwhile. */
  *#hold(caller: Caller): Operation<Done | NotDone> {
    const { replica, storeHost, clock } = this.#context;
    const { timers, proposer } = replica;
    const next = yield* this.#read(this.#timers(timers.now() + DUE_SOON_MS, HELD - 1), caller);
    if ('reason' in next) return next;
    if (next.length === 0) return DONE;
    const records = next
      .filter(({ message }) => !dropsMessage(this.#context, message))
      .map(({ timer, message }): RecordWriter => ({
        ...writerOf(movedRecord(message, storeHost, clock.now())),
        sender: { ...INTERNAL_SENDER, timer: { due: timer.due + HELD, now: timers.now() } },
        origin: timer.address,
        makesRoom: true,
      }));
    const command = { type: 'removeTimers', timers: next.map(({ timer }) => timer) } as const;
    const outcome = yield* waitFor<CommandOutcome>((done) => proposer.proposeWith(command, records, done));
    return outcome.type === 'refused' && outcome.reason === 'invalid' ? DONE : resultOf(outcome);
  }

  *#remove(timers: readonly TimerPlace[]): Operation<Done | NotDone> {
    return resultOf(yield* proposed(this.#context.replica, { type: 'removeTimers', timers }));
  }

  /** The first ones that are due in this range. */
  #timers(from: number, to: number): TimerPlace[] {
    const found: TimerPlace[] = [];
    this.#context.replica.timers.visit(from, to, (due, address) => found.push({ due, address }) < MOVED_MAX);
    return found;
  }

  /** As many as fit into a batch. */
  *#read(timers: readonly TimerPlace[], caller: Caller): Operation<Waiting[] | Refusal> {
    const waiting: Waiting[] = [];
    let bytes = 0;
    for (const timer of timers) {
      const found = yield* this.#records.find(timer.address, caller);
      if (found.type === 'refused') return found;
      if (!this.#context.replica.timers.has(timer)) continue;
      if (found.type === 'none')
        return refused('message-missing', `this master cannot read the delayed message at ${timer.address}`);
      bytes += found.record.length;
      if (waiting.length > 0 && bytes > BYTES_MAX) break;
      waiting.push({ timer, record: found.record, message: readRecord(found.record, 0) });
    }
    return waiting;
  }
}
