import { Buffer } from 'node:buffer';
import { isDeepStrictEqual } from 'node:util';
import {
  SCHEDULE_CATCH_UP_MS,
  SCHEDULE_MESSAGE_BYTES_MAX,
  SCHEDULE_MOVING,
  scheduleNameFault,
  JobProperty,
  leavesFor,
  type ScheduleChange,
  type ScheduleDefinition,
  type ScheduleMove,
  type SchedulePage,
  type StoredSchedule,
  type TimingCheck,
} from '@ledgermq/protocol';
import { machineLimits } from '../../machine/machine-limits.ts';
import { scheduleBytes, scheduleKey, type Schedule } from '../../machine/tables/schedules.ts';
import type { Proposal } from '../../replica/group-port.ts';
import type { CallerQuota } from '../common/caller.ts';
import { proposed, type Operation } from '../common/operation.ts';
import {
  finalRefusal,
  NOT_MASTER,
  notDone,
  refused,
  refusedWhileRetiring,
  type NotDone,
  type Refusal,
} from '../common/refusal.ts';
import type { ServiceContext } from '../common/service-context.ts';
import { valueOf } from '../properties/stored-properties.ts';
import {
  newPatternFault,
  plannedAfter,
  runsPerSecondMax,
  timingFault,
  timingWarning,
} from './planned-times.ts';
import type { ScheduleRuns } from './schedule-runs.ts';

type Named = Pick<Schedule, 'topic' | 'name'>;
type Declared = Omit<Schedule, keyof Named | keyof typeof NEW>;

/** The schedule as a change has left it; null if there is none. */
export interface ScheduleChanged {
  readonly type: 'schedule';
  readonly schedule: StoredSchedule | null;
}

/** The command for the schedule as it is now; null if it is as wanted. */
type Plan = (old: Schedule | undefined) => Proposal | Refusal | null;

const NEW = { paused: false, nextAt: 0, lastAt: 0, revision: 0, changedBy: '', movingTo: '' };
/** Of different changes that arrive together, one wins in each attempt. */
const ATTEMPTS_MAX = 32;
const PAGE_ROWS = 256;
const PAGE_BYTES = 1024 * 1024;
const TABLE_FULL = refused(
  'limit',
  `[LIMIT]a broker group holds ${machineLimits.schedulesMax} schedules (schedulesMax), ${machineLimits.topicSchedulesMax} of one topic ` +
    `(topicSchedulesMax), with ${machineLimits.scheduleBytesMax} bytes of messages (scheduleBytesMax)`,
);

/** Creates, changes, lists and moves the schedules of one broker group. Every operation may be repeated. */
export class ScheduleOperations {
  readonly #context: ServiceContext;
  readonly #runs: ScheduleRuns;

  constructor(context: ServiceContext, runs: ScheduleRuns) {
    this.#context = context;
    this.#runs = runs;
  }

  /** Only a new timing, or the end of a pause, moves the next planned time. */
  put(
    named: Named,
    { definition, paused }: ScheduleChange,
    changedBy: string,
    quota: CallerQuota | null = null,
  ): Operation<ScheduleChanged | NotDone> {
    const { replica } = this.#context;
    return this.#change(named, (old) => {
      // The caller has found it here just before it left.
      const home = leavesFor(replica.topics.get(named.topic)?.attributes ?? {});
      if (old === undefined && home !== null) return moving({ ...named, movingTo: home });
      if (old === undefined && definition === undefined) return null;
      if (old === undefined && this.#context.retiring())
        return refusedWhileRetiring(replica.brokerName, 'new schedules');
      const declared = definition === undefined ? {} : declaredIn(definition);
      const wanted = {
        ...NEW,
        ...named,
        ...old,
        ...declared,
        paused: paused ?? old?.paused ?? false,
      } as Schedule;
      if (isDeepStrictEqual(wanted, old)) return null;
      if (old !== undefined && old.movingTo !== '') return moving(old);
      const now = this.#runs.now();
      const refusal = definition === undefined ? null : this.#refusalOf(definition, wanted, old, now);
      if (refusal !== null) return refusal;
      const overQuota =
        definition === undefined || quota === null
          ? null
          : this.#quotaRefusal({ ...wanted, changedBy }, old, quota);
      if (overQuota !== null) return overQuota;
      const keepsNext =
        old?.cron === wanted.cron &&
        old.everyMs === wanted.everyMs &&
        old.timeZone === wanted.timeZone &&
        (wanted.paused || !old.paused);
      const nextAt = keepsNext ? wanted.nextAt : plannedAfter(wanted, Math.max(now, wanted.lastAt));
      // A pause must not move the schedule to the quota of the operator.
      const author = definition === undefined ? wanted.changedBy : changedBy;
      return this.#putCommand({ ...wanted, nextAt, changedBy: author }, keepsNext);
    });
  }

  /** Succeeds if there is none. */
  delete(named: Named): Operation<ScheduleChanged | NotDone> {
    return this.#change(named, (old) =>
      old === undefined ? null : old.movingTo === '' ? deleteCommand(old) : moving(old),
    );
  }

  move(named: Named, move: ScheduleMove): Operation<ScheduleChanged | NotDone> {
    return this.#change(named, (old) => {
      if (move.action === 'release')
        return old !== undefined && old.movingTo !== '' ? deleteCommand(old) : null;
      if (move.action === 'keep')
        return old?.movingTo ? this.#putCommand({ ...old, movingTo: '' }, true) : null;
      if (move.action === 'hold')
        return old?.movingTo === '' ? this.#putCommand({ ...old, movingTo: move.to }, true) : null;
      // One that is on its way out must not pass for the one that arrives.
      if (old !== undefined) return old.movingTo === '' ? null : moving(old);
      const { paused, nextAt, lastAt, changedBy } = move.schedule;
      const state = {
        paused,
        nextAt,
        lastAt: lastAt ?? 0,
        changedBy: changedBy.slice(0, machineLimits.nameBytesMax),
      };
      const moved = { ...NEW, ...named, ...declaredIn(move.schedule), ...state };
      // Its message is not checked: if the topic refuses that now, the schedule moves all the same, and shows the problem.
      const fault =
        definitionFault(move.schedule, moved, this.#runs.now()) ??
        (nextAt > state.lastAt ? null : 'the next planned time must be after the last one');
      return fault === null ? this.#putCommand(moved, false) : refused('parameter-illegal', fault);
    });
  }

  /** What `put` would say of a pattern and its zone. */
  check(named: Named, pattern: string, timeZone: string): TimingCheck {
    const timing = { cron: spaced(pattern), everyMs: 0, timeZone };
    const now = this.#runs.now();
    const old = this.#context.replica.tables.schedules.get(named);
    const fault = timingFault(timing, now) ?? this.#newPatternFault(timing.cron, old);
    return { fault, warning: fault === null ? timingWarning(timing, now) : null };
  }

  /** @param selection all schedules, those of a topic, or one */
  page(
    { topic, name }: { readonly topic?: string; readonly name?: string | undefined },
    after: string,
  ): SchedulePage {
    const { schedules: table } = this.#context.replica.tables;
    const chosen =
      topic === undefined
        ? table.all()
        : name === undefined
          ? table.of(topic)
          : [table.get({ topic, name }) ?? []].flat();
    const byKey = new Map(chosen.map((schedule) => [scheduleKey(schedule), schedule]));
    const keys = [...byKey.keys()].filter((key) => key > after).sort();
    const schedules: StoredSchedule[] = [];
    for (let bytes = 0; schedules.length < Math.min(keys.length, PAGE_ROWS) && bytes < PAGE_BYTES;) {
      const schedule = byKey.get(keys[schedules.length] as string) as Schedule;
      // The messages are only for those who have a permission on their topic.
      const shown = topic === undefined ? { properties: '', body: new Uint8Array(0) } : schedule;
      bytes += scheduleBytes(shown);
      schedules.push(this.#stored(schedule, shown, name === undefined));
    }
    return {
      schedules,
      after: schedules.length < keys.length ? (keys[schedules.length - 1] as string) : null,
    };
  }

  /** The table accepts a command only for the revision that it was planned for. */
  *#change(named: Named, plan: Plan): Operation<ScheduleChanged | NotDone> {
    const { replica, leadership } = this.#context;
    const { schedules } = replica.tables;
    const fault = scheduleNameFault(named.name);
    if (fault !== null) return refused('parameter-illegal', fault);
    for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt += 1) {
      if (!leadership.current().leading) return NOT_MASTER;
      const command = plan(schedules.get(named));
      if (command?.type === 'refused') return command;
      const outcome = command === null ? null : yield* proposed(replica, command);
      if (outcome?.type === 'refused' && outcome.reason === 'invalid') continue;
      if (outcome?.type === 'refused' && outcome.reason === 'table-full') return TABLE_FULL;
      if (outcome !== null && outcome.type !== 'applied') return notDone(outcome);
      if (outcome !== null) this.#runs.changed();
      const schedule = schedules.get(named);
      return { type: 'schedule', schedule: schedule === undefined ? null : this.#stored(schedule) };
    }
    return finalRefusal('overloaded');
  }

  #putCommand(schedule: Schedule, keepsNext: boolean): Proposal | Refusal {
    const { topics, brokerName } = this.#context.replica;
    const topicIncarnation = topics.incarnationOf(schedule.topic);
    if (topicIncarnation === undefined)
      return refused('topic-missing', `topic[${schedule.topic}] has no queues in ${brokerName}`);
    return { type: 'putSchedule', schedule, topicIncarnation, keepsNext };
  }

  /** Nothing delays the message of a schedule, so all those of a user together must stay within its quota for sends. */
  #quotaRefusal(wanted: Schedule, old: Schedule | undefined, quota: CallerQuota): Refusal | null {
    const others = this.#context.replica.tables.schedules
      .all()
      .filter((one) => one !== old && one.changedBy === wanted.changedBy);
    let [messages, bytes] = [0, 0];
    for (const schedule of [wanted, ...others]) {
      const perSecond = runsPerSecondMax(schedule);
      messages += perSecond;
      bytes += perSecond * scheduleBytes(schedule);
    }
    return quota.sustain(messages, bytes);
  }

  /** Null if the schedule could send its message now. */
  #refusalOf(
    definition: ScheduleDefinition,
    schedule: Schedule,
    old: Schedule | undefined,
    now: number,
  ): Refusal | null {
    const illegal = (remark: string): Refusal => refused('parameter-illegal', remark);
    const fault = definitionFault(definition, schedule, now) ?? this.#newPatternFault(schedule.cron, old);
    if (fault !== null) return illegal(fault);
    const message = this.#runs.check({ ...schedule, nextAt: now });
    if (message.type === 'refused') return message;
    return message.holders === null ? null : illegal('the message of a schedule cannot be delayed');
  }

  /** An application declares its schedule again at every start, which must go on working. */
  #newPatternFault(cron: string, old: Schedule | undefined): string | null {
    return cron === old?.cron ? null : newPatternFault(cron);
  }

  /** @param isListed leaves the planned times out of the warning, because those of a whole page would take too long */
  #stored(
    schedule: Schedule,
    { properties, body }: Pick<Schedule, 'properties' | 'body'> = schedule,
    isListed: boolean = false,
  ): StoredSchedule {
    const { topic, name, cron, everyMs, timeZone, catchUpMs, flag, paused, nextAt, lastAt, changedBy } =
      schedule;
    return {
      topic,
      name,
      cron: cron || null,
      everyMs: everyMs || null,
      timeZone,
      catchUpMs,
      afterOutage: schedule.skipsOutage ? 'none' : 'one',
      properties,
      body: Buffer.from(body).toString('base64'),
      flag,
      paused,
      nextAt,
      lastAt: lastAt || null,
      changedBy,
      movingTo: schedule.movingTo || null,
      problem: this.#runs.problemOf(schedule),
      warning: timingWarning(schedule, isListed ? undefined : this.#runs.now()) ?? undefined,
    };
  }
}

/** Null if the definition is valid, whatever its topic. */
function definitionFault(
  { cron, everyMs }: ScheduleDefinition,
  schedule: Schedule,
  now: number,
): string | null {
  const { min, max } = SCHEDULE_CATCH_UP_MS;
  if ((schedule.cron === '') === (everyMs === null) || (cron !== null && everyMs !== null))
    return 'a schedule needs either a cron pattern or an interval';
  if (schedule.catchUpMs < min || schedule.catchUpMs > max)
    return 'the catch-up time must be from a second to a day';
  if (schedule.body.length === 0 || scheduleBytes(schedule) > SCHEDULE_MESSAGE_BYTES_MAX)
    return `the message of a schedule needs a body, and may have ${SCHEDULE_MESSAGE_BYTES_MAX} bytes with its properties`;
  if (valueOf(schedule.properties, JobProperty.DEDUPLICATION_KEY) !== null)
    return 'the message of a schedule cannot have a deduplication key, which would drop its later runs';
  return timingFault(schedule, now);
}

function declaredIn({
  cron,
  everyMs,
  timeZone,
  catchUpMs,
  afterOutage,
  properties,
  body,
  flag,
}: ScheduleDefinition): Declared {
  return {
    cron: spaced(cron ?? ''),
    everyMs: everyMs ?? 0,
    timeZone,
    catchUpMs,
    skipsOutage: afterOutage === 'none',
    // As it will be read from the log, where half a surrogate pair is replaced.
    properties: Buffer.from(properties).toString(),
    body: new Uint8Array(Buffer.from(body, 'base64')),
    flag,
  };
}

function spaced(cron: string): string {
  return cron.trim().replace(/\s+/g, ' ');
}

function deleteCommand({ topic, name, revision }: Schedule): Proposal {
  return { type: 'deleteSchedule', topic, name, revision };
}

function moving({ name, movingTo }: Pick<Schedule, 'name' | 'movingTo'>): Refusal {
  return refused(
    'limit',
    `${SCHEDULE_MOVING}schedule ${name} is moving to ${movingTo}; if "ledgermq brokers retire" was interrupted, run it again`,
  );
}
