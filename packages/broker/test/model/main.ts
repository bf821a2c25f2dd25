// Tells random stories for some time, and prints the shortest story found for each kind of failure.
import { parseArgs } from 'node:util';
import * as fc from 'fast-check';
import { Violation } from './reference-model.ts';
import { stories, storiesOfJobs, storiesWithPromotions, type Story } from './steps.ts';
import { tell } from './story.ts';

const print = (line: string): boolean => process.stdout.write(`${line}\n`);
const USAGE = 'usage: npm run model -- [--promotions | --jobs] [--first SEED] [--minutes N] | --seed SEED';

function exitWithUsage(): never {
  print(USAGE);
  process.exit(process.argv.includes('--help') ? 0 : 2);
}

function readOptions(): {
  readonly first: string;
  readonly minutes: string;
  readonly seed?: string;
  readonly promotions?: boolean;
  readonly jobs?: boolean;
} {
  try {
    return parseArgs({
      options: {
        first: { type: 'string', default: '1' },
        minutes: { type: 'string', default: '1' },
        seed: { type: 'string' },
        promotions: { type: 'boolean' },
        jobs: { type: 'boolean' },
      },
    }).values;
  } catch {
    return exitWithUsage();
  }
}

const values = readOptions();
const first = Number(values.seed ?? values.first);
const until = Date.now() + Number(values.minutes) * 60_000;
if (!Number.isSafeInteger(first) || Number.isNaN(until)) exitWithUsage();

function failureOf(story: Story): Promise<Error | null> {
  return tell(story).then(
    () => null,
    (error: Error) => error,
  );
}

function ruleOf(error: Error | null): string | undefined {
  return error instanceof Violation ? error.rule : error?.message;
}

/** Leaves out steps and mishaps for as long as the same rule is broken. */
async function shorten(story: Story, rule: string | undefined): Promise<Story> {
  let shortest = story;
  const attempt = async (change: Partial<Story>): Promise<void> => {
    const shorter = { ...shortest, ...change };
    if (ruleOf(await failureOf(shorter)) === rule) shortest = shorter;
  };
  await attempt({ retained: 0 });
  for (const length of [16, 4, 1]) {
    for (let at = shortest.steps.length - length; at >= 0; at -= length)
      await attempt({ steps: shortest.steps.toSpliced(at, length) });
  }
  for (const [at, step] of shortest.steps.entries()) {
    if (step.mishap.type !== 'none')
      await attempt({ steps: shortest.steps.with(at, { ...step, mishap: { type: 'none' } }) });
  }
  return shortest;
}

const kind =
  values.promotions === true ? storiesWithPromotions : values.jobs === true ? storiesOfJobs : stories;
const failed = new Map<string | undefined, number[]>();
let passed = 0;
for (let seed = first; seed === first || (values.seed === undefined && Date.now() < until); seed += 1) {
  const [story] = (await fc.sample(kind, {
    seed,
    numRuns: 1,
    plugins: [fc.unbiased()],
  })) as [Story];
  const error = await failureOf(story);
  if (error === null) {
    passed += 1;
    continue;
  }
  const seeds = failed.get(ruleOf(error)) ?? [];
  failed.set(ruleOf(error), [...seeds, seed]);
  if (seeds.length > 0) continue;
  const shortest = await shorten(story, ruleOf(error));
  const cause = (await failureOf(shortest)) ?? error;
  print(
    `seed ${seed}, retained ${shortest.retained}: ${cause instanceof Violation ? cause.message : cause.stack}`,
  );
  for (const step of shortest.steps) print(`  ${JSON.stringify(step)}`);
}
for (const [rule, seeds] of failed)
  print(`FAILED ${rule}: seeds ${seeds.slice(0, 10).join(', ')} (${seeds.length})`);
print(`${passed} passed, ${[...failed.values()].flat().length} failed`);
process.exit(failed.size === 0 ? 0 : 1);
