import { UsageError } from '@ledgermq/admin';
import type { Timeline, TimelineGroup, TimelineMessage } from '@ledgermq/client';
import {
  ledgermq,
  looksLikeId,
  operand,
  TIMELINE_LIMIT,
  type Administration,
} from '@ledgermq/client/internal';
import { printable } from '@ledgermq/platform';
import { limitOption, topicOption } from '../options/common-options.ts';
import { momentOption } from '../options/values.ts';
import { print, warn } from '../screen/output.ts';
import { printJson } from '../screen/results.ts';
import { timeText } from '../screen/text.ts';
import type { ClusterCommand, ClusterOptions } from './cluster-command.ts';

interface TimelineFlags extends ClusterOptions {
  readonly topic?: string;
  readonly since?: number;
  readonly until?: number;
  readonly limit: number;
  readonly cursor?: string;
}

const STATES: Readonly<Record<TimelineMessage['state'], string | null>> = {
  stored: null,
  'not-due': null,
  recalled: 'recalled before it was due',
  'not-committed': 'its transaction is open',
  'rolled-back': 'its transaction was rolled back',
  unknown: 'it has not reached its topic, and the brokers cannot tell why',
};

export function addTimeline(program: ClusterCommand): void {
  program
    .command('timeline')
    .description('tell what happened to a key, in all topics and consumer groups')
    .argument('<key>', 'a key, sharding key or deduplication key')
    .addOption(topicOption('only messages of this topic, and their outputs'))
    .option('--since <time>', 'start there: 10m, 2h, or "2026-12-24 18:00"', momentOption)
    .option('--until <time>', 'end there', momentOption)
    .addOption(limitOption(TIMELINE_LIMIT, 'messages with the key, the newest ones'))
    .option('--cursor <cursor>', 'print the page before the one that has named this cursor')
    .examples('ledgermq timeline order-4711', 'ledgermq timeline customer-7 --since 1d --json')
    .administer(timeline);
}

export function gapText({ source, reason }: Timeline['missing'][number]): string {
  return `not searched: ${source}: ${reason}`;
}

async function timeline(
  { timelines }: Administration,
  key: string,
  { topic, since: from, until: to, limit, cursor, json }: TimelineFlags,
): Promise<void> {
  if (key === '') throw new UsageError('the key is empty');
  const story = await timelines.of(key, { topic, from, to, limit, cursor });
  if (json) return printJson(story);
  const { messages, earlier, missing } = story;
  for (const line of messages.flatMap((message) => linesOf(message, messages))) print(printable(line));
  const isWhole = missing.length === 0 && earlier === null;
  if (messages.length === 0)
    warn(
      isWhole ? 'no stored message has this key' : 'no message in the part that was searched has this key',
    );
  if (messages.length === 0 && looksLikeId(key))
    warn(`for the id of a message, use \`${ledgermq('messages', 'explain', key)}\``);
  for (const gap of missing) warn(gapText(gap));
  if (earlier !== null) warn(`the story goes further back; add --cursor ${earlier}`);
}

function linesOf(message: TimelineMessage, all: readonly TimelineMessage[]): string[] {
  const { time, topic, msgId, tags, state, timer, emittedBy, preview, groups } = message;
  const input = all.find((one) => one.msgId === emittedBy);
  const details = [
    preview === null ? '(no text)' : oneLine(preview),
    emittedBy === null ? null : `emitted from ${emittedBy}${input === undefined ? '' : ` in ${input.topic}`}`,
    timer === null ? STATES[state] : `pending timer ${timer.id}, due ${timeText(timer.dueAt)}`,
    ...groups.flatMap((group) => groupLines(group, message)),
  ];
  const head = [timeText(time), topic, msgId, ...(tags === null ? [] : [tags])].join('  ');
  return [head, ...details.flatMap((line) => (line === null ? [] : [`  ${line}`]))];
}

function groupLines(told: TimelineGroup, { shardingKey }: TimelineMessage): string[] {
  const { group, state, answer, doubts, command, blockedBy, journey, correction, nextRetryAt, deadLetterId } =
    told;
  const steps = journey.filter(({ place }) => ['delayed-retry', 'retry', 'dead-letter'].includes(place));
  const details = [
    ...steps.map(({ time, text }) => `${timeText(time)}  ${text}`),
    ...(correction === null ? [] : [`corrected to: ${oneLine(correction.preview ?? '(no text)')}`]),
    ...(state === 'handled' ? [] : [answer, ...doubts.map((doubt) => `Not certain: ${doubt}`)]),
    ...(told.error === null || state === 'handled' || state === 'dead-letter'
      ? []
      : [`Last error: ${told.error}`]),
    ...(nextRetryAt === null ? [] : [`Next retry: ${timeText(nextRetryAt)}`]),
    ...(blockedBy === null ? [] : [`Unfinished before it: ${blockedBy}`]),
    ...(blockedBy === null || shardingKey === null
      ? []
      : [`  ${ledgermq('timeline', operand(shardingKey))}`]),
    ...(command === null ? [] : [`  ${command}`]),
    ...(command === null || deadLetterId === null
      ? []
      : ['To correct it, add --body TEXT or --body-file PATH.']),
  ];
  const doubt = state === 'handled' && doubts.length > 0 ? ' (not certain; see `messages explain`)' : '';
  return [`${group}: ${state}${doubt}`, ...details.map((line) => `  ${line}`)];
}

function oneLine(text: string): string {
  return text.replaceAll(/\s+/g, ' ');
}
