import type { Buffer } from 'node:buffer';
import {
  decodeProperties,
  MessageProperty,
  readRecord,
  SystemTopic,
  type PropertyChanges,
} from '@ledgermq/protocol';
import { refused, type Refusal } from '../common/refusal.ts';
import { RETRY_MS_MAX } from '../common/caller.ts';
import { SCHEDULE_QUEUES } from '../../machine/bootstrap.ts';
import type { RecordTimer } from '../../machine/entry-timers.ts';
import { machineLimits } from '../../machine/machine-limits.ts';
import { initialOf, valueOf } from '../properties/stored-properties.ts';
import type { DelayLevels } from './delay-levels.ts';
import { DELAY_REQUEST_NAMES, delayRequestOf, wholeNumber, type DelayRequest } from './delay-request.ts';
import type { ServiceContext } from '../common/service-context.ts';

/** Where and how a message waits for its delivery. */
export interface Delay {
  readonly type: 'delay';
  readonly topic: string;
  readonly queueId: number;
  readonly timer: RecordTimer;
  /** Property that reports the delay to consumers and tools. Replaces one with the same name. */
  readonly property: readonly [name: string, value: string];
  /** The property by which the sender asked for a timer; null for a level, and for a delay that the broker chose. */
  readonly askedBy: string | null;
  /** Whether the client may recall the message. */
  readonly recallable: boolean;
}

const SECONDS_PER_DAY = 86_400;
/** Part of every property name that requests a delay. */
const IN_ALL_NAMES = 'DEL';
/** Initials of the property names to search for. */
const INITIALS: number = DELAY_REQUEST_NAMES.reduce((initials, name) => initials | initialOf(name, 0), 0);
/** A waiting message has only the properties of its present delay, which `delayRequestOf` relies on when it is forwarded. */
const EARLIER_DELAYS: PropertyChanges = [
  ...DELAY_REQUEST_NAMES,
  MessageProperty.TIMER_OUT_MS,
  MessageProperty.TIMER_ENQUEUE_MS,
  MessageProperty.TIMER_DEQUEUE_MS,
].map((name) => [name, null]);

/** Determines when messages are to be delivered: by delay level, or at a given time. */
export class MessageDelays {
  readonly #context: ServiceContext;
  readonly #levels: DelayLevels;

  constructor(context: ServiceContext, levels: DelayLevels) {
    this.#context = context;
    this.#levels = levels;
  }

  /**
   * The delay that a message requests; null if it can be delivered at once.
   *
   * @param message as the client sent it.
   * @param initials see `initialsOf`.
   */
  of(
    message: { readonly topic: string; readonly properties: string },
    initials: number,
  ): Delay | Refusal | null {
    const { topic, properties } = message;
    if ((initials & INITIALS) === 0 || !properties.includes(IN_ALL_NAMES)) return null;
    const now = this.#context.clock.now();
    const request = delayRequestOf(properties, topic, now);
    if (request?.kind === 'level') {
      const { value, text } = request;
      return Number.isNaN(value) ? illegal(`the delay level ${text} is not a number`) : this.byLevel(value);
    }
    if (valueOf(properties, MessageProperty.TIMER_DEL_UNIQKEY) !== null)
      return refused(
        'message-type-unsupported',
        'TIMER_DEL_UNIQKEY is not supported, recall the message instead',
      );
    return request === null ? null : this.#byTime(request);
  }

  /** Like `of`, for a half message. Its delay counts from now, but it cannot be delivered before its commit. */
  ofHalf(...args: Parameters<MessageDelays['of']>): Delay | Refusal | null {
    const delay = this.of(...args);
    return delay?.type === 'delay' ? { ...delay, recallable: false } : delay;
  }

  /** The times of a half message without a delay. */
  undelayedHalf(): RecordTimer {
    return { due: 0, now: this.#context.replica.timers.stamp() };
  }

  /** Whether a message of a batch requests a delay, according to its encoded properties. */
  askedIn(topic: string, properties: Buffer, initials: number): boolean {
    if ((initials & INITIALS) === 0 || !properties.includes(IN_ALL_NAMES)) return false;
    const text = properties.toString('latin1');
    const { timers } = this.#context.replica;
    const request = delayRequestOf(text, topic, this.#context.clock.now());
    // A message whose time has passed can be delivered at once.
    if (request?.kind === 'time' && timers.fromWall(request.value) <= timers.now()) return false;
    return this.of({ topic, properties: text }, initials) !== null;
  }

  byLevel(wanted: number): Delay | Refusal {
    const level = this.#levels.clamp(wanted);
    return this.#admitted({
      type: 'delay',
      topic: SystemTopic.SCHEDULE,
      queueId: Math.min(level, SCHEDULE_QUEUES) - 1,
      timer: this.#timerIn(this.#levels.delayMs(level)),
      property: [MessageProperty.DELAY_TIME_LEVEL, String(level)],
      askedBy: null,
      recallable: false,
    });
  }

  /** The requested delay, or the maximum if it is longer. */
  byMs(delayMs: number): Delay | Refusal {
    return this.#byTimer(
      this.#timerIn(Math.min(delayMs, this.#context.config.timerMaxDelaySec * 1_000)),
      null,
    );
  }

  /** When the delayed message stored at this log address is due; null if it cannot be read any more. */
  dueOf(address: number): number | null {
    const record = this.#context.replica.records.readStoredRecord(address);
    if (record === null) return null;
    const properties = decodeProperties(readRecord(record, 0).properties);
    return wholeNumber(properties.get(MessageProperty.TIMER_OUT_MS) ?? '');
  }

  #byTime({ name, kind, value }: DelayRequest): Delay | Refusal | null {
    const { replica, clock, config } = this.#context;
    const { timers } = replica;
    const at = kind === 'time' ? timers.fromWall(value) : null;
    const delayMs = at === null ? value : at - timers.now();
    // Shortly after the requested time, the message may be a retry of an earlier send that was delayed. It is then stored in the
    // same topic, so that the first attempt can be found.
    if (delayMs <= (at === null ? 0 : -RETRY_MS_MAX)) return null;
    const { timerMaxDelaySec } = config;
    if (!((at === null ? value : value - clock.now()) <= timerMaxDelaySec * 1_000))
      return illegal(
        `timer message illegal, the delay time should not be bigger than the max delay of ${spanText(timerMaxDelaySec)}`,
      );
    if (at === null) return this.#byTimer(this.#timerIn(delayMs), name);
    // The due time does not depend on the moment of the send, so that messages with the same time keep their order.
    const now = timers.stamp();
    return this.#byTimer({ due: Math.max(at, now) + 1, now }, name);
  }

  #timerIn(delayMs: number): RecordTimer {
    const now = this.#context.replica.timers.stamp();
    // The current millisecond has already begun.
    return { due: now + 1 + delayMs, now };
  }

  #byTimer(timer: RecordTimer, askedBy: string | null): Delay | Refusal {
    const property = [MessageProperty.TIMER_OUT_MS, String(timer.due)] as const;
    return this.#admitted({
      type: 'delay',
      topic: SystemTopic.TIMER,
      queueId: 0,
      timer,
      property,
      askedBy,
      recallable: true,
    });
  }

  #admitted(delay: Delay): Delay | Refusal {
    const { timersMax } = machineLimits;
    if (this.#context.replica.timers.size < timersMax) return delay;
    return refused('limit', `[LIMIT]${timersMax} messages wait for their delivery (timersMax), no more can`);
  }
}

/** Properties that a delayed message gets: the requested delay, and the queue to which it is delivered. */
export function delayProperties(
  { property, askedBy }: Delay,
  topic: string,
  queueId: number,
): PropertyChanges {
  return [
    ...EARLIER_DELAYS.filter(([name]) => name !== askedBy),
    property,
    [MessageProperty.REAL_TOPIC, topic],
    [MessageProperty.REAL_QUEUE_ID, String(queueId)],
  ];
}

/** `40 days`, or seconds if the span is not a whole number of days. */
function spanText(seconds: number): string {
  const days = seconds / SECONDS_PER_DAY;
  if (!Number.isInteger(days)) return `${seconds} s`;
  return days === 1 ? '1 day' : `${days} days`;
}

function illegal(remark: string): Refusal {
  return refused('message-illegal', remark);
}
