import type { Command, Option } from 'commander';
import { ClusterCommand } from '../src/commands/cluster-command.ts';
import { EQUIVALENTS } from '../src/commands/mqadmin-names.ts';
import { buildProgram } from '../src/program.ts';
import type { JsonFields } from './json-fields.ts';

export const COMMANDS_PAGE: URL = new URL('../../../../docs/reference/commands.md', import.meta.url);

const INTRODUCTION = `# Commands

This page is generated from the commands in \`packages/cli\` (\`node scripts/commands-page.mjs\`). \`ledgermq COMMAND --help\` prints the options too.
The [README of the command line](../../packages/cli/README.md) has the exit codes and other rules for scripts. Users of mqadmin find [its equivalents](#from-mqadmin) at the end.`;

/** The options that `administer` adds to every command for a running cluster. */
const CLUSTER_OPTIONS: readonly Option[] = new ClusterCommand().administer(() => Promise.resolve()).options;

/** An option that this many top-level commands have is described once, at the top of the page. */
const SHARED_FROM = 3;
/** A command refers to an earlier one instead of repeating this many options, or this many JSON fields. */
const SAME_OPTIONS_MIN = 3;
const SAME_FIELDS_MIN = 10;

const TOP_COMMANDS = subcommandsOf(buildProgram());
const LEAVES = TOP_COMMANDS.flatMap(leavesOf);
const SHARED_OPTIONS = [...Map.groupBy(LEAVES.flatMap(ownOptionsOf), textOf).values()]
  .map(([option]) => option!)
  .filter(
    (option) =>
      TOP_COMMANDS.filter((top) => leavesOf(top).some((one) => takes(one, option))).length >= SHARED_FROM,
  );

/** The text of docs/reference/commands.md. */
export function commandsPage(printed: JsonFields = new Map()): string {
  const sections = [...Map.groupBy(TOP_COMMANDS, (one) => one.helpGroup().replace(/:$/, ''))];
  const unconnected = LEAVES.filter((one) => !connects(one));
  const blocks = [
    INTRODUCTION,
    table(
      ['subject', 'commands'],
      sections.map(([title, commands]) => [title, commands.map(linkTo).join(', ')]),
    ),
    '## Options for a cluster',
    `All commands take these options, except ${unconnected.map(linkTo).join(', ')}.`,
    table(['option', 'meaning'], CLUSTER_OPTIONS.map(optionRow)),
    '## Shared options',
    'The usage line of each command names the ones that it takes.',
    table(['option', 'meaning'], SHARED_OPTIONS.map(optionRow)),
    ...sections.flatMap(([title, commands]) => [
      `## ${title}`,
      ...commands.flatMap((one) => blocksOf(one, 3, printed)),
    ]),
    '## From mqadmin',
    'mqadmin itself [works too](compatibility.md).',
    table(
      ['mqadmin', 'ledgermq'],
      Object.entries(EQUIVALENTS).map(([name, ours]) => [
        `\`${name}\``,
        `\`${ours.replace(', or ', '` or `')}\``,
      ]),
    ),
  ];
  return `${blocks.join('\n\n')}\n`;
}

function subcommandsOf(command: Command): Command[] {
  return command
    .createHelp()
    .visibleCommands(command)
    .filter((one) => one.name() !== 'help');
}

function leavesOf(command: Command): Command[] {
  const subcommands = subcommandsOf(command);
  return subcommands.length === 0 ? [command] : subcommands.flatMap(leavesOf);
}

function connects({ options }: Command): boolean {
  return CLUSTER_OPTIONS.every((shared) =>
    options.some(({ flags, hidden }) => !hidden && flags === shared.flags),
  );
}

/** Those that the help shows, without the options for a cluster. */
function ownOptionsOf(command: Command): Option[] {
  const omitted = connects(command) ? CLUSTER_OPTIONS : [];
  return command.options.filter(
    ({ flags, hidden }) => !hidden && !omitted.some((one) => one.flags === flags),
  );
}

/** Whether the command has an option with the same flags, meaning and default. */
function takes(command: Command, option: Option): boolean {
  return ownOptionsOf(command).some((one) => one.flags === option.flags && textOf(one) === textOf(option));
}

function textOf(option: Option): string {
  return optionRow(option).join('|');
}

function nameOf(command: Command): string {
  return command.parent === null ? command.name() : `${nameOf(command.parent)} ${command.name()}`;
}

function linkTo(command: Command): string {
  return `[\`${nameOf(command).replace('ledgermq ', '')}\`](#${nameOf(command).replaceAll(' ', '-')})`;
}

function blocksOf(command: Command, level: number, printed: JsonFields): string[] {
  const description = command.description();
  const sentence = `${description.charAt(0).toUpperCase()}${description.slice(1)}.`;
  const subcommands = subcommandsOf(command);
  return [
    `${'#'.repeat(level)} ${nameOf(command)}`,
    prose(sentence),
    ...(subcommands.length === 0
      ? usageOf(command, printed)
      : subcommands.flatMap((one) => blocksOf(one, level + 1, printed))),
  ];
}

function usageOf(command: Command, printed: JsonFields): string[] {
  const options = ownOptionsOf(command);
  const shared = options.filter((option) => SHARED_OPTIONS.some((one) => textOf(one) === textOf(option)));
  // These options of the name server are generated from its settings.
  const settings = options.filter(({ flags }) => command.name() === 'namesrv' && flags.endsWith('<value>'));
  const rest = options.filter((option) => !shared.includes(option) && !settings.includes(option));
  const earlier = LEAVES.slice(0, LEAVES.indexOf(command));
  const alike = earlier.find(
    (one) =>
      one.parent === command.parent && rest.filter((option) => takes(one, option)).length >= SAME_OPTIONS_MIN,
  );
  const same = rest.filter((option) => alike !== undefined && takes(alike, option));
  const rows = [
    ...command.registeredArguments
      .filter(({ description }) => description !== '')
      .map((one) => [`\`${one.name()}\``, withChoices(one.description, one.argChoices)]),
    ...rest.filter((option) => !same.includes(option)).map(optionRow),
  ];
  const links = shared.map(({ long }) => `[\`${long}\`](#shared-options)`).join(', ');
  return [
    `Usage: \`${nameOf(command)} ${command.usage()}\`${links === '' ? '' : `, with ${links}`}.`,
    ...(alike === undefined
      ? []
      : [`As for ${linkTo(alike)}: ${same.map(({ long }) => `\`${long}\``).join(', ')}.`]),
    ...(rows.length === 0 ? [] : [table(['parameter', 'meaning'], rows)]),
    ...(settings.length === 0
      ? []
      : [
          table(
            ['described in [Configuration](configuration.md#name-server)'],
            settings.map(({ flags }) => [`\`${flags}\``]),
          ),
        ]),
    ...paragraphsAfterHelp(command).map(blockOf),
    ...jsonSentenceOf(command, earlier, printed),
  ];
}

function jsonFieldsOf(command: Command, printed: JsonFields): string[] {
  return [...(printed.get(nameOf(command)) ?? [])].sort().map((field) => `\`${field}\``);
}

function jsonSentenceOf(command: Command, earlier: readonly Command[], printed: JsonFields): string[] {
  const fields = jsonFieldsOf(command, printed);
  if (fields.length === 0) return [];
  for (const other of fields.length < SAME_FIELDS_MIN ? [] : earlier) {
    const same = jsonFieldsOf(other, printed);
    if (same.length < SAME_FIELDS_MIN || !same.every((field) => fields.includes(field))) continue;
    const further = fields.filter((field) => !same.includes(field)).join(', ');
    return [`Fields of \`--json\`: those of ${linkTo(other)}${further === '' ? '' : `, and ${further}`}.`];
  }
  return [`Fields of \`--json\`: ${fields.join(', ')}.`];
}

function optionRow(option: Option): string[] {
  const { flags, description, argChoices, envVar, mandatory } = option;
  const meaning = withChoices(description, argChoices) + (envVar === undefined ? '' : ` (env: ${envVar})`);
  return [`\`${flags}\``, meaning + (mandatory ? ' (required)' : defaultOf(option))];
}

function withChoices(description: string, choices: readonly string[] | undefined): string {
  const list = choices?.map((choice) => `\`${choice}\``).join(', ');
  return list === undefined ? prose(description) : `${prose(description)} (one of ${list})`;
}

function defaultOf(option: Option): string {
  if (option.isBoolean() || option.negate || option.defaultValue === undefined) return '';
  const text = option.defaultValueDescription ?? String(option.defaultValue);
  return text === '' ? '' : ` (default: \`${text}\`)`;
}

/** Commander does not tell what `addHelpText` has added, but it prints it. */
function paragraphsAfterHelp(command: Command): string[] {
  let printed = '';
  command.configureHelp({ formatHelp: () => '' });
  command.configureOutput({ writeOut: (text) => (printed += text) });
  command.outputHelp();
  return printed.split(/\n{2,}/).flatMap((paragraph) => paragraph.trim() || []);
}

function blockOf(paragraph: string): string {
  const [first = '', ...lines] = paragraph.split('\n');
  if (!/^Examples?:$/.test(first)) return prose(paragraph);
  // In the help, several spaces separate an example from its explanation.
  const examples = lines.map((line) => line.trim().replace(/( {3,})(?!#)(?=\S)/, '$1# '));
  return ['```sh', ...examples, '```'].join('\n');
}

/** Outside code, Markdown would take these characters for emphasis or HTML. */
function prose(text: string): string {
  return text.replace(/`[^`]*`|[*<]/g, (found) => (found.length > 1 ? found : `\\${found}`));
}

function table(header: readonly string[], rows: readonly (readonly string[])[]): string {
  return [header, header.map(() => '---'), ...rows]
    .map((cells) => `| ${cells.map((cell) => cell.replaceAll('|', '\\|')).join(' | ')} |`)
    .join('\n');
}
