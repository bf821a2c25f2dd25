import { spawn, type ChildProcessWithoutNullStreams } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import type { Owner } from './scratch-folder.ts';
import { until } from './until.ts';

/** The script of the `ledgermq` command. */
export const LEDGERMQ: string = fileURLToPath(new URL('../../../cli/bin/ledgermq.mjs', import.meta.url));

export interface RunOptions {
  /** Standard input; default: empty. */
  readonly input?: string;
  /** Added to the variables of this process; undefined removes one. */
  readonly env?: Readonly<Record<string, string | undefined>>;
  readonly cwd?: string;
  /** Kills the program as soon as its standard error matches. */
  readonly interruptAt?: RegExp;
}

export interface RunResult {
  /** Null if a signal ended the program. */
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
  /** The lines of standard output, if they are JSON. */
  readonly json: readonly Readonly<Record<string, unknown>>[];
}

/** The exit code of a program, or the signal that ended it. */
type Ending = [code: number | null, signal: NodeJS.Signals | null];

/** A running program and all that it has printed. It is killed when its owner ends. */
export class Program {
  readonly child: ChildProcessWithoutNullStreams;
  /** Resolves when the program has ended and its output is complete. Rejects if it cannot be started. */
  readonly ended: Promise<Ending>;
  stdout = '';
  stderr = '';
  readonly #linesSeen = { stdout: 0, stderr: 0 };
  #isClosed = false;

  constructor(command: string, args: readonly string[], options: RunOptions = {}, owner?: Owner) {
    const { input, env, cwd, interruptAt } = options;
    this.child = spawn(command, args, { cwd, env: { ...process.env, ...env } });
    this.ended = once(this.child, 'close').finally(() => (this.#isClosed = true)) as Promise<Ending>;
    // The program may end before it has read its input.
    this.child.stdin.on('error', () => undefined).end(input);
    this.child.stdout.setEncoding('utf8').on('data', (part: string) => (this.stdout += part));
    this.child.stderr.setEncoding('utf8').on('data', (part: string) => {
      this.stderr += part;
      if (interruptAt?.test(this.stderr) === true) this.child.kill('SIGKILL');
    });
    owner?.teardown(async () => void (await this.stop('SIGKILL')));
  }

  /** Resolves with the first line that matches, after the line of the previous call. Rejects if the program ends without one. */
  printed(pattern: RegExp, stream: 'stdout' | 'stderr' = 'stdout'): Promise<RegExpExecArray> {
    return until(() => {
      for (const line of this[stream].split('\n').slice(this.#linesSeen[stream], -1)) {
        this.#linesSeen[stream] += 1;
        const match = pattern.exec(line);
        if (match !== null) return match;
      }
      if (this.#isClosed)
        throw new Error(`it ended without printing ${pattern}:\n${this.stdout}${this.stderr}`);
      return null;
    }, `the program prints ${pattern}`);
  }

  /** Sends the signal, unless the program has ended, and waits for its end. */
  async stop(signal: NodeJS.Signals): Promise<Ending> {
    if (this.child.kill(signal)) await once(this.child, 'exit');
    return [this.child.exitCode, this.child.signalCode];
  }
}

/** Runs a program until it ends. Rejects only if it cannot be started. */
export async function runProgram(
  command: string,
  args: readonly string[],
  options?: RunOptions,
): Promise<RunResult> {
  const program = new Program(command, args, options);
  const [code] = await program.ended;
  const { stdout, stderr } = program;
  return {
    code,
    stdout,
    stderr,
    get json() {
      const lines = stdout.split('\n').filter((line) => line !== '');
      return lines.map((line) => JSON.parse(line) as Readonly<Record<string, unknown>>);
    },
  };
}

/** Runs `ledgermq` with these arguments until it ends. */
export function runCli(args: readonly string[], options?: RunOptions): Promise<RunResult> {
  return runProgram(process.execPath, [LEDGERMQ, ...args], options);
}

/** Starts `ledgermq` with these arguments. */
export function startCli(args: readonly string[], options?: RunOptions, owner?: Owner): Program {
  return new Program(process.execPath, [LEDGERMQ, ...args], options, owner);
}
