import { CommandError, UsageError } from '@ledgermq/admin';
import { MQError } from '@ledgermq/client/internal';
import { ClusterError } from '@ledgermq/cluster';
import { ProtocolError } from '@ledgermq/protocol';
import { CommanderError } from 'commander';
import { inspect } from 'node:util';
import { namesInCluster } from './commands/completion.ts';
import { CONSOLE_PROCESS, runConsoleProcess } from './commands/console-process.ts';
import { mqadminHint } from './commands/mqadmin-names.ts';
import { buildProgram } from './program.ts';
import { warn } from './screen/output.ts';
import { guardStandardOutput } from './screen/standard-output.ts';

const FAILED = 1;
const WRONG_USE = 2;

guardStandardOutput();

function hintFor(code: string, first: string): string | null {
  if (code === 'commander.unknownCommand') return mqadminHint(first);
  if (code !== 'commander.unknownOption' || !first.startsWith('-')) return null;
  return 'options follow the command, for example: ledgermq status -n 127.0.0.1:9876';
}

/** Prints what went wrong, unless that was done already. Returns the exit code. */
function report(error: unknown): number {
  if (error instanceof CommanderError) {
    const hint = hintFor(error.code, process.argv[2] ?? '');
    if (hint !== null) warn(hint);
    return error.exitCode === 0 ? 0 : WRONG_USE;
  }
  if (error instanceof ClusterError) {
    warn(`ledgermq: ${error.code}\n${error.message}`);
  } else if (
    error instanceof CommandError ||
    error instanceof MQError ||
    error instanceof ProtocolError ||
    error instanceof RangeError
  ) {
    warn(`ledgermq: ${error.message}`);
  } else if (error instanceof Error && (error as NodeJS.ErrnoException).code === 'ENOSPC') {
    warn(
      `ledgermq: ${error.message}\nMake room on that disk, or use another one. A local cluster needs 3 GiB.`,
    );
  } else {
    warn(inspect(error));
  }
  return error instanceof UsageError ? WRONG_USE : FAILED;
}

try {
  const completes = process.argv[2] === 'complete';
  if (process.argv[2] === CONSOLE_PROCESS && process.connected) runConsoleProcess();
  else await buildProgram(completes ? await namesInCluster() : undefined).parseAsync();
} catch (error) {
  process.exitCode = report(error);
}
