import { isFound, type MutantVerdict } from './mutant-hunt.ts';
import { textTable } from './text-table.ts';

/** A table of all verdicts, a line for each mutant that was not found, and the sum in the format of test suites. */
export function mutantReport(verdicts: readonly MutantVerdict[]): string {
  const failures = verdicts
    .filter((verdict) => !isFound(verdict))
    .map(
      ({ mutant, seedsTried }) =>
        `FAILED ${mutant.name}: not found in ${seedsTried} seeds (${mutant.breaks})`,
    );
  const sum = `${verdicts.length - failures.length} passed, ${failures.length} failed`;
  return [verdictTable(verdicts), '', ...failures, sum].join('\n');
}

/** A line that shows the progress. */
export function sentence({
  mutant,
  foundAtSeed,
  foundByTest,
  seedsTried,
  checkers,
  message,
  seconds,
}: MutantVerdict): string {
  const time = `${seconds.toFixed(1)} s`;
  if (typeof foundByTest === 'string') return `${mutant.name}: test, ${time}: ${foundByTest}`;
  if (foundAtSeed === null) return `${mutant.name}: NOT FOUND in ${seedsTried} seeds, ${time}`;
  const [line = ''] = message.split('\n');
  return `${mutant.name}: seed ${foundAtSeed}, ${time}, ${checkers.join(', ')}: ${line}`;
}

function verdictTable(verdicts: readonly MutantVerdict[]): string {
  const rows = verdicts.map((verdict) => [
    verdict.mutant.name,
    isFound(verdict) ? String(verdict.foundAtSeed ?? 'by its test') : 'NOT FOUND',
    verdict.seedsTried,
    verdict.checkers.join(', '),
    remark(verdict),
  ]);
  return textTable(['mutant', 'found at seed', 'seeds tried', 'checker', ''], rows);
}

/** Additional information about a result that needs attention. */
function remark({
  mutant,
  foundAtSeed,
  foundByTest,
  checkers,
  uncleanSeeds,
  staleSeed,
}: MutantVerdict): string {
  const expected = checkers.some((checker) => mutant.expectedCheckers.includes(checker));
  const other = foundAtSeed === null || expected ? [] : [`expected: ${mutant.expectedCheckers.join(', ')}`];
  const unclean = uncleanSeeds.length === 0 ? [] : [`also fails without the bug: ${uncleanSeeds.join(' ')}`];
  const test = foundByTest === false ? ['its test misses the bug, or fails without it'] : [];
  const stale = staleSeed === null ? [] : [`the recorded seed ${staleSeed} is stale`];
  return [...test, ...stale, ...other, ...unclean].join('; ');
}
