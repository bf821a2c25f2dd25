import {
  DUE_WITHIN_MS,
  findProperty,
  MessageProperty,
  readRecord,
  SystemTopic,
  TIMERS_LISTED_MAX,
  type ListedTimer,
  type MessageRecord,
  type TimerEnding,
  type TimerList,
} from '@ledgermq/protocol';
import type { TimerPlace } from '../../machine/command.ts';
import type { CommandOutcome } from '../../replica/outcome.ts';
import type { Caller } from '../common/caller.ts';
import { perform, proposed, resultOf, waitFor, type Operation } from '../common/operation.ts';
import { DONE, refused, type Done, type NotDone } from '../common/refusal.ts';
import type { ServiceContext } from '../common/service-context.ts';
import type { ColdRecords } from '../pull/cold-records.ts';
import { delayRequestOf } from './delay-request.ts';
import { firstAddressOf, traced, type TracedRecord } from '../common/traced-record.ts';
import { destinationOf } from './destinations.ts';
import { recallKeyOf } from './recall-message.ts';
import type { TimerDelivery } from './timer-delivery.ts';

/** Added to the due time of a message that is held, so that it never becomes due. Retention and snapshots keep it like any other. */
export const HELD: number = 2 ** 52;

const TIMERS_PER_TURN = 200_000;
/** Changes of master make a message late by less than this, ms. */
const LATE_MS_MIN = 60_000;
/** The messages that `greatestLateMs` reads. */
const LATE_SAMPLE = 16;
/** The report of a node is needed most when its disk is slow. */
const LATE_WAIT_MS = 500;
const TIMER_OUT_MS: Buffer = Buffer.from(MessageProperty.TIMER_OUT_MS);

const NOT_DELAYED = refused('message-missing', 'there is no delayed message with this id');
const NOT_WAITING = refused(
  'too-late',
  'this copy of the message no longer waits: it was delivered, recalled, or stored again under another id',
);
const MOVING = refused('too-late', 'the message is being moved to another broker group');

/** What an administrator does with delayed messages and retries. */
export class TimerOperations {
  readonly #context: ServiceContext;
  readonly #records: ColdRecords;
  readonly #delivery: Pick<TimerDelivery, 'recordOf'>;

  constructor(context: ServiceContext, records: ColdRecords, delivery: Pick<TimerDelivery, 'recordOf'>) {
    this.#context = context;
    this.#records = records;
    this.#delivery = delivery;
  }

  /** Visits all timers, to count them by due time. */
  *list(count: number): Operation<TimerList> {
    const now = this.#context.replica.timers.now();
    // One reading of the clocks, so that the order of the timers is that of their wall times.
    const wallNow = this.wallTimeOf(now);
    const counts = [...DUE_WITHIN_MS, Infinity].map(() => 0);
    const timers: ListedTimer[] = [];
    const listedMax = Math.min(count, TIMERS_LISTED_MAX);
    let bucket = 0;
    yield* this.#visitAll((due, address) => {
      while (due - now > (DUE_WITHIN_MS[bucket] ?? Infinity)) bucket += 1;
      counts[bucket] = (counts[bucket] ?? 0) + 1;
      if (timers.length < listedMax)
        timers.push({ address, dueAt: Math.max(0, wallNow + (due % HELD) - now) });
      return true;
    });
    return { total: counts.reduce((sum, one) => sum + one), counts, timers };
  }

  /** The timer of a delayed message; null if it no longer waits at this address. */
  *timerOf(message: MessageRecord): Operation<TimerPlace | null> {
    return (
      this.statedTimerOf(message) ?? (yield* this.timersAt(new Set([message.physicalOffset])))[0] ?? null
    );
  }

  /** The timer at the due time that the record states. Only `timersAt` finds that of a delay level, or of a message that has moved. */
  statedTimerOf({ topic, properties, physicalOffset: address }: MessageRecord): TimerPlace | null {
    const { timers } = this.#context.replica;
    const stated =
      topic === SystemTopic.TIMER ? findProperty(properties, 0, properties.length, TIMER_OUT_MS) : null;
    const guess =
      stated === null ? 0 : Number(properties.toString('latin1', stated.at, stated.at + stated.bytes));
    return timers.has({ due: guess, address }) ? { due: guess, address } : null;
  }

  /** The timers of the messages that still wait at these log addresses. It may visit all timers. */
  *timersAt(addresses: Pick<ReadonlySet<number>, 'has' | 'size'>): Operation<TimerPlace[]> {
    const found: TimerPlace[] = [];
    if (addresses.size === 0) return found;
    yield* this.#visitAll((due, address) => {
      if (addresses.has(address)) found.push({ due, address });
      return found.length < addresses.size;
    });
    return found;
  }

  /** Whether the message was recalled or cancelled, as far as that is remembered. */
  wasRecalled(message: MessageRecord): boolean {
    return this.#context.replica.timers.wasRecalled(recallKeyOf(firstAddressOf(message)));
  }

  /** When the wall clock of this master will reach a time of the group clock. */
  wallTimeOf(time: number): number {
    const { replica, clock } = this.#context;
    return Math.max(0, Math.round(clock.now() + (time % HELD) - replica.timers.now()));
  }

  /**
   * By how much the wall clock will have passed the time that the sender asked for, when the message is due; null if that is little.
   * The group clock has then lost time, or the wall clock was set forward.
   */
  lateMs({ topic, properties, storeTimestamp }: MessageRecord, due: number): number | null {
    const request = delayRequestOf(properties.toString('latin1'), topic, storeTimestamp);
    if (request === null || request.kind === 'level') return null;
    const askedFor =
      request.kind === 'time' ? Math.max(request.value, storeTimestamp) : storeTimestamp + request.value;
    const lateMs = this.wallTimeOf(due) - askedFor;
    return lateMs >= LATE_MS_MIN ? lateMs : null;
  }

  /** The greatest `lateMs` of the messages that are due first; null if none is late. It leaves out those that take too long to read. */
  *greatestLateMs(caller: Pick<Caller, 'connection'>): Operation<number | null> {
    const { replica, clock } = this.#context;
    const first: TimerPlace[] = [];
    replica.timers.visit(0, HELD - 1, (due, address) => first.push({ due, address }) < LATE_SAMPLE);
    if (first.length === 0) return null;
    let [greatest, left] = [0, first.length];
    yield (resume) => {
      const end = (): void => {
        left = -1;
        clock.clearTimer(timer);
        resume();
      };
      const timer = clock.setTimer(LATE_WAIT_MS, end);
      for (const { due, address } of first) {
        perform(this.#records.find(address, caller), (found) => {
          if (found.type === 'found')
            greatest = Math.max(greatest, this.lateMs(readRecord(found.record, 0), due) ?? 0);
          if ((left -= 1) === 0) end();
        });
      }
    };
    return greatest || null;
  }

  /** Delivers a message before its time, or drops it. Cancelling one that was recalled succeeds. */
  *end(address: number, ending: TimerEnding, caller: Caller): Operation<Done | NotDone> {
    const found = yield* this.#records.find(address, caller);
    if (found.type === 'refused') return found;
    const message = found.type === 'found' ? traced(this.#context.replica.records, found.record) : null;
    if (message?.topic !== SystemTopic.TIMER && message?.topic !== SystemTopic.SCHEDULE) return NOT_DELAYED;
    const timer = yield* this.timerOf(message);
    if (timer !== null) {
      if (timer.due >= HELD) return MOVING;
      const result = yield* ending === 'cancel'
        ? this.#cancel(timer, message)
        : this.#deliver(timer, message);
      if (result !== null) return result;
    }
    return ending === 'cancel' && this.wasRecalled(message) ? DONE : NOT_WAITING;
  }

  /** Null if the timer has ended otherwise meanwhile. */
  *#cancel(timer: TimerPlace, message: MessageRecord): Operation<Done | NotDone | null> {
    const keys = [recallKeyOf(firstAddressOf(message))];
    const outcome = yield* proposed(this.#context.replica, { type: 'recallTimer', ...timer, keys });
    return outcome.type === 'applied' && !outcome.changed ? null : resultOf(outcome);
  }

  /** The same entry as when it is due, which takes effect only while the timer exists. */
  *#deliver(timer: TimerPlace, message: TracedRecord): Operation<Done | NotDone | null> {
    const { replica } = this.#context;
    const record = destinationOf(replica, message) === null ? null : this.#delivery.recordOf(timer, message);
    if (record === null)
      return refused('topic-missing', 'the topic of the message was deleted or purged, or has no queues');
    const outcome = yield* waitFor<CommandOutcome>((done) =>
      replica.proposer.proposeWith({ type: 'removeTimers', timers: [timer] }, [record], done),
    );
    return outcome.type === 'refused' && !replica.timers.has(timer) ? null : resultOf(outcome);
  }

  /** Visits the timers, the earliest first, until `visitor` returns false. */
  *#visitAll(visitor: (due: number, address: number) => boolean): Operation<void> {
    const { replica, clock } = this.#context;
    for (let from: TimerPlace | null = { due: 0, address: 0 }; from !== null;) {
      const { due: fromDue, address: fromAddress }: TimerPlace = from;
      let left = TIMERS_PER_TURN;
      from = null;
      const visit = (due: number, address: number): boolean => {
        if (left === 0) from = { due, address };
        left -= 1;
        return left >= 0 && visitor(due, address);
      };
      replica.timers.visit(fromDue, Infinity, visit, fromAddress);
      if (left < 0) yield (resume) => clock.immediate(resume);
    }
  }
}
