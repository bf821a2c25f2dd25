import type { AnomalyType } from '../log/anomaly.ts';
import type { JobHistory, JobReport } from './job-history.ts';
import type { SchedulePromise } from './job-values.ts';

/** When the message of each planned time was stored. Both are milliseconds of the history. */
type StoreTimes = ReadonlyMap<number, number>;

/** Checks that a schedule stores one message for each planned time, at that time or soon after an outage. */
export function checkSchedule(history: JobHistory, promise: SchedulePromise, report: JobReport): void {
  const { topic, name, everyMs, startedAt, skewMs, lateMs, pausedAt = Infinity } = promise;
  const storedAt = new Map<number, number>();
  for (const { schedule, at } of history.storedIn(topic)) {
    if (schedule?.name !== name) continue;
    const planned = schedule.plannedAt - startedAt;
    const found = (type: AnomalyType): void =>
      report.anomaly(type, `a message that was planned for ${planned} ms is stored at ${Math.round(at)} ms`);
    if (storedAt.has(planned)) found('schedule-twice');
    if (schedule.plannedAt % everyMs !== 0 || planned > pausedAt + skewMs) found('schedule-unplanned');
    if (at < planned - skewMs) found('schedule-early');
    if (history.exceeds({ from: planned, to: at }, lateMs)) found('schedule-late');
    storedAt.set(planned, at);
    report.count(at > planned + lateMs ? 'planned time sent after an outage' : 'planned time sent');
  }
  checkGaps(history, promise, storedAt, report);
  checkRestart(promise, storedAt, report);
}

/** Planned times may be skipped only in an outage that outlasts the catch-up time. */
function checkGaps(
  history: JobHistory,
  promise: SchedulePromise,
  storedAt: StoreTimes,
  report: JobReport,
): void {
  const { everyMs, catchUpMs, startedAt, due, skewMs, lateMs } = promise;
  const sendsOne = promise.afterOutage === 'one';
  const plannedFrom = (time: number): number => Math.ceil((startedAt + time) / everyMs) * everyMs - startedAt;
  const end = plannedFrom(due.to + lateMs);
  const sent = [...storedAt.keys()].filter((planned) => planned < end).sort((one, other) => one - other);
  let expected = plannedFrom(due.from + skewMs);
  for (const next of [...sent, end]) {
    if (next > expected && expected < due.to) {
      const last = next - everyMs;
      const from = sendsOne ? expected - everyMs : expected;
      // A master may skip the gap from `to` on, and has done so by `skippedAt`.
      const to = sendsOne ? Math.max(from + catchUpMs, last) : last + catchUpMs;
      const skippedAt = storedAt.get(sendsOne ? from : next) ?? from;
      if (skippedAt + skewMs > to && !history.exceeds({ from, to }, lateMs))
        report.count('planned times passed over in an outage');
      else report.anomaly('schedule-missed', `the planned times from ${expected} to ${last} ms are missing`);
    }
    expected = Math.max(expected, plannedFrom(next + 1));
  }
}

function checkRestart(promise: SchedulePromise, storedAt: StoreTimes, report: JobReport): void {
  const { restartedAt, catchUpMs, afterOutage } = promise;
  if (restartedAt === undefined) return;
  const { length } = [...storedAt].filter(
    ([planned, at]) => at >= restartedAt && planned < restartedAt - catchUpMs,
  );
  const expected = afterOutage === 'one' ? 1 : 0;
  const text = `${length} planned times beyond the catch-up time were sent after the restart, instead of ${expected}`;
  if (length !== expected) report.anomaly(length < expected ? 'schedule-missed' : 'schedule-surplus', text);
}
