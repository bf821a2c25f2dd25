import {
  brokersOf,
  describeSchedule,
  NotFoundError,
  type Administration,
  type Gaps,
  type ScheduleOnBroker,
} from '@ledgermq/client/internal';
import { durationArgument } from '@ledgermq/platform';

/** A schedule without its message, as the command line and the HTTP API show it. See `ScheduleDescription`. */
export interface ScheduleSummary {
  readonly topic: string;
  readonly name: string;
  readonly brokerName: string;
  readonly cron: string | null;
  readonly everyMs: number | null;
  readonly timeZone: string;
  readonly catchUpMs: number;
  readonly afterOutage: 'one' | 'none';
  readonly paused: boolean;
  readonly nextAt: number | null;
  readonly lastAt: number | null;
  readonly changedBy: string;
  readonly problem: string | null;
  readonly warning: string | null;
}

export function scheduleSummary(stored: ScheduleOnBroker): ScheduleSummary {
  const { topic, name, brokerName, cron, everyMs, timeZone, catchUpMs, afterOutage, paused } = stored;
  const { nextAt, lastAt, changedBy, problem, warning = null } = describeSchedule(stored);
  const timing = { cron, everyMs, timeZone, catchUpMs, afterOutage };
  return { topic, name, brokerName, ...timing, paused, nextAt, lastAt, changedBy, problem, warning };
}

export interface ScheduledMessage {
  readonly body: Buffer;
  readonly tags: string | null;
  readonly keys: readonly string[];
  readonly shardingKey: string | null;
  readonly priority: number | null;
  readonly properties: Readonly<Record<string, string>>;
}

/** It is empty for a schedule from the list of all topics. */
export function scheduledMessageOf(stored: ScheduleOnBroker): ScheduledMessage {
  const { message } = describeSchedule(stored);
  return {
    body: message?.body ?? Buffer.alloc(0),
    tags: message?.tags ?? null,
    keys: [message?.keys ?? []].flat().flatMap((keys) => keys.split(' ')),
    shardingKey: message?.shardingKey ?? null,
    priority: message?.priority ?? null,
    properties: message?.properties ?? {},
  };
}

/** Such as `every 10m` or `at "0 3 * * *" in Europe/Berlin`. */
export function timingText({
  cron,
  everyMs,
  timeZone,
}: Pick<ScheduleSummary, 'cron' | 'everyMs' | 'timeZone'>): string {
  return everyMs === null ? `at "${cron}" in ${timeZone}` : `every ${durationArgument(everyMs)}`;
}

/** The schedules of a topic or of all topics, sorted, from the broker groups that respond. @throws if none does. */
export async function listSchedules(
  { cluster, schedules }: Administration,
  gaps: Gaps,
  topic?: string,
): Promise<ScheduleSummary[]> {
  let brokers = await cluster.brokers();
  if (topic !== undefined) {
    const { route, absent } = await cluster.routes.lookUp(topic);
    if (route === null && absent.size === 0) throw new NotFoundError('topic', topic);
    gaps.add(...Array.from(absent.keys(), (source) => ({ source, reason: 'it is down' })));
    brokers = brokersOf([...(route?.subscribeQueues ?? []), ...(route?.publishQueues ?? [])]);
  }
  const found = await gaps.fromBrokers((name) => schedules.list(topic, [name]), brokers);
  gaps.requireSome(brokers);
  return found
    .flat()
    .map(scheduleSummary)
    .sort((a, b) => a.topic.localeCompare(b.topic) || a.name.localeCompare(b.name));
}

/** @throws NotFoundError */
export async function requireSchedule(
  { schedules }: Administration,
  topic: string,
  name: string,
): Promise<ScheduleOnBroker> {
  const found = await schedules.find(topic, name);
  if (found === null) throw new NotFoundError('schedule', name, `${topic} has no schedule ${name}`);
  return found;
}
