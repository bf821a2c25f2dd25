import { decodeProperties, SCHEDULE_PAGE, type MessageRecord, type ScheduleChange } from '@ledgermq/protocol';
import {
  definition,
  deleteSchedule,
  moveSchedule,
  pairsOf,
  putSchedule,
} from '../conformance/job-samples.ts';
import type { Operator } from './operator.ts';
import type { Producer } from './producer.ts';
import { expect, type Content, type ReferenceModel } from './reference-model.ts';
import type { Mishap, ScheduleAction } from './steps.ts';
import { NO_MISHAP, textOf, type Session, type UnreliableCluster } from './unreliable-cluster.ts';

/** The time in which a request has taken effect. */
interface Moment {
  readonly from: number;
  readonly to: number;
}

/** A time in which a schedule ran with one interval. */
interface Stretch {
  readonly everyMs: number;
  readonly start: Moment;
  end: Moment;
}

interface Schedule {
  readonly topic: string;
  readonly name: string;
  readonly content: Content;
  readonly stretches: Stretch[];
  /** The planned times of its messages, in the order of their queue. */
  readonly runs: number[];
  everyMs: number;
  paused: boolean;
}

const NEVER: Moment = { from: Infinity, to: Infinity };
/** No outage of a story is as long. */
const CATCH_UP_MS = 3_600_000;
/** A run that is due while there is no master may be overtaken by the end of its schedule. */
const OVERTAKEN_MS = 8_000;

/**
 * An application that declares a schedule for each topic:
 *
 * - Each planned time has one message, and none is early.
 * - Declaring a schedule again, or moving it, neither adds nor skips a message.
 * - One that is paused or deleted sends nothing, and catches nothing up. Deleting a topic deletes its schedules.
 */
export class Scheduler {
  readonly #cluster: UnreliableCluster;
  readonly #model: ReferenceModel;
  readonly #operator: Operator;
  readonly #producer: Producer;
  readonly #session: Session = { breaks: 0, client: null, unread: [], heartbeat: () => null };
  /** By topic. */
  readonly #current = new Map<string, Schedule>();
  /** Includes deleted ones, while their topic exists. */
  #all: Schedule[] = [];

  constructor(cluster: UnreliableCluster, model: ReferenceModel, operator: Operator, producer: Producer) {
    this.#cluster = cluster;
    this.#model = model;
    this.#operator = operator;
    this.#producer = producer;
  }

  async act(topic: string, action: ScheduleAction, everyMs: number, mishap: Mishap): Promise<void> {
    if ((await this.#operator.queuesOf(topic)) === 0) return;
    const schedule = this.#current.get(topic) ?? this.#create(topic, everyMs);
    if (action === 'declare' || schedule.stretches.length === 0)
      await this.#declare(schedule, everyMs, mishap);
    else if (action === 'move') await this.#move(schedule, mishap);
    else if (action === 'delete') await this.#delete(schedule, mishap);
    else await this.#put(schedule, { paused: !schedule.paused }, mishap);
  }

  /** Must be called just before the deletion. Whatever the schedule sends later appears in a deleted topic. */
  topicEnds(topic: string): void {
    const { now } = this.#cluster;
    const schedule = this.#current.get(topic);
    if (schedule !== undefined) stop(schedule, { from: now, to: -Infinity });
    this.#current.delete(topic);
    for (const one of this.#all) if (one.topic === topic) this.#checkComplete(one);
    this.#all = this.#all.filter((one) => one.topic !== topic);
  }

  async finish(): Promise<void> {
    for (const schedule of this.#current.values()) await this.#delete(schedule, NO_MISHAP);
    for (const schedule of this.#all) this.#checkComplete(schedule);
  }

  #create(topic: string, everyMs: number): Schedule {
    const content = this.#producer.plainContent();
    const schedule: Schedule = { topic, name: 's', content, stretches: [], runs: [], everyMs, paused: false };
    this.#current.set(topic, schedule);
    this.#all.push(schedule);
    this.#model.recurs(content, topic, (record) => plannedTimeOf(schedule, record));
    return schedule;
  }

  #declare(schedule: Schedule, everyMs: number, mishap: Mishap): Promise<void> {
    const { body, flag, tag, note } = schedule.content;
    const message = { body: body.toString('base64'), flag, properties: pairsOf({ TAGS: tag, note }) };
    return this.#put(
      schedule,
      { definition: definition({ ...message, everyMs, catchUpMs: CATCH_UP_MS }) },
      mishap,
    );
  }

  async #put(schedule: Schedule, change: ScheduleChange, mishap: Mishap): Promise<void> {
    const from = this.#cluster.now;
    await this.#operator.change(putSchedule(change, nameOf(schedule)), mishap);
    const moment = { from, to: this.#cluster.now };
    const everyMs = change.definition?.everyMs ?? schedule.everyMs;
    const paused = change.paused ?? schedule.paused;
    if (everyMs === schedule.everyMs && paused === schedule.paused && schedule.stretches.length > 0) return;
    stop(schedule, moment);
    Object.assign(schedule, { everyMs, paused });
    if (!paused) schedule.stretches.push({ everyMs, start: moment, end: NEVER });
  }

  async #delete(schedule: Schedule, mishap: Mishap): Promise<void> {
    const from = this.#cluster.now;
    await this.#operator.change(deleteSchedule(nameOf(schedule)), mishap);
    stop(schedule, { from, to: this.#cluster.now });
    this.#current.delete(schedule.topic);
  }

  /** As `brokers retire` moves it, but back into the same broker group. */
  async #move(schedule: Schedule, mishap: Mishap): Promise<void> {
    const named = nameOf(schedule);
    const hold = moveSchedule({ action: 'hold', to: 'heir' }, named);
    const { answer } = await this.#cluster.ask(this.#session, hold, mishap);
    expect(answer.code === 0, 'a legal change is refused', textOf(answer));
    const [held] = SCHEDULE_PAGE.decode(answer.body).schedules;
    expect(held !== undefined, 'a schedule is lost', schedule.content.id);
    await this.#cluster.pass(schedule.everyMs);
    await this.#operator.change(moveSchedule({ action: 'release' }, named), mishap);
    if (held !== undefined)
      await this.#operator.change(moveSchedule({ action: 'accept', schedule: held }, named), mishap);
    await this.#cluster.pass(200);
  }

  #checkComplete({ topic, content, stretches, runs }: Schedule): void {
    // Retention has deleted messages that nobody saw.
    if (this.#model.contentsOf(topic, 0).includes(null)) return;
    for (const { everyMs, start, end } of stretches) {
      const until = Math.max(end.from - OVERTAKEN_MS, ...runs.filter((time) => time < end.from));
      for (let time = (Math.floor(start.to / everyMs) + 1) * everyMs; time <= until; time += everyMs)
        expect(runs.includes(time), 'a planned time has no message', `${content.id} at ${time}`);
    }
  }
}

function nameOf({ topic, name }: Schedule): { topic: string; name: string } {
  return { topic, name };
}

function stop({ stretches }: Schedule, moment: Moment): void {
  const last = stretches.at(-1);
  if (last?.end === NEVER) last.end = moment;
}

function plannedTimeOf({ content, stretches, runs }: Schedule, { properties }: MessageRecord): number {
  const time = Number(decodeProperties(properties.toString()).get('SCHEDULED_AT'));
  const what = `${content.id} at ${time}`;
  const isPlanned = stretches.some(
    ({ everyMs, start, end }) => time % everyMs === 0 && time > start.from && time <= end.to,
  );
  expect(isPlanned, 'a schedule sends at a time that was not planned', what);
  expect(time > (runs.at(-1) ?? 0), 'a planned time has two messages', what);
  runs.push(time);
  return time;
}
