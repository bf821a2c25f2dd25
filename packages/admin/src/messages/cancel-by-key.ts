import type { Administration } from '@ledgermq/client/internal';
import type { DescribedChange } from '../task/described-task.ts';

export interface CancelledKey {
  readonly topic: string;
  /** Null in a plan that has not run. */
  readonly outcome: Awaited<ReturnType<Administration['timers']['recall']>> | null;
}

/** Drops the delayed messages of a topic that have a deduplication key. */
export function cancelByKey(
  admin: Administration,
  topic: string,
  deduplicationKey: string,
): DescribedChange<CancelledKey> {
  const what = `with the deduplication key ${deduplicationKey}`;
  const facts: { -readonly [Name in keyof CancelledKey]: CancelledKey[Name] } = { topic, outcome: null };
  const sentences = {
    recalled: `cancelled the message of ${topic} ${what}`,
    delivered: `too late: the last message of ${topic} ${what} has been delivered`,
    'not-found': `no stored message of ${topic} has the deduplication key ${deduplicationKey}`,
  };
  const run = async (): Promise<void> => {
    facts.outcome = await admin.timers.recall({ topic, deduplicationKey });
  };
  const task = {
    title: `cancel the delayed messages of ${topic} ${what}`,
    effect: `drops the delayed messages of ${topic} ${what}, if any still wait`,
    facts,
    question: `Drop the delayed messages of ${topic} ${what}?`,
    steps: [{ description: `cancel ${deduplicationKey} in ${topic}`, run }],
    result: () => ({ fields: facts, sentence: sentences[facts.outcome ?? 'not-found'] }),
  };
  return { name: 'timers cancel', clock: admin.cluster.ports.clock, locks: [], plan: async () => task };
}
