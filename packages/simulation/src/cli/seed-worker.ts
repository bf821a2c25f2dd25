import { fork, type ChildProcess } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { runnerOf } from './runners.ts';
import { WorkerAnswers } from './worker-answers.ts';
import type { RunRequest, SeedResult, Step } from './worker-message.ts';

/** Result of one seed in a worker process. */
export type SeedOutcome =
  | { readonly type: 'ran'; readonly seed: number; readonly result: SeedResult }
  /** The run threw an exception, or the process ended. */
  | { readonly type: 'crashed'; readonly seed: number; readonly message: string }
  /** The run did not end in time, and the process was killed. */
  | { readonly type: 'hung'; readonly seed: number; readonly message: string };

export interface SeedWorkerOptions {
  /** Module with `runSeed`; tests can replace it. */
  readonly runner?: URL;
  /** Name of the mutant to load; undefined or null for none. */
  readonly mutant?: string | null;
  /** Real time without progress after which a seed counts as hung, ms. */
  readonly seedTimeoutMs?: number;
  /** Virtual duration of workload and faults, ms; default as in `runSeed`. */
  readonly virtualMs?: number;
  /** Ends each run at its first violation. */
  readonly untilViolation?: boolean;
}

interface LiveProcess {
  readonly child: ChildProcess;
  readonly answers: WorkerAnswers;
}

const PROGRAM = fileURLToPath(new URL('./worker.js', import.meta.url));
const SEED_TIMEOUT_MS = 120_000;
/** The first seeds of a process run uncompiled code; this compiler is faster. */
const NODE_FLAGS = ['--always-sparkplug'];

/** A worker process that runs one seed at a time. Started on demand, and again after a crash. */
export class SeedWorker {
  readonly #options: SeedWorkerOptions;
  #live: LiveProcess | null = null;

  constructor(options: SeedWorkerOptions = {}) {
    this.#options = options;
  }

  /** Runs a seed with its own faults, or with the given ones. Rejects only if the process cannot be started. */
  async run(seed: number, schedule?: readonly Step[]): Promise<SeedOutcome> {
    const { child, answers } = (this.#live ??= await this.#start());
    const { virtualMs, untilViolation, seedTimeoutMs = SEED_TIMEOUT_MS } = this.#options;
    const request: RunRequest = {
      seed,
      ...(virtualMs === undefined ? {} : { virtualMs }),
      ...(untilViolation === undefined ? {} : { untilViolation }),
      ...(schedule === undefined ? {} : { schedule }),
    };
    // If the process has just ended, the missing response shows it.
    child.send(request, () => undefined);
    const answer = await answers.next(seedTimeoutMs);
    switch (answer.type) {
      case 'ran':
        return { type: 'ran', seed, result: answer.result };
      case 'threw':
        return { type: 'crashed', seed, message: answer.message };
      case 'crashed':
      case 'ended':
        await this.close();
        return { type: 'crashed', seed, message: answer.message };
      case 'timeout':
        await this.close();
        return { type: 'hung', seed, message: `timed out after ${seedTimeoutMs / 1000} s` };
      case 'ready':
        throw new Error('a worker process reported ready twice');
    }
  }

  /** Kills the process. Idempotent; a later `run` starts another one. */
  async close(): Promise<void> {
    const live = this.#live;
    this.#live = null;
    if (live === null || live.child.exitCode !== null || live.child.signalCode !== null) return;
    const ended = new Promise((resolve) => live.child.once('exit', resolve));
    live.child.kill('SIGKILL');
    await ended;
  }

  async #start(): Promise<LiveProcess> {
    const { runner = runnerOf('elected'), mutant = null } = this.#options;
    const args = mutant === null ? [runner.href] : [runner.href, mutant];
    const child = fork(PROGRAM, args, { execArgv: [...NODE_FLAGS] });
    const answers = new WorkerAnswers(child);
    const answer = await answers.next(SEED_TIMEOUT_MS);
    if (answer.type === 'ready') return { child, answers };
    child.kill('SIGKILL');
    const why = 'message' in answer ? answer.message : answer.type;
    throw new Error(`a worker process did not start: ${why}`);
  }
}
