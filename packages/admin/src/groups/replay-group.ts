import {
  ledgermq,
  operand,
  type Administration,
  type Replay,
  type ReplayResult,
} from '@ledgermq/client/internal';
import { countOf, countText } from '@ledgermq/platform';
import type { DescribedChange, DescribedTask } from '../task/described-task.ts';

/** Gives a consumer group messages again that it has finished. After the run, the task has the numbers of what was done. */
export function replayGroup(admin: Administration, replay: Replay): DescribedChange<ReplayResult> {
  return {
    name: 'groups replay',
    clock: admin.cluster.ports.clock,
    locks: [],
    plan: () => plan(admin, replay),
  };
}

async function plan({ replays }: Administration, replay: Replay): Promise<DescribedTask<ReplayResult>> {
  const { group, topic } = replay;
  const planned = await replays.plan(replay);
  let facts = await replays.count(planned);
  const expected = facts.replayed;
  return {
    title: `replay ${topic} to ${group}`,
    get effect() {
      return `${group} ${wordsOf(facts)}`;
    },
    get facts() {
      return facts;
    },
    get warnings() {
      return warningsOf(facts, group);
    },
    question: `Replay ${topic}? ${group} ${wordsOf(facts)}.`,
    steps: [
      {
        description: `copy ${countOf(expected, 'message')} to the retry topic of ${group}`,
        async run(progress) {
          facts = await replays.run(planned, (done) =>
            progress(`${countText(done)} of ${countText(expected)}`),
          );
        },
      },
    ],
    result: () => ({ fields: { group, topic, ...facts }, sentence: `${group} ${wordsOf(facts)}` }),
  };
}

function wordsOf({ replayed, corrected, unfinished }: ReplayResult): string {
  return [
    `gets ${replayed === 0 ? 'no message' : countOf(replayed, 'message')} again`,
    ...(corrected === 0 ? [] : [`, ${countText(corrected)} of them as corrected`]),
    ...(unfinished === 0 ? [] : [`; it has yet to finish ${countOf(unfinished, 'other')}, without a copy`]),
  ].join('');
}

function warningsOf({ replayed, unfinished, deadLetters, truncated }: ReplayResult, group: string): string[] {
  return [
    ...(replayed + unfinished + deadLetters > 0 ? [] : ['no stored message is in this selection']),
    ...(deadLetters === 0
      ? []
      : [
          `this leaves out ${countOf(deadLetters, 'dead letter')}; \`${ledgermq('dlq', 'list', operand(group))}\` shows the letters to resend`,
        ]),
    ...(truncated ? ['older messages of this range may have been deleted, and cannot be replayed'] : []),
  ];
}
