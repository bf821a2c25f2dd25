import { Buffer } from 'node:buffer';
import { readFile } from 'node:fs/promises';
import {
  CommandError,
  deleteLetters,
  execute,
  letterJson,
  resendLetters,
  UsageError,
  type Progress,
  type ResendCounts,
} from '@ledgermq/admin';
import {
  asError,
  failedAt,
  failureLine,
  failureOf,
  hasConditions,
  originTopicOf,
  type Administration,
  type CheckedLetter,
  type GroupLetters,
  type LetterFilter,
  type LetterSelection,
  type ResendOptions,
  type ResendResult,
} from '@ledgermq/client/internal';
import { InvalidArgumentError } from 'commander';
import { countOf, countText, durationText } from '@ledgermq/platform';
import { DLQ_TOPIC_PREFIX, dlqTopicOf } from '@ledgermq/protocol';
import { groupOption, limitOption } from '../options/common-options.ts';
import { momentOption, optionalName, positiveNumber, requiredName } from '../options/values.ts';
import { bodyText, printMessage, printMessageJson } from '../screen/message-text.ts';
import { print, warn } from '../screen/output.ts';
import { printJson, printResults } from '../screen/results.ts';
import { timeColumn, type Column } from '../screen/table.ts';
import { timeText } from '../screen/text.ts';
import { printWarnings, progressOn, quietObserver, runChange, type TaskOptions } from '../tasks/task.ts';
import type { ClusterCommand, ClusterOptions, ConfirmOptions } from './cluster-command.ts';
import { withRemedy } from './remedies.ts';

type LetterOptions = ClusterOptions & { readonly group?: string };

type ResendFlags = LetterOptions &
  LetterFilter &
  ConfirmOptions &
  Omit<ResendOptions, 'body'> & { readonly all: boolean; readonly body?: string; readonly bodyFile?: string };

type DeleteFlags = LetterOptions & LetterFilter & TaskOptions & { readonly resent: boolean };

interface LetterRow {
  readonly id: string;
  readonly since: number;
  readonly topic: string;
  readonly keys: string;
  readonly failure: string;
  /** When it was sent again; null if it was not. */
  readonly resentTimestamp: number | null;
  readonly body: string;
}

const GROUPS: readonly Column<GroupLetters>[] = [
  { title: 'GROUP', cell: ({ group }) => group, long: true },
  { title: 'DEAD LETTERS', cell: ({ letters }) => countText(letters), right: true },
  timeColumn('NEWEST', ({ lastTimestamp }) => lastTimestamp),
];
const LETTERS: readonly Column<LetterRow>[] = [
  { title: 'ID', cell: ({ id }) => id },
  timeColumn('SINCE', ({ since }) => since),
  { title: 'RESENT', cell: ({ resentTimestamp }) => (resentTimestamp === null ? 'no' : 'yes') },
  { title: 'TOPIC', cell: ({ topic }) => topic, long: true },
  { title: 'KEYS', cell: ({ keys }) => keys, long: true, optional: true },
  { title: 'REASON', cell: ({ failure }) => failure, long: true },
  { title: 'BODY', cell: ({ body }) => body, long: true },
];
const LETTER_ID =
  'the id of the message, as applications log it and `ledgermq dlq list GROUP` shows it, or the offsetMsgId of a letter';
const BODY_CHARACTERS = 200;

export function addDeadLetters(program: ClusterCommand): void {
  const dlq = program
    .command('dlq')
    .description('list, show, resend and delete dead letters: messages that a group failed to process');
  withFilter(dlq.command('list'))
    .description('list the groups with dead letters, or the newest dead letters of one, oldest first')
    .argument('[group]')
    .addOption(groupOption())
    .addOption(limitOption(20, 'of the newest dead letters'))
    .examples('ledgermq dlq list', 'ledgermq dlq list billing --reason timeout --since 2h --limit 100')
    .administer(list);
  dlq
    .command('show')
    .description('show a dead letter with all its properties')
    .argument('[group]', 'all groups if it is missing')
    .argument('[id]', LETTER_ID)
    .addOption(groupOption())
    .examples('ledgermq dlq show billing E59EC677A1B204D35C1E2F6B00000007')
    .administer(show);
  withFilter(dlq.command('resend'))
    .description('redeliver dead letters to their group only, with the retry count reset')
    .argument('[group]')
    .argument('[id...]', LETTER_ID)
    .addOption(groupOption())
    .option('--all', 'all dead letters that were not resent before', false)
    .option('--body <text>', 'correct one letter: send this in place of its body', someText)
    .option('--body-file <path>', 'the same with the bytes of this file', someText)
    .option('--rate <n>', 'at most this many per second', positiveNumber)
    .option('--to-topic', 'send them to the topic they came from, so that all its groups get them', false)
    .option('--trust-origin <topic>', 'with --to-topic: also those whose original is not found in this topic')
    .option('--force', 'also those that were resent before', false)
    .option('--dry-run', 'only say which would be resent', false)
    .confirms()
    .examples(
      'ledgermq dlq resend billing E59EC677A1B204D35C1E2F6B00000007',
      'ledgermq dlq resend billing E59EC677A1B204D35C1E2F6B00000007 --body-file corrected.json',
      'ledgermq dlq resend billing --all --rate 50',
      'ledgermq dlq resend billing --reason ECONNREFUSED --since 2h',
    )
    .administer(resend);
  withFilter(dlq.command('delete'))
    .description('delete dead letters of a group: all, or those that ids or options select')
    .argument('[group]')
    .argument('[id...]', LETTER_ID)
    .addOption(groupOption())
    .option('--resent', 'only those that were resent', false)
    .task()
    .examples(
      'ledgermq dlq delete billing --reason "no such account" --until 1d',
      'ledgermq dlq delete billing --resent',
      'ledgermq dlq delete billing',
    )
    .administer(remove);
}

/** Adds the options of `LetterFilter`. */
function withFilter(command: ClusterCommand): ClusterCommand {
  return command
    .option('--reason <text>', 'only those whose reason or error contains this, in any case', someText)
    .option('--exact', 'the text of --reason is the whole REASON')
    .option('-k, --key <key>', 'only those with this key or sharding key', someText)
    .option(
      '--since <time>',
      'only those that died from then on: 10m, 2h, or "2026-12-24 18:00"',
      momentOption,
    )
    .option('--until <time>', 'only those that died before then', momentOption)
    .hook('preAction', () => {
      const { exact, reason } = command.opts<LetterFilter>();
      if (exact === true && reason === undefined) throw new UsageError('--exact needs --reason');
    });
}

/** An unset variable of a shell must not select everything. */
function someText(text: string): string {
  if (text.trim() === '') throw new InvalidArgumentError('expected some text.');
  return text;
}

/** With -g all arguments are ids. */
function groupAndIds(
  argument: string | undefined,
  ids: readonly string[],
  { group }: LetterOptions,
): readonly [string, readonly string[]] {
  if (group === undefined) return [requiredName(argument, undefined, 'group'), ids];
  // `dlq delete` has always accepted the group in both places.
  return [group, argument === undefined || argument === group ? ids : [argument, ...ids]];
}

async function list(
  admin: Administration,
  argument: string | undefined,
  options: LetterOptions & LetterFilter & { readonly limit: number },
): Promise<void> {
  const group = optionalName(argument, options.group, 'group');
  if (group === undefined) {
    if (hasConditions(options)) throw new UsageError('a filter needs a group');
    const none = 'there are no dead letters';
    await printResults(admin.deadLetters.groups(), { columns: GROUPS, json: options.json, none });
    if (!options.json)
      warn('Resent letters are still counted; `ledgermq dlq list GROUP` shows which were resent.');
    return;
  }
  const queues = await admin.messages.ranges(dlqTopicOf(group));
  // Letters outlast their group, so it has to exist only if there are none.
  if (queues.length === 0) await admin.groups.require(group);
  let count = 0;
  async function* counted(all: AsyncIterable<CheckedLetter>): AsyncGenerator<CheckedLetter> {
    for await (const one of all) {
      count += 1;
      yield one;
    }
  }
  const letters = counted(admin.deadLetters.newest(group, queues, options.limit, options));
  if (options.json) {
    for await (const { letter, resentAt } of letters) {
      await printMessageJson({
        ...letterJson(letter, group),
        resentTimestamp: resentAt,
      });
    }
  } else {
    const none = `${group} has no ${hasConditions(options) ? 'such ' : ''}dead letters`;
    await printResults(lettersAsRows(letters), { columns: LETTERS, json: false, none });
  }
  if (count === options.limit && count < queues.reduce((sum, { from, to }) => sum + to - from, 0))
    warn(
      `Only the newest ${countText(count)}, oldest first; a higher --limit or --until shows earlier ones.`,
    );
}

async function* lettersAsRows(letters: AsyncIterable<CheckedLetter>): AsyncGenerator<LetterRow> {
  for await (const { letter, resentAt } of letters) {
    yield {
      id: letter.msgId,
      since: failedAt(letter),
      topic: originTopicOf(letter) ?? '-',
      keys: letter.keys.join(' '),
      failure: failureLine(failureOf(letter)),
      resentTimestamp: resentAt,
      body: bodyText(letter, BODY_CHARACTERS),
    };
  }
}

async function show(
  admin: Administration,
  first: string | undefined,
  second: string | undefined,
  { group, json }: LetterOptions,
): Promise<void> {
  // A single argument is the id.
  const id = second ?? first;
  if (id === undefined) throw new UsageError('which dead letter? --help shows an example');
  const owner = second === undefined ? (group ?? null) : requiredName(first, group, 'group');
  const letter = await admin.deadLetters.require(id, owner);
  if (json) await printMessageJson(letterJson(letter, letter.topic.slice(DLQ_TOPIC_PREFIX.length)));
  else await printMessage(letter);
}

async function resend(
  admin: Administration,
  argument: string | undefined,
  ids: readonly string[],
  options: ResendFlags,
): Promise<void> {
  const [group, wanted] = groupAndIds(argument, ids, options);
  if (options.trustOrigin !== undefined && !options.toTopic)
    throw new UsageError('--trust-origin needs --to-topic');
  const filtered = hasConditions(options);
  const all = options.all || filtered;
  if ((wanted.length === 0) !== all)
    throw new UsageError('which dead letters? give their ids, or a filter, or --all');
  const { reason, exact, key, since, until } = options;
  const selection: LetterSelection = all ? { reason, exact, key, since, until } : { ids: wanted };
  const body = await correctedBody(options, wanted);
  await requireLetters(admin, group);
  const onLetter = (one: ResendResult): void => {
    const { letter, result } = one;
    const detail = detailOf(one);
    if (options.json) printJson({ group, id: letter.offsetMsgId, msgId: letter.msgId, result, detail });
    else if (result === 'failed' || !all) warn(`${letter.msgId}: ${detail}`);
  };
  const change = resendLetters(admin, group, selection, {
    ...options,
    body,
    planning: progressOn(),
    onLetter,
  });
  let startedAt = 0;
  const starting = (): Progress => {
    startedAt = performance.now();
    return progressOn();
  };
  const task = await (options.dryRun
    ? change.plan()
    : execute(change, { ...quietObserver(options), starting }));
  if (options.dryRun) {
    printWarnings(task);
    await task.preview(starting());
  }
  report(task.facts, performance.now() - startedAt, { ...options, all });
}

/** Undefined without a correction. */
async function correctedBody(
  { body, bodyFile }: ResendFlags,
  ids: readonly string[],
): Promise<Buffer | undefined> {
  if (body === undefined && bodyFile === undefined) return undefined;
  if (ids.length !== 1) throw new UsageError('a corrected body needs the id of exactly one letter');
  if (bodyFile === undefined) return Buffer.from(body ?? '');
  if (body !== undefined) throw new UsageError('give either --body or --body-file');
  const bytes = await readFile(bodyFile).catch((error: unknown) => {
    throw new UsageError(`cannot read --body-file: ${asError(error).message}`);
  });
  if (bytes.length === 0) throw new UsageError(`${bodyFile} is empty`);
  return bytes;
}

function detailOf(one: ResendResult): string {
  if (one.result === 'resent') return `resent as ${one.newId}`;
  if (one.result === 'resent-before') return `was resent ${timeText(one.timestamp)}; --force does it again`;
  if (one.result === 'would-be-resent') return 'would be resent';
  if (one.error.outcome !== 'unknown') return withRemedy(one.error);
  return `${one.error.message}; the same command finds out, and never resends it twice`;
}

/** @throws CommandError if `--all` is not given and a dead letter had been resent before. */
function report(counts: ResendCounts, ms: number, { json, all, dryRun }: ResendFlags): void {
  const before = counts.resentBefore;
  if (!json && all) {
    const done = dryRun
      ? `${countOf(counts.resent, 'dead letter')} would be resent`
      : `resent ${countOf(counts.resent, 'dead letter')} in ${durationText(ms)}`;
    print(
      `${done}${before === 0 ? '' : `; ${countText(before)} were resent before (--force resends them again)`}`,
    );
  }
  if (!all && before > 0) throw new CommandError(`${countOf(before, 'dead letter')} had been resent before`);
}

async function requireLetters({ messages }: Administration, group: string): Promise<void> {
  if ((await messages.ranges(dlqTopicOf(group))).length === 0)
    throw new CommandError(`${group} has no dead letters; \`ledgermq dlq list\` shows who has`);
}

async function remove(
  admin: Administration,
  argument: string | undefined,
  given: readonly string[],
  options: DeleteFlags,
): Promise<void> {
  const [group, ids] = groupAndIds(argument, given, options);
  const { reason, exact, key, since, until, resent } = options;
  const filtered = resent || hasConditions(options);
  if (filtered && ids.length > 0) throw new UsageError('give either ids or a filter');
  if (filtered) await requireLetters(admin, group);
  const others = filtered ? { reason, exact, key, since, until, resent } : 'all';
  await runChange(deleteLetters(admin, group, ids.length > 0 ? { ids } : others, progressOn()), options);
}
