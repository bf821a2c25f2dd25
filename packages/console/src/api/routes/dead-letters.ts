import {
  counted,
  failedAt,
  failureLine,
  failureOf,
  ledgermq,
  letterJson,
  meets,
} from '@ledgermq/client/internal';
import type {
  LetterFilter as Filter,
  LetterSelection,
  QueueRange,
  StoredMessage,
} from '@ledgermq/client/internal';
import { dlqTopicOf } from '@ledgermq/protocol';
import { GROUPS } from '../../callers/survey.ts';
import { inTime, LIMIT, newestPage, rangesOf, timeCursorOf } from '../messages/newest-page.ts';
import { flagsOf, momentOf, summaryOf } from '../messages/summary.ts';
import { matching, pageOf } from '../paging.ts';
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
const REASONS_MAX = 100;
const ERRORS_MAX = 5;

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
      return { ...pageOf(groups, query), command: ledgermq('dlq', 'list') };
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
        ...summaryOf(letter),
        failure: failureLine(failureOf(letter)),
        failedAt: failedAt(letter),
        resentAt: (await caller.admin.deadLetters.findResent(letter, group))?.storeTimestamp ?? null,
      }));
      return { ...page, command: ledgermq('dlq', 'list', group, ...filterFlags(query)) };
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
        counted: reasons.reduce((sum, { letters }) => sum + letters, 0),
        letters: stats.reduce((sum, { messages }) => sum + messages, 0),
        command: ledgermq('dlq', 'list', params.group),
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
      async function* lines(): AsyncGenerator<object> {
        for await (const letter of letters) yield letterJson(letter, params.group);
      }
      return { fileName: `${params.group}-dead-letters.jsonl`, lines: lines() };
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
    answer: ResendResult,
    async handle(call) {
      const { params, query, body, caller, signal } = call;
      const [{ group }, { dryRun = false }, { letters, toTopic = false, rate }] = [params, query, body];
      const options = { dryRun, toTopic, force: false, ...(rate !== undefined && { rate }) };
      const counts = { resent: 0, resentBefore: 0, failed: 0 };
      const errors = new Set<string>();
      for await (const one of caller.admin.deadLetters.resend(
        group,
        await allQueuesOf(call, group),
        letters,
        options,
      )) {
        signal.throwIfAborted();
        if (one.result === 'failed' && errors.size < ERRORS_MAX) errors.add(one.error.message);
        counts[
          one.result === 'failed' ? 'failed' : one.result === 'resent-before' ? 'resentBefore' : 'resent'
        ] += 1;
      }
      const before =
        counts.resentBefore === 0 ? '' : `, and leaves out ${counts.resentBefore} that were resent before`;
      const selected = selectionWords(letters);
      const flags = flagsOf({ all: selected.length === 0, 'to-topic': toTopic, rate: rate?.toString() });
      return {
        ...{ dryRun, ...counts },
        effect: `resends ${counted(counts.resent, 'dead letter')} to ${toTopic ? 'their topics' : group}${before}`,
        warnings: [...(toTopic ? ['all groups of these topics get them again'] : []), ...errors],
        command: ledgermq('dlq', 'resend', group, ...selected, ...flags),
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
      const { params, query, body, caller, signal } = call;
      const [{ group }, { dryRun = false }, { letters }] = [params, query, body];
      const { deadLetters } = caller.admin;
      const selected = deadLetters.select(group, await allQueuesOf(call, group), letters, () =>
        signal.throwIfAborted(),
      );
      let discarded = 0;
      if (dryRun) while ((await selected.next()).done !== true) discarded += 1;
      else discarded = await deadLetters.delete(selected);
      const onlyResent = 'resent' in letters && letters.resent === true;
      return {
        ...{ dryRun, discarded },
        effect: `deletes ${counted(discarded, 'dead letter')} of ${group}`,
        warnings:
          onlyResent || discarded === 0
            ? []
            : ['a deleted letter cannot be resent; export them first to keep them'],
        command: ledgermq(
          'dlq',
          'delete',
          group,
          ...selectionWords(letters),
          ...flagsOf({ resent: onlyResent }),
        ),
      };
    },
  }),
];

/** A change or an export must not leave out a broker group. */
function allQueuesOf({ caller }: Call, group: string): Promise<QueueRange[]> {
  return caller.admin.messages.ranges(dlqTopicOf(group));
}

async function reasonsIn({ caller, signal }: Call, ranges: readonly QueueRange[]): Promise<LetterReason[]> {
  const reasons = new Map<string, LetterReason>();
  await inTime(signal, async (limited) => {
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
  });
  return [...reasons.values()];
}

function selectionWords(selection: LetterSelection): readonly string[] {
  return 'ids' in selection ? selection.ids : filterFlags(selection);
}

function filterFlags({ reason, exact, key, since, until }: Filter): string[] {
  return flagsOf({ reason, exact, key, since: momentOf(since), until: momentOf(until) });
}
