import type { DirectedTest } from '../mutants/directed-tests.ts';
import { mastersKinds, type Masters, type Mutant } from '../mutants/mutant.ts';
import { Turns } from '../run/turns.ts';
import { drawParameters } from '../seed/parameter-drawing.ts';
import { SeededRandom } from '../seed/seeded-random.ts';
import { findByTest } from './directed-run.ts';
import { findingOf, type Finding } from './finding.ts';
import { runnerOf } from './runners.ts';
import { SeedWorker, type SeedWorkerOptions } from './seed-worker.ts';

/** The result for one mutant. */
export interface MutantVerdict {
  readonly mutant: Mutant;
  /** The title of the directed test that found it; false if that test proves nothing, null if none was run. */
  readonly foundByTest: string | false | null;
  /** Null if no seed found it. */
  readonly foundAtSeed: number | null;
  /** Its recorded seed, if that no longer finds it. */
  readonly staleSeed: number | null;
  /** Number of completed runs until then. */
  readonly seedsTried: number;
  /** The checks that found it, first one first; `crash`: the run threw; `liveness`: it did not end. */
  readonly checkers: readonly string[];
  readonly message: string;
  /** Seeds on which the unchanged program failed too, so that they prove nothing. */
  readonly uncleanSeeds: readonly number[];
  /** The time that all processes together have spent on it. */
  readonly seconds: number;
}

export function isFound({ foundAtSeed, foundByTest }: MutantVerdict): boolean {
  return foundAtSeed !== null || typeof foundByTest === 'string';
}

export interface MutantHuntOptions extends Omit<SeedWorkerOptions, 'mutant' | 'untilViolation'> {
  readonly mutants: readonly Mutant[];
  readonly first: number;
  /** Seeds that found a mutant before, by its name; they are tried first. */
  readonly recorded?: Readonly<Record<string, number>>;
  /** By the name of a mutant. If its test finds it, only its recorded seed is tried too. */
  readonly tests?: ReadonlyMap<string, DirectedTest>;
  readonly seedsMax: number;
  /** After this many minutes only tests and recorded seeds are started; default: no limit. */
  readonly minutes?: number;
  readonly parallel: number;
  readonly onVerdict?: (verdict: MutantVerdict) => void;
  readonly onSeed?: (mutant: Mutant, seed: number) => void;
}

/** Seeds that a process tries for one mutant before it turns to another. */
const SEEDS_PER_TURN = 20;

/**
 * Searches for all mutants in parallel. Tests and recorded seeds come first. Then the remaining mutants take turns, so that one which no
 * seed finds cannot use up the time of the others.
 */
export async function huntMutants(huntOptions: MutantHuntOptions): Promise<MutantVerdict[]> {
  // One violation is enough, and most bugs appear early in a run.
  const options = { ...huntOptions, untilViolation: true };
  const deadline = performance.now() + (options.minutes ?? Infinity) * 60_000;
  const baselines = new Map(mastersKinds.map((masters) => [masters, new Baseline(masters, options)]));
  const hunts = options.mutants.map(
    (mutant) => new Hunt(mutant, options, baselines.get(mutant.masters ?? 'elected') as Baseline, deadline),
  );
  const work = async (): Promise<void> => {
    for (let hunt = nextHunt(hunts); hunt !== null; hunt = nextHunt(hunts)) await hunt.help();
  };
  try {
    await Promise.all(Array.from({ length: options.parallel }, work));
  } finally {
    await Promise.all([...baselines.values()].map((baseline) => baseline.close()));
  }
  return hunts.map((hunt) => hunt.verdict());
}

function nextHunt(hunts: readonly Hunt[]): Hunt | null {
  const open = hunts.filter((hunt) => hunt.open);
  const [neediest = null] = open.toSorted((a, b) => a.helpers - b.helpers || a.tried - b.tried);
  return open.find((hunt) => hunt.hasKnownCase) ?? neediest;
}

function suits(seed: number, { story }: Mutant): boolean {
  return (
    story === undefined || drawParameters(new SeededRandom(seed).stream('parameters')).rareStory === story
  );
}

class Hunt {
  readonly #mutant: Mutant;
  readonly #options: MutantHuntOptions;
  readonly #baseline: Baseline;
  readonly #deadline: number;
  readonly #uncleanSeeds: number[] = [];
  /** Null if there is none, or once it was tried. */
  #recorded: number | null;
  #staleSeed: number | null = null;
  #test: DirectedTest | null;
  #foundByTest: MutantVerdict['foundByTest'] = null;
  /** No other process searches while a test or a recorded seed is likely to succeed. */
  #isTryingKnownCase = false;
  #next: number;
  #found: Finding | null = null;
  #spentMs = 0;
  helpers = 0;
  tried = 0;

  constructor(mutant: Mutant, options: MutantHuntOptions, baseline: Baseline, deadline: number) {
    this.#deadline = deadline;
    this.#mutant = mutant;
    this.#options = options;
    this.#baseline = baseline;
    this.#recorded = options.recorded?.[mutant.name] ?? null;
    this.#test = options.tests?.get(mutant.name) ?? null;
    this.#next = options.first;
  }

  get hasKnownCase(): boolean {
    return this.#test !== null || this.#recorded !== null;
  }

  /** Whether there are seeds left to try, and time for them. */
  get open(): boolean {
    const { first, seedsMax } = this.#options;
    const maySearch = this.#next < first + seedsMax && performance.now() < this.#deadline;
    return !this.#isTryingKnownCase && (this.hasKnownCase || (maySearch && !isFound(this.verdict())));
  }

  /** Runs the test or the recorded seed in a separate process. Without either, searches for one turn. */
  async help(): Promise<void> {
    const { name, masters = 'elected' } = this.#mutant;
    const worker = new SeedWorker({ runner: runnerOf(masters), ...this.#options, mutant: name });
    const startedAt = performance.now();
    const recorded = this.#recorded;
    const test = this.#test;
    this.#isTryingKnownCase = this.hasKnownCase;
    this.#test = null;
    if (test === null) this.#recorded = null;
    this.helpers += 1;
    try {
      if (test !== null) this.#foundByTest = (await findByTest(test, name)) ?? false;
      else if (recorded !== null) {
        await this.#try(worker, recorded);
        if (this.#found === null) this.#staleSeed = recorded;
      } else
        for (let count = 0; count < SEEDS_PER_TURN && this.open; count += 1)
          await this.#try(worker, this.#nextSeed());
    } finally {
      await worker.close();
      this.#isTryingKnownCase = false;
      this.helpers -= 1;
      this.#spentMs += performance.now() - startedAt;
    }
    if (this.helpers === 0 && !this.open) this.#options.onVerdict?.(this.verdict());
  }

  #nextSeed(): number {
    while (!suits(this.#next, this.#mutant)) this.#next += 1;
    this.#next += 1;
    return this.#next - 1;
  }

  verdict(): MutantVerdict {
    return {
      mutant: this.#mutant,
      foundByTest: this.#foundByTest,
      foundAtSeed: this.#found?.seed ?? null,
      staleSeed: this.#staleSeed,
      seedsTried: this.tried,
      checkers: this.#found?.checkers ?? [],
      message: this.#found?.message ?? '',
      uncleanSeeds: this.#uncleanSeeds,
      seconds: this.#spentMs / 1000,
    };
  }

  async #try(worker: SeedWorker, seed: number): Promise<void> {
    const finding = findingOf(await worker.run(seed));
    this.tried += 1;
    this.#options.onSeed?.(this.#mutant, seed);
    if (finding === null) return;
    if (!(await this.#baseline.isClean(seed))) this.#uncleanSeeds.push(seed);
    else if (this.#found === null || seed < this.#found.seed) this.#found = finding;
  }
}

/** Runs the unchanged program: a seed on which it fails proves nothing about a mutant. */
class Baseline {
  readonly #worker: SeedWorker;
  readonly #clean = new Map<number, Promise<boolean>>();
  readonly #turns = new Turns();

  constructor(masters: Masters, options: Omit<SeedWorkerOptions, 'mutant'>) {
    this.#worker = new SeedWorker({ runner: runnerOf(masters), ...options, mutant: null });
  }

  isClean(seed: number): Promise<boolean> {
    const known = this.#clean.get(seed);
    if (known !== undefined) return known;
    const clean = this.#turns.take(async () => findingOf(await this.#worker.run(seed)) === null);
    this.#clean.set(seed, clean);
    return clean;
  }

  close(): Promise<void> {
    return this.#worker.close();
  }
}
