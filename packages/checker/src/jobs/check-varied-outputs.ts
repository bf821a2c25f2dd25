import type { JobHistory, JobReport } from './job-history.ts';
import type { VariedPromise } from './job-values.ts';

/** Checks that each input has all outputs of one attempt, and no content more often than one attempt has emitted it. */
export function checkVariedOutputs(history: JobHistory, promise: VariedPromise, report: JobReport): void {
  const { topic, atomic, moves = [] } = promise;
  const emitted = history.facts('emitted').filter((one) => one.topic === topic);
  const attemptsById = Map.groupBy(emitted, ({ id }) => id);
  const storedById = Map.groupBy(history.storedIn(topic), ({ id }) => id);
  for (const id of new Set([...attemptsById.keys(), ...storedById.keys()])) {
    const attempts = attemptsById.get(id) ?? [];
    const outputs = storedById.get(id) ?? [];
    const stored = outputs.map(({ content = '' }) => content);
    const text = `${id} has [${stored.join()}] in ${topic}, after attempts with [${attempts.map(({ contents }) => contents.join()).join('], [')}]`;
    const hasMoved = moves.some(
      ({ from, to }) => attempts.some(({ at }) => at <= to) && outputs.some(({ at }) => at >= from),
    );
    for (const content of new Set(stored)) {
      const counts = attempts.map(({ contents }) => countOf(content, contents));
      const most = hasMoved ? counts.reduce((sum, count) => sum + count, 0) : Math.max(0, ...counts);
      if (countOf(content, stored) > most)
        report.anomaly(most === 0 ? 'output-unearned' : 'output-twice', text);
    }
    if (attempts.length === 0) continue;
    if (atomic && !attempts.some(({ contents }) => includesAll(contents, stored)))
      report.anomaly('output-unearned', text);
    if (attempts.some(({ contents }) => includesAll(stored, contents)))
      report.count(attempts.length > 1 ? 'varied outputs of several attempts' : 'varied outputs');
    else if (history.isCaughtUp) report.anomaly('output-lost', text);
  }
}

function countOf(content: string, contents: readonly string[]): number {
  return contents.filter((one) => one === content).length;
}

function includesAll(whole: readonly string[], part: readonly string[]): boolean {
  return part.every((content) => countOf(content, part) <= countOf(content, whole));
}
