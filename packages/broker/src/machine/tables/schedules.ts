import { Buffer } from 'node:buffer';
import { ledgermq } from '#generated/command.js';
import type { CommandOf } from '../command.ts';
import type { Incarnations } from '../incarnation.ts';
import { machineLimits } from '../machine-limits.ts';
import type { Encodable, Plain } from '../proto-fields.ts';
import {
  pairKey,
  RowTable,
  splitPairKey,
  type CommandReply,
  type Commands,
  type DecodedRow,
  type Pausing,
} from '../table.ts';

type Row = ledgermq.machine.ScheduleRow;
/** See `ScheduleRow` in command.proto. Each change creates a new object. */
export type Schedule = Plain<Row>;
type Named = Pick<Schedule, 'topic' | 'name'>;

/** Messages have up to 64 KiB. */
const ROWS_PER_TURN = 128;

export function scheduleKey({ topic, name }: Named): string {
  return pairKey(topic, name);
}

export function scheduleBytes({ properties, body }: Pick<Schedule, 'properties' | 'body'>): number {
  return Buffer.byteLength(properties) + body.length;
}

/** The schedules that this broker group owns. The master decides when one is due; the table lets each planned time pass only once. */
export class ScheduleTable extends RowTable<Row> {
  /** By topic and name. */
  #topics = new Map<string, Map<string, Schedule>>();
  #size = 0;
  #bytes = 0;

  readonly commands: Commands<
    'putSchedule' | 'deleteSchedule' | 'advanceSchedule',
    { topics: Incarnations }
  > = {
    putSchedule: {
      apply: (command, { topics }, { incarnation }) => this.#put(command, topics, incarnation),
    },
    deleteSchedule: {
      apply: (command) => {
        const old = this.get(command);
        if (old?.revision !== command.revision) return 'invalid';
        this.#delete(old);
        return 'changed';
      },
    },
    advanceSchedule: {
      apply: (command) => {
        const { revision, from, to, sent } = command;
        const old = this.get(command);
        if (old?.revision !== revision || old.nextAt !== from || to <= from) return 'unchanged';
        this.willChange(scheduleKey(old));
        this.#set({ ...old, nextAt: to, lastAt: sent ? from : old.lastAt });
        return 'changed';
      },
    },
  };

  constructor() {
    super('schedule/', ledgermq.machine.ScheduleRow, ROWS_PER_TURN);
  }

  get size(): number {
    return this.#size;
  }

  get({ topic, name }: Named): Schedule | undefined {
    return this.#topics.get(topic)?.get(name);
  }

  of(topic: string): Schedule[] {
    return [...(this.#topics.get(topic)?.values() ?? [])];
  }

  all(): Schedule[] {
    const all: Schedule[] = [];
    for (const ofTopic of this.#topics.values()) for (const schedule of ofTopic.values()) all.push(schedule);
    return all;
  }

  deleteTopic(topic: string): void {
    for (const schedule of this.of(topic)) this.#delete(schedule);
  }

  override *prepareRestore(rows: readonly DecodedRow<Row>[]): Pausing<() => void> {
    const next = yield* this.fill(new ScheduleTable(), rows);
    return () => {
      this.reset();
      this.#topics = next.#topics;
      this.#size = next.#size;
      this.#bytes = next.#bytes;
    };
  }

  protected rowOf(key: string): Encodable<Row> | undefined {
    const [topic, name] = splitPairKey(key);
    return this.get({ topic, name });
  }

  protected addRow(row: Schedule): void {
    // The decoded body is a view of a whole entry or snapshot.
    this.#set({ ...row, body: new Uint8Array(row.body) });
  }

  protected clear(): void {
    this.#topics = new Map();
    this.#size = 0;
    this.#bytes = 0;
  }

  #put(
    { schedule, topicIncarnation, keepsNext }: CommandOf<'putSchedule'>,
    topics: Incarnations,
    revision: number,
  ): CommandReply {
    if (schedule === undefined || topics.incarnationOf(schedule.topic) !== topicIncarnation) return 'invalid';
    const old = this.get(schedule);
    const { lastAt } = old ?? schedule;
    const { nextAt } = keepsNext ? (old ?? schedule) : schedule;
    if ((old?.revision ?? 0) !== schedule.revision || nextAt <= lastAt) return 'invalid';
    const added = old === undefined ? 1 : 0;
    const bytes = this.#bytes + scheduleBytes(schedule) - (old === undefined ? 0 : scheduleBytes(old));
    if (
      this.#size + added > machineLimits.schedulesMax ||
      (this.#topics.get(schedule.topic)?.size ?? 0) + added > machineLimits.topicSchedulesMax ||
      bytes > machineLimits.scheduleBytesMax
    )
      return 'limit-exceeded';
    this.willChange(scheduleKey(schedule));
    this.addRow({ ...schedule, nextAt, lastAt, revision });
    return 'changed';
  }

  #set(schedule: Schedule): void {
    const old = this.get(schedule);
    const ofTopic = this.#topics.get(schedule.topic) ?? new Map<string, Schedule>();
    this.#topics.set(schedule.topic, ofTopic.set(schedule.name, schedule));
    if (old === undefined) this.#size += 1;
    this.#bytes += scheduleBytes(schedule) - (old === undefined ? 0 : scheduleBytes(old));
  }

  #delete(schedule: Schedule): void {
    const ofTopic = this.#topics.get(schedule.topic);
    this.willChange(scheduleKey(schedule));
    ofTopic?.delete(schedule.name);
    if (ofTopic?.size === 0) this.#topics.delete(schedule.topic);
    this.#size -= 1;
    this.#bytes -= scheduleBytes(schedule);
  }
}
