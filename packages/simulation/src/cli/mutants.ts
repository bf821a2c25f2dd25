import { readFileSync, writeFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { mutantNamed, mutants } from '../mutants/catalogue.ts';
import { directedTests } from '../mutants/directed-tests.ts';
import { huntMutants, isFound, type MutantVerdict } from './mutant-hunt.ts';
import { mutantReport, sentence } from './mutant-report.ts';
import { atLeastOne, mutantName, positiveNumber, shard, wholeNumber, type Shard } from './option-values.ts';
import { programNamed } from './program.ts';
import { StatusLine } from './status-line.ts';

interface MutantOptions {
  readonly only: readonly string[];
  readonly shard?: Shard;
  readonly seeds: number;
  readonly minutes: number;
  readonly first?: number;
  readonly parallel: number;
  readonly virtualSeconds?: number;
  readonly json?: string;
  readonly save: boolean;
}

type RecordedSeeds = Readonly<Record<string, number>>;

/**
 * The seeds at which mutants were found. The parameters and faults of a seed do not depend on the code that it runs, so it
 * usually finds its mutant again.
 */
const SEEDS_FILE = new URL('../../../mutant-seeds.json', import.meta.url);

async function main(options: MutantOptions): Promise<void> {
  const named = options.only.length === 0 ? mutants : options.only.map(mutantNamed);
  const { index, count } = options.shard ?? { index: 1, count: 1 };
  const wanted = named.filter((_, at) => at % count === index - 1);
  const recorded = JSON.parse(readFileSync(SEEDS_FILE, 'utf8')) as RecordedSeeds;
  const status = new StatusLine(process.stderr);
  let done = 0;
  const verdicts = await huntMutants({
    mutants: wanted,
    first: options.first ?? 1,
    ...(options.first === undefined ? { recorded, tests: directedTests } : {}),
    seedsMax: options.seeds,
    minutes: options.minutes,
    parallel: options.parallel,
    ...(options.virtualSeconds === undefined ? {} : { virtualMs: options.virtualSeconds * 1_000 }),
    onSeed: (mutant, seed) => status.show(`${done} of ${wanted.length} done; ${mutant.name}: seed ${seed}`),
    onVerdict: (verdict) => {
      done += 1;
      status.clear();
      process.stderr.write(`${sentence(verdict)}\n`);
    },
  });
  status.clear();
  if (options.json !== undefined) writeFileSync(options.json, `${JSON.stringify(verdicts, null, 2)}\n`);
  if (options.save) save(recorded, verdicts);
  process.stdout.write(`${mutantReport(verdicts)}\n`);
  process.exitCode = verdicts.every(isFound) ? 0 : 1;
}

function save(recorded: RecordedSeeds, verdicts: readonly MutantVerdict[]): void {
  const found = new Map(verdicts.map(({ mutant, foundAtSeed }) => [mutant.name, foundAtSeed]));
  const seeds = mutants.flatMap(({ name }) => {
    const seed = found.get(name) ?? recorded[name];
    return seed === undefined ? [] : [[name, seed] as const];
  });
  writeFileSync(SEEDS_FILE, `${JSON.stringify(Object.fromEntries(seeds), null, 2)}\n`);
}

const collect = (value: string, before: readonly string[]): readonly string[] => [
  ...before,
  ...value.split(',').map(mutantName),
];
const program = programNamed('sim:mutants')
  .description('injects bugs and checks that a seed or a directed test finds each of them')
  .option('--only <name>', 'only this mutant; repeatable, or comma-separated', collect, [])
  .option('--shard <i/n>', 'only every nth mutant, from the ith on', shard)
  .option('--seeds <n>', 'maximum number of seeds per mutant', atLeastOne, 1000)
  .option('--minutes <m>', 'after this many minutes, start only tests and recorded seeds', positiveNumber, 40)
  .option('--first <seed>', 'search from this seed on, without tests and recorded seeds', wholeNumber)
  .option('--parallel <p>', 'worker processes', atLeastOne, availableParallelism())
  .option(
    '--virtual-seconds <s>',
    'virtual duration of workload and faults per run; default as for `npm run sim`',
    atLeastOne,
  )
  .option('--json <file>', 'also write the result as JSON')
  .option('--save', 'record the seeds that found a bug, to try them first next time', false)
  .action(main);
await program.parseAsync();
