import { CommandError, UsageError } from '@ledgermq/admin';
import { printable } from '@ledgermq/platform';
import process from 'node:process';
import { createInterface } from 'node:readline/promises';

/**
 * Asks whether to continue, unless `yes` is set. Questions go to standard error, so that the output can be redirected.
 *
 * @throws CommandError if the answer is no, UsageError if there is no user to ask.
 */
export async function confirm(question: string, yes: boolean): Promise<void> {
  if (yes) return;
  if (process.stdin.isTTY !== true)
    throw new UsageError(`${question} Add --yes to confirm this without a terminal`);
  const lines = createInterface({ input: process.stdin, output: process.stderr });
  const stopped = new Promise<never>((_, reject) => {
    lines.once('close', () => reject(new CommandError('nothing was changed')));
  });
  try {
    const answer = await Promise.race([lines.question(`${printable(question)} [y/N] `), stopped]);
    if (!/^y(es)?$/i.test(answer.trim())) throw new CommandError('nothing was changed');
  } finally {
    stopped.catch(() => undefined);
    lines.close();
  }
}
