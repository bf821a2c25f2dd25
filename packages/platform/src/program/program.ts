import { writeFileSync } from 'node:fs';
import process from 'node:process';
import { printable, printableLines } from '../text/printable.ts';
import { growHeapUnderLoad } from './heap-growth.ts';
import { standardLog } from './log-output.ts';
import { disablePretenuring } from './pretenuring.ts';
import { sourceStack } from './source-stack.ts';

/** Exit codes, by which a supervisor can distinguish an invalid configuration from a disk failure. */
const ExitCode = { OK: 0, CONFIG: 2, START: 3, FATAL: 4 } as const;

/** A longer graceful shutdown is aborted, so that a supervisor never waits forever. */
const STOP_MS_MAX = 10_000;

/** A broker node, name server or gateway. */
export interface Server {
  /** See `growHeapUnderLoad`. */
  readonly heapGrowthPercent?: number;
  readonly garbageBytesMax?: number;
  /** Resolves with the fields of the supervisor's "ready" message. `stopping` is aborted when `stop` is called. */
  start(stopping: AbortSignal): Promise<object>;
  /** Called at most once, possibly while the server starts. */
  stop(why: string): Promise<void>;
}

/** Why a process exits. */
export interface Failure {
  readonly event: string;
  readonly error: unknown;
  readonly exitCode: number;
}

export interface Program {
  /** Reads the configuration; throws if it is invalid. `fatal` ends the process at once. */
  readonly create: (fatal: (event: string, error: unknown) => never) => Server;
  /** Writes the last output of the process. */
  readonly report: (failure: Failure) => void;
}

/** Runs a server in this process until a signal, the end of its supervisor or a failure. Resolves when it has started. */
export async function runProgram({ create, report }: Program): Promise<void> {
  function fail(event: string, error: unknown, exitCode: number = ExitCode.FATAL): never {
    report({ event, error, exitCode });
    process.exit(exitCode);
  }
  disablePretenuring();
  let server: Server;
  try {
    server = create(fail);
  } catch (error) {
    fail('invalid configuration', error, ExitCode.CONFIG);
  }
  growHeapUnderLoad(server.heapGrowthPercent, server.garbageBytesMax);
  const stopping = new AbortController();
  const stop = (why: string): void => {
    if (stopping.signal.aborted) return;
    stopping.abort();
    setTimeout(() => {
      fail('graceful shutdown timed out', new Error(`more than ${STOP_MS_MAX} ms`));
    }, STOP_MS_MAX).unref();
    server.stop(why).then(
      () => process.exit(ExitCode.OK),
      (error: unknown) => fail('graceful shutdown failed', error),
    );
  };
  process.on('uncaughtException', (error) => fail('uncaught exception', error));
  process.on('unhandledRejection', (error) => fail('unhandled promise rejection', error));
  process.on('SIGTERM', stop);
  process.on('SIGINT', stop);
  // A process started by a supervisor exits with it, even if the supervisor exited before this line.
  process.on('disconnect', () => stop('parent process exited'));
  if (process.send !== undefined && !process.connected) stop('parent process exited');
  try {
    const ready = await server.start(stopping.signal);
    if (process.connected) process.send?.({ type: 'ready', ...ready });
  } catch (error) {
    // Otherwise the result of the shutdown decides.
    if (!stopping.signal.aborted) fail('startup failed', error, ExitCode.START);
  }
}

/** Reports a failure on standard error, with a stack unless the operator can correct it. */
export function reportAs(name: string): Program['report'] {
  return ({ event, error, exitCode }) => {
    const text = exitCode === ExitCode.FATAL ? `${event}: ${stackOf(error)}` : messageOf(error);
    process.stderr.write(`${name}: ${printableLines(text)}\n`);
  };
}

export function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

export function stackOf(error: unknown): string {
  return error instanceof Error ? sourceStack(error.stack ?? error.message) : String(error);
}

/** Logs a warning about settings, if there are any; on standard error if standard output is for the configuration (-p). */
export function warnOfSettings(print: boolean, event: string, settings: readonly string[]): void {
  if (settings.length === 0) return;
  (print ? process.stderr : standardLog()).write(
    `${printable(JSON.stringify({ level: 40, event, settings }))}\n`,
  );
}

/** Ends a program that was only asked for its configuration (-p). */
export function printAndExit(text: string): never {
  // Throws if the output is a file on a full disk; `process.stdout` would report that only after the exit.
  writeFileSync(process.stdout.fd, `${printableLines(text)}\n`);
  process.exit(ExitCode.OK);
}
