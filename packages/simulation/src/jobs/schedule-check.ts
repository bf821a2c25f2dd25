import type { Period } from '@ledgermq/checker/internal';
import { WALL_START_MS } from '../machines/machine-clock.ts';
import type { SimWorld } from '../world/sim-world.ts';
import type { StoredMessage } from './archive.ts';
import type { Timetable } from './names.ts';
import { timeOutside } from './outages.ts';

/** How far the wall clock of a machine is off. */
const SKEW_MS = 60;
const LATE_MS = 1_500;

/**
 * - `schedule-twice`, `schedule-unplanned`: each message has another planned time, from before the schedule was paused.
 * - `schedule-early`, `schedule-late`: it is stored at that time, or soon after an outage.
 * - `schedule-missed`: planned times are left out only in an outage that is longer than the catch-up time. With `afterOutage: 'one'` the
 *   first of them is sent.
 *
 * @param active from the first successful declaration until the order to pause
 * @param pausedAt when that order had succeeded
 */
export function checkSchedule(
  { name, everyMs, options }: Timetable,
  stored: readonly StoredMessage[],
  times: { readonly active: Period; readonly pausedAt: number; readonly outages: readonly Period[] },
  world: Pick<SimWorld, 'report' | 'count'>,
): void {
  const { active, pausedAt, outages } = times;
  const report = (rule: string, planned: number, what: string): void =>
    world.report(rule, `${name}, planned for ${planned} ms, ${what}`);
  const storedAt = new Map<number, number>();
  for (const { schedule, at } of stored) {
    if (schedule?.name !== name) continue;
    const planned = schedule.plannedAt - WALL_START_MS;
    if (storedAt.has(planned))
      report('schedule-twice', planned, `is stored at ${storedAt.get(planned)} and ${at}`);
    if (schedule.plannedAt % everyMs !== 0 || planned > pausedAt + SKEW_MS)
      report('schedule-unplanned', planned, 'is no time of the schedule');
    if (at < planned - SKEW_MS) report('schedule-early', planned, `is stored at ${at}`);
    if (timeOutside(outages, { from: planned, to: at }) > LATE_MS)
      report('schedule-late', planned, `is stored at ${at}`);
    storedAt.set(planned, at);
    world.count(at > planned + LATE_MS ? 'planned time sent after an outage' : 'planned time sent');
  }
  const first = Math.ceil((active.from + SKEW_MS) / everyMs) * everyMs;
  for (let planned = first; planned < active.to - LATE_MS; planned += everyMs) {
    if (storedAt.has(planned)) continue;
    const sendsOne = options.afterOutage !== 'none';
    const from = sendsOne ? planned - everyMs : planned;
    while (!storedAt.has(planned + everyMs) && planned + everyMs < active.to) planned += everyMs;
    // A master may pass over them from `to` on, and has done so by `passedAt`.
    const to = sendsOne ? Math.max(from + options.catchUp, planned) : planned + options.catchUp;
    const passedAt = storedAt.get(sendsOne ? from : planned + everyMs) ?? from;
    const isOutage = passedAt + SKEW_MS > to && timeOutside(outages, { from, to }) <= LATE_MS;
    if (isOutage) world.count('planned times passed over in an outage');
    else report('schedule-missed', planned, `is missing, as are all since ${from} ms`);
  }
}
