import { TASK_GRANTS } from '@ledgermq/admin';
import test from 'ava';
import type { Command } from 'commander';
import { readFileSync } from 'node:fs';
import { buildProgram } from '../../src/program.ts';
import { PERMISSIONS_PAGE, withGrantsTable } from './permissions-page.ts';

function withCredentials({ commands }: Command, prefix = ''): string[] {
  return commands.flatMap((command) => [
    ...(command.options.some(({ long }) => long === '--credentials') ? [prefix + command.name()] : []),
    ...withCredentials(command, `${prefix}${command.name()} `),
  ]);
}

test('the table of grants has exactly the commands that take credentials', (t) => {
  const listed = Object.keys(TASK_GRANTS).map((task) => task.replace(/ (G|T|--.*)$/, ''));
  t.deepEqual([...new Set(listed)].sort(), withCredentials(buildProgram()).sort());
});

test('the manual has the table of grants', (t) => {
  const page = readFileSync(PERMISSIONS_PAGE, 'utf8');
  t.is(page, withGrantsTable(page), 'run `node scripts/permissions-page.mjs`');
});
