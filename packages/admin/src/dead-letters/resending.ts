import {
  AccessDeniedException,
  COUNTED_AS,
  hasConditions,
  type Administration,
  type LetterSelection,
  type MQError,
  type QueueRange,
  type ResendOptions,
  type ResendResult,
  type StoredMessage,
} from '@ledgermq/client/internal';
import { countOf, countText } from '@ledgermq/platform';
import { dlqTopicOf } from '@ledgermq/protocol';
import { IncompleteError } from '../errors.ts';
import type { DescribedTask } from '../task/described-task.ts';
import type { Change } from '../task/execute.ts';
import { reachOf } from '../task/on-brokers.ts';
import type { Progress } from '../task/task.ts';
import { Destinations } from './destinations.ts';

export interface Resending extends Omit<ResendOptions, 'dryRun'> {
  /** Gets the progress of counting the letters. */
  readonly planning?: Progress;
  /** Is told what became of each letter. */
  readonly onLetter?: (result: ResendResult) => void;
}

export interface ResendCounts {
  /** After `preview`: those that would be resent. */
  resent: number;
  resentBefore: number;
  failed: number;
}

/** Finding out whether letters were resent means reading them, so `facts` and `effect` are known only after the steps or `preview`. */
export interface ResendTask extends DescribedTask<Readonly<ResendCounts>> {
  /** In place of the steps: goes through the letters, and sends none. */
  preview(progress: Progress): Promise<void>;
}

/** Letters between two reports of the progress, unless they are paced. */
const SHOWN_EVERY = 100;

/** The step locks the queues of the letters. */
export function resendLetters(
  admin: Administration,
  group: string,
  selection: LetterSelection,
  options: Resending,
): Change<ResendTask> {
  return {
    name: 'dlq resend',
    clock: admin.cluster.ports.clock,
    locks: [],
    plan: () => plan(admin, group, selection, options),
  };
}

async function plan(
  admin: Administration,
  group: string,
  selection: LetterSelection,
  options: Resending,
): Promise<ResendTask> {
  const { cluster, deadLetters, messages } = admin;
  const { toTopic, force, body } = options;
  const { brokers, warnings } =
    'ids' in selection ? { brokers: await cluster.brokers(), warnings: [] } : await reachOf(cluster);
  // The letters of the running broker groups are resent all the same.
  const { absent = new Map<string, null>() } =
    warnings.length === 0 ? {} : await cluster.routes.lookUp(dlqTopicOf(group));
  const down = [...absent].flatMap(([name, count]) => (count === null ? [] : name));
  const queues = await messages.ranges(dlqTopicOf(group), 'start', 'end', brokers);
  const [named, reached] = [new Destinations(), new Destinations()];
  const what = `${countOf(await countLetters(admin, group, queues, selection, options, named), 'dead letter')} of ${group}`;
  const counts: ResendCounts = { resent: 0, resentBefore: 0, failed: 0 };
  let isConfirmed = false;
  let failure: MQError | null = null;
  async function resend(dryRun: boolean, progress: Progress): Promise<void> {
    for await (const one of deadLetters.resend(group, queues, selection, { ...options, dryRun })) {
      counts[COUNTED_AS[one.result]] += 1;
      if (one.result === 'failed') failure ??= one.error;
      if (toTopic && COUNTED_AS[one.result] === 'resent') reached.add(one.letter);
      options.onLetter?.(one);
      if (options.rate !== undefined || counts[COUNTED_AS[one.result]] % SHOWN_EVERY === 1)
        progress(`${countText(counts.resent)} ${dryRun ? 'found' : 'resent'}`);
    }
    isConfirmed = !dryRun && failure === null;
    if (failure === null && !dryRun && down.length > 0)
      throw new IncompleteError(
        `resent ${countOf(counts.resent, 'dead letter')}, but no replica of ${down.join(', ')} is registered, which may have more`,
      );
    if (failure === null) return;
    if (counts.resent === 0 && failure instanceof AccessDeniedException) throw failure;
    if (dryRun) return;
    const failed = `${countOf(counts.failed, 'dead letter')} could not be resent (${failure.message})`;
    throw new IncompleteError(`${failed}, and ${countText(counts.resent)} could`, { cause: failure });
  }
  return {
    title: `resend ${what}`,
    get effect() {
      const edited = body === undefined ? '' : ' with another body';
      const before =
        counts.resentBefore === 0 ? '' : `, and leaves out ${counts.resentBefore} that were resent before`;
      const refused =
        failure === null ? '' : `; ${countText(counts.failed)} cannot be resent (${failure.message})`;
      return `resends ${countOf(counts.resent, 'dead letter')}${edited} to ${toTopic ? reached.text : group}${before}${refused}`;
    },
    facts: counts,
    warnings: toTopic
      ? [...warnings, `the letters name the topics ${named.text}; all groups of these topics get them again`]
      : warnings,
    question:
      'ids' in selection
        ? null
        : `Resend ${what}, ${force ? 'also' : 'except'} those that were resent before?`,
    steps: [{ description: `resend ${what}`, run: (progress) => resend(false, progress) }],
    preview: (progress) => resend(true, progress),
    // The broker has acknowledged each copy with its mark, so reading the letters again would only double the cost.
    unmet: async () =>
      isConfirmed || force ? [] : withoutCopy(admin, group, deadLetters.select(group, queues, selection)),
    result: () => ({
      fields: { group, ...counts },
      sentence: `resent ${countOf(counts.resent, 'dead letter')}`,
    }),
  };
}

/** @throws NotFoundError if an id has no letter, before any is sent. */
async function countLetters(
  { deadLetters, topics }: Administration,
  group: string,
  queues: readonly QueueRange[],
  selection: LetterSelection,
  { planning, toTopic }: Resending,
  destinations: Destinations,
): Promise<number> {
  if (!toTopic && !('ids' in selection) && !hasConditions(selection))
    return (await topics.stats(dlqTopicOf(group))).messages;
  const letters = deadLetters.select(group, queues, selection, (read) =>
    planning?.(`read ${countOf(read, 'dead letter')}`),
  );
  let count = 0;
  for await (const letter of letters) {
    count += 1;
    destinations.add(letter);
  }
  return count;
}

/** Names the first of these letters that a later run would resend. */
async function withoutCopy(
  { deadLetters }: Administration,
  group: string,
  letters: AsyncIterable<StoredMessage>,
): Promise<string[]> {
  for await (const { letter, resentAt } of deadLetters.check(group, letters))
    if (resentAt === null) return [`no copy of ${letter.msgId} is found`];
  return [];
}
