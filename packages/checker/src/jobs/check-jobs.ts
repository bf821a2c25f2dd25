import type { History } from '../history/history.ts';
import type { Period } from '../history/period.ts';
import { AnomalyList, type AnomalyType, type AnomalyVerdict } from '../log/anomaly.ts';
import { checkLimits, checkPriorities } from './check-dispatch.ts';
import { checkSchedule } from './check-schedule.ts';
import { checkKeys, checkSends } from './check-sends.ts';
import { checkSteps } from './check-steps.ts';
import { checkVariedOutputs } from './check-varied-outputs.ts';
import { JobHistory, type JobReport } from './job-history.ts';

/** The result for one promise. */
export interface JobVerdict extends AnomalyVerdict {
  /** For example `keys of orders`. */
  readonly object: string;
  /** How often each correct case occurred, such as `concurrency reached`. */
  readonly cases: ReadonlyMap<string, number>;
}

/**
 * Checks each promise about jobs that a history declares.
 *
 * @param outages periods in which nothing has to be on time, in milliseconds of the history
 * @throws CheckerError OPERATION_INVALID
 */
export function checkJobs(
  history: History,
  outages: readonly Period[],
  allowed: readonly AnomalyType[] = [],
): JobVerdict[] {
  const jobs = new JobHistory(history, outages);
  const apply = <Terms>(
    rule: (history: JobHistory, terms: Terms, report: JobReport) => void,
    terms: Terms,
    object: string,
  ): JobVerdict => {
    const anomalies = new AnomalyList(object);
    const cases = new Map<string, number>();
    rule(jobs, terms, {
      anomaly(type, text, ...sends) {
        const proof = sends.map((send) => send?.operation ?? null);
        anomalies.add(type, () => text, proof);
      },
      count: (name) => void cases.set(name, (cases.get(name) ?? 0) + 1),
    });
    return { object, cases, ...anomalies.verdict(allowed) };
  };
  return [
    ...[...jobs.sends.keys()].map((topic) => apply(checkSends, topic, `sends to ${topic}`)),
    ...jobs.facts('key-promise').map((one) => apply(checkKeys, one, `keys of ${one.topic}`)),
    ...jobs.facts('step-promise').map((one) => apply(checkSteps, one, `steps of ${one.group}`)),
    ...jobs.facts('varied-promise').map((one) => apply(checkVariedOutputs, one, `outputs in ${one.topic}`)),
    ...jobs.facts('schedule-promise').map((one) => apply(checkSchedule, one, `schedule ${one.name}`)),
    ...jobs.facts('limit-promise').map((one) => apply(checkLimits, one, `limits of ${one.group}`)),
    ...jobs.facts('priority-promise').map((one) => apply(checkPriorities, one, `priorities of ${one.group}`)),
  ];
}
