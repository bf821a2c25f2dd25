import type { ScheduleOptions } from '@ledgermq/client';
import { badOptions, scheduleChangeOf, type Administration } from '@ledgermq/client/internal';
import type { ScheduleChange, ScheduleDefinition, StoredSchedule } from '@ledgermq/protocol';
import type { DescribedChange, DescribedTask } from '../task/described-task.ts';
import { requireSchedule, scheduleSummary, timingText } from './schedule-summary.ts';

/** A schedule is named within its topic. */
export interface ScheduleName {
  readonly topic: string;
  readonly name: string;
}

type ScheduleTask = DescribedTask<ScheduleName>;

const REDECLARED = 'an application that declares this schedule';

/** Creates a schedule, or replaces all its settings except `paused`. Only the broker checks the pattern and the zone. */
export function setSchedule(
  admin: Administration,
  { topic, name }: ScheduleName,
  options: ScheduleOptions,
): DescribedChange<ScheduleName> {
  const change = scheduleChangeOf(topic, options);
  if (options.every !== undefined && options.timeZone !== undefined)
    throw badOptions('a time zone belongs to a cron pattern; an interval has none');
  return changeOf(admin, 'set', async () => {
    const old = await admin.schedules.find(topic, name);
    const { cron, timeZone = 'UTC' } = options;
    const warning =
      cron === undefined
        ? null
        : await admin.schedules.check({ topic, name }, cron, timeZone, old?.brokerName);
    const timing = timingText(change.definition as ScheduleDefinition);
    const sends = (options.paused ?? old?.paused) === true ? 'is paused, and would send' : 'sends';
    // It does not tell whether the message is the same, which would let a reader guess masked values.
    const verb = old === null ? 'create' : 'replace';
    return {
      ...putting(admin, { topic, name }, change, verb),
      effect: `${verb}s the schedule ${name}, which ${sends} a message to ${topic} ${timing}`,
      warnings: [
        warning ?? [],
        old === null ? [] : `it exists (${timingText(old)}), and ${REDECLARED} replaces it again`,
      ].flat(),
    };
  });
}

/** Pauses a schedule, or resumes it. */
export function pauseSchedule(
  admin: Administration,
  { topic, name }: ScheduleName,
  paused: boolean,
): DescribedChange<ScheduleName> {
  const verb = paused ? 'pause' : 'resume';
  return changeOf(admin, verb, async () => {
    const old = await requireSchedule(admin, topic, name);
    return {
      ...putting(admin, { topic, name }, { paused }, verb),
      effect: paused
        ? `sends no messages of the schedule ${name} to ${topic}; the planned times of the pause are skipped`
        : `sends the message of the schedule ${name} to ${topic} ${timingText(old)}, from its next planned time`,
    };
  });
}

/** Messages that it has sent stay. */
export function deleteSchedule(
  admin: Administration,
  { topic, name }: ScheduleName,
): DescribedChange<ScheduleName> {
  const { schedules } = admin;
  const what = `the schedule ${name} of ${topic}`;
  return changeOf(admin, 'delete', async () => {
    const old = await requireSchedule(admin, topic, name);
    return {
      title: `delete ${what}`,
      effect: `deletes ${what} (${timingText(old)}); the messages that it has sent stay`,
      facts: { topic, name },
      warnings: [`${REDECLARED} creates it again; a pause outlasts that`],
      question: `Delete ${what}?`,
      steps: [{ description: `delete ${what}`, run: () => schedules.delete(topic, name) }],
      unmet: async () => ((await schedules.find(topic, name)) === null ? [] : ['it still exists']),
      result: () => ({ fields: { topic, name }, sentence: `deleted ${what}` }),
    };
  });
}

/** Needs no lock: each change is one command in one broker group, which orders it with all others. */
function changeOf(
  { cluster }: Administration,
  verb: string,
  plan: () => Promise<ScheduleTask>,
): DescribedChange<ScheduleName> {
  return { name: `schedules ${verb}`, clock: cluster.ports.clock, locks: [], plan };
}

function putting(
  admin: Administration,
  { topic, name }: ScheduleName,
  change: ScheduleChange,
  verb: 'create' | 'replace' | 'pause' | 'resume',
): Omit<ScheduleTask, 'effect'> {
  const what = `the schedule ${name} of ${topic}`;
  let fields: object = { topic, name };
  return {
    title: `${verb} ${what}`,
    facts: { topic, name },
    steps: [
      {
        description: `${verb} ${what}`,
        run: async () => void (await admin.schedules.put(topic, name, change)),
      },
    ],
    async unmet() {
      const found = await admin.schedules.find(topic, name);
      if (found === null) return ['it does not exist'];
      fields = scheduleSummary(found);
      return hasChange(found, change) ? [] : [`it has other settings, from ${found.changedBy}`];
    },
    result: () => ({ fields, sentence: `${verb}d ${what}` }),
  };
}

function hasChange(found: StoredSchedule, { definition, paused = found.paused }: ScheduleChange): boolean {
  // As the broker stores them.
  const wanted = definition && {
    ...definition,
    cron: definition.cron?.trim().replaceAll(/\s+/g, ' ') ?? null,
    properties: Buffer.from(definition.properties).toString(),
  };
  const fields = Object.entries({ ...wanted, paused }) as [keyof StoredSchedule, unknown][];
  return fields.every(([field, value]) => found[field] === value);
}
