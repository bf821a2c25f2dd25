import test from 'ava';
import type { Command } from 'commander';
import { readFileSync } from 'node:fs';
import { buildProgram } from '../src/program.ts';
import { COMMANDS_PAGE, commandsPage } from './commands-page.ts';

function withSubcommands(command: Command): Command[] {
  return [command, ...command.commands.flatMap(withSubcommands)];
}

const COMMANDS = buildProgram().commands.flatMap(withSubcommands);

test('the reference of the commands is up to date, apart from the fields of --json', (t) => {
  const page = readFileSync(COMMANDS_PAGE, 'utf8').replaceAll(/\nFields of `--json`.*\n/g, '');
  t.is(page, commandsPage(), 'run: node scripts/commands-page.mjs');
});

test('the reference has every option that the help shows', (t) => {
  const page = commandsPage().replaceAll('\\|', '|');
  const options = COMMANDS.flatMap((command) => command.options).filter(({ hidden }) => !hidden);
  t.true(options.length > 100);
  t.deepEqual(
    options.map(({ flags }) => flags).filter((flags) => !page.includes(`| \`${flags}\` |`)),
    [],
  );
});

test('the section of a command names each of its options, except those for a cluster', (t) => {
  const sections = commandsPage().split(/^#{2,} /m);
  const sectionOf = (title: string): string => sections.find((one) => one.startsWith(`${title}\n`)) ?? '';
  const nameOf = (one: Command): string =>
    one.parent === null ? one.name() : `${nameOf(one.parent)} ${one.name()}`;
  const listed = COMMANDS.filter((one) => sectionOf(nameOf(one)).includes('Usage: '));
  t.true(listed.length > 50);
  for (const command of listed) {
    const text = sectionOf(nameOf(command)) + sectionOf('Options for a cluster');
    for (const { long } of command.options.filter(({ hidden }) => !hidden))
      t.regex(text, new RegExp(`\`(-\\w, )?${long}[ \`]`), nameOf(command));
  }
});

test('the help says "node" or "broker group", not "broker" alone', (t) => {
  // The options of the name server are its settings, and it also serves the brokers of RocketMQ.
  const texts = COMMANDS.filter((command) => command.name() !== 'namesrv').flatMap((command) => [
    command.description(),
    ...[...command.registeredArguments, ...command.options].map(({ description }) => description),
  ]);
  t.deepEqual(
    texts.filter((text) => /(?<![-"]|ledgermq )\bbrokers?\b(?! group|[-.]\w)/.test(text)),
    [],
  );
});
