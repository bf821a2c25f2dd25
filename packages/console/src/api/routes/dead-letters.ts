import { deleteLetters, resendLetters } from '@ledgermq/admin';
import {
  failedAt,
  failureLine,
  failureOf,
  ledgermq,
  meets,
  operand,
  storedMessage,
  type LetterFilter as Filter,
  type LetterSelection,
  type Operand,
  type QueueRange,
  type StoredMessage,
} from '@ledgermq/client/internal';
import { dlqTopicOf } from '@ledgermq/protocol';
import { GROUPS } from '../../callers/survey.ts';
import { Problem } from '../../errors.ts';
import { exportedLetters, restoredBody } from '../messages/masking.ts';
import { LIMIT, newestPage, rangesOf, timeCursorOf } from '../messages/newest-page.ts';
import { flagsOf, momentOf, summaryOf } from '../messages/summary.ts';
import { matching, narrowed, pageOf } from '../paging.ts';
import { perform, responseOf, taskOf } from '../perform.ts';
import { download, route, type Call, type Route } from '../route.ts';
import { ChangeQuery } from '../schemas/common.ts';
import {
  Discard,
  DiscardResult,
  LetterFilter,
  LetterGroups,
  LetterGroupsQuery,
} from '../schemas/dead-letters.ts';
import {
  LetterReasons,
  Letters,
  LettersQuery,
  Resend,
  ResendResult,
  type LetterReason,
} from '../schemas/dead-letters.ts';
import { GroupPath } from '../schemas/groups.ts';

const COUNTED_PER_QUEUE_MAX = 10_000;
const COUNTING_MS = 3_000;
const EDITED_BYTES_MAX = 2 * 1024 * 1024;
/** Proxies end a request after a minute. */
const QUICK_RESEND_SECONDS = 30;
const REASONS_MAX = 100;

export const deadLetterRoutes: readonly Route[] = [
  route({
    method: 'GET',
    path: '/dead-letters',
    id: 'listLetterGroups',
    summary: 'The consumer groups that have dead letters, the latest failure first',
    query: LetterGroupsQuery,
    answer: LetterGroups,
    async handle({ query, caller, gaps }) {
      const matches = matching(query.search);
      const groups = (await caller.figure(GROUPS, gaps)).value
        .filter(({ group, deadLetters }) => deadLetters > 0 && matches(group))
        .sort((a, b) => b.lastLetterAt - a.lastLetterAt)
        .map(({ group, deadLetters, lastLetterAt }) => ({
          group,
          letters: deadLetters,
          lastAt: lastLetterAt || null,
        }));
      return { ...pageOf(groups, query), command: narrowed(ledgermq('dlq', 'list'), query.search) };
    },
  }),
  route({
    method: 'GET',
    path: '/dead-letters/:group',
    id: 'listLetters',
    summary: 'The dead letters of a group',
    params: GroupPath,
    query: LettersQuery,
    answer: Letters,
    async handle(call) {
      const { params, query, caller } = call;
      const [{ group }, { limit = LIMIT }] = [params, query];
      const cursor = timeCursorOf(query.cursor);
      const until = cursor.time === undefined ? undefined : cursor.time + 1;
      // A letter is stored when it fails, or later if it has moved.
      const ranges = await rangesOf(call, dlqTopicOf(group), query.since, until);
      const where = (letter: StoredMessage): boolean => meets(letter, query);
      const page = await newestPage(call, ranges, { cursor, limit, where }, async (letter) => ({
        ...(await summaryOf(letter, call.display)),
        failure: failureLine(failureOf(letter)),
        failedAt: failedAt(letter),
        letter: withoutBody(letter),
      }));
      const letters = page.items.map(({ letter }) => letter);
      const checked = await Array.fromAsync(caller.admin.deadLetters.check(group, letters, false));
      const items = page.items.map(({ letter: _, ...item }, i) => ({
        ...item,
        resentAt: checked[i]?.resentAt ?? null,
      }));
      return { ...page, items, command: ledgermq('dlq', 'list', operand(group), ...filterFlags(query)) };
    },
  }),
  route({
    method: 'GET',
    path: '/dead-letters/:group/reasons',
    id: 'listLetterReasons',
    summary: 'The dead letters of a group, counted by their failure',
    params: GroupPath,
    answer: LetterReasons,
    async handle(call) {
      const { params, caller, gaps } = call;
      const topic = dlqTopicOf(params.group);
      const stats = await gaps.fromBrokers((name) => caller.admin.topics.stats(topic, [name]));
      const ranges = stats
        .flatMap(({ queues }) => queues)
        .map(({ queue, minOffset, maxOffset: to }) => ({
          queue,
          from: Math.max(minOffset, to - COUNTED_PER_QUEUE_MAX),
          to,
        }));
      const reasons = await reasonsIn(call, ranges);
      return {
        items: reasons.sort((a, b) => b.letters - a.letters).slice(0, REASONS_MAX),
        reasons: reasons.length,
        counted: reasons.reduce((sum, { letters }) => sum + letters, 0),
        letters: stats.reduce((sum, { messages }) => sum + messages, 0),
        command: ledgermq('dlq', 'list', operand(params.group)),
      };
    },
  }),
  download({
    path: '/dead-letters/:group/export',
    id: 'exportLetters',
    summary:
      'The dead letters of a group as JSON lines, oldest first, in the form of `ledgermq dlq show --json`',
    params: GroupPath,
    query: LetterFilter,
    async handle(call) {
      const { params, query, caller } = call;
      const letters = caller.admin.deadLetters.select(
        params.group,
        await allQueuesOf(call, params.group),
        query,
      );
      return {
        fileName: `${params.group}-dead-letters.jsonl`,
        lines: exportedLetters(call, letters, params.group),
      };
    },
  }),
  route({
    method: 'POST',
    path: '/dead-letters/:group/resend',
    id: 'resendLetters',
    summary: 'Deliver dead letters to their group again, except those that were resent before',
    params: GroupPath,
    query: ChangeQuery,
    body: Resend,
    bodyBytesMax: EDITED_BYTES_MAX,
    answer: ResendResult,
    async handle(call) {
      const { params, query, body, caller, signal } = call;
      const [{ group }, { dryRun = false }, { letters, toTopic = false, trustOrigin, rate }] = [
        params,
        query,
        body,
      ];
      const edited = body.body === undefined ? undefined : await editedBody(call, group, letters, body.body);
      const planning = (): void => signal.throwIfAborted();
      const options = {
        toTopic,
        trustOrigin,
        force: false,
        body: edited,
        planning,
        ...(rate !== undefined && { rate }),
      };
      const task = await taskOf(call, resendLetters(caller.admin, group, letters, options));
      if (dryRun) await task.preview(planning);
      const done = responseOf(call, task);
      const seconds = Math.round(done.resent / (rate ?? Infinity));
      const slow = `this takes ${seconds} s, and stops if its connection ends, as at a reload; repeating it then sends the rest`;
      const selected = selectionWords(letters);
      const flags = flagsOf({
        all: selected.length === 0,
        'to-topic': toTopic,
        'trust-origin': trustOrigin,
        rate: rate?.toString(),
      });
      return {
        ...done,
        warnings: dryRun && seconds > QUICK_RESEND_SECONDS ? [...done.warnings, slow] : done.warnings,
        command:
          edited !== undefined ? null : ledgermq('dlq', 'resend', operand(group), ...selected, ...flags),
      };
    },
  }),
  route({
    method: 'POST',
    path: '/dead-letters/:group/discard',
    id: 'discardLetters',
    summary: 'Delete dead letters for good',
    params: GroupPath,
    query: ChangeQuery,
    body: Discard,
    answer: DiscardResult,
    async handle(call) {
      const [{ group }, { letters }] = [call.params, call.body];
      const change = deleteLetters(call.caller.admin, group, letters, () => call.signal.throwIfAborted());
      const { letters: discarded, ...done } = await perform(call, change);
      const flags = flagsOf({ resent: 'resent' in letters && letters.resent === true });
      return {
        ...done,
        discarded,
        command: ledgermq('dlq', 'delete', operand(group), ...selectionWords(letters), ...flags),
      };
    },
  }),
];

async function editedBody(
  { caller, display }: Call,
  group: string,
  letters: LetterSelection,
  body: string,
): Promise<Buffer> {
  const [id, another] = 'ids' in letters ? letters.ids : [];
  if (id === undefined || another !== undefined)
    throw new Problem('invalid-request', 'body needs the id of exactly one letter');
  return restoredBody(display, Buffer.from(body), await caller.admin.deadLetters.require(id, group));
}

/** It keeps no part of the response in memory. */
function withoutBody({ record, brokerName }: StoredMessage): StoredMessage {
  const body = Buffer.alloc(0);
  return storedMessage({ ...record, body, properties: Buffer.from(record.properties) }, brokerName, body);
}

/** An export must not leave out a broker group. */
function allQueuesOf({ caller }: Call, group: string): Promise<QueueRange[]> {
  return caller.admin.messages.ranges(dlqTopicOf(group));
}

async function reasonsIn({ caller, signal }: Call, ranges: readonly QueueRange[]): Promise<LetterReason[]> {
  const reasons = new Map<string, LetterReason>();
  const late = AbortSignal.timeout(COUNTING_MS);
  const limited = AbortSignal.any([signal, late]);
  try {
    for await (const letter of caller.admin.messages.read(ranges, { signal: limited })) {
      const [failure, at] = [failureLine(failureOf(letter)), failedAt(letter)];
      const { letters = 0, firstAt = at, lastAt = at } = reasons.get(failure) ?? {};
      reasons.set(failure, {
        failure,
        letters: letters + 1,
        firstAt: Math.min(firstAt, at),
        lastAt: Math.max(lastAt, at),
      });
    }
  } catch (error) {
    if (!late.aborted) throw error;
  }
  return [...reasons.values()];
}

function selectionWords(selection: LetterSelection): readonly (string | Operand)[] {
  return 'ids' in selection ? selection.ids.map(operand) : filterFlags(selection);
}

function filterFlags({ reason, exact, key, since, until }: Filter): string[] {
  return flagsOf({ reason, exact, key, since: momentOf(since), until: momentOf(until) });
}
