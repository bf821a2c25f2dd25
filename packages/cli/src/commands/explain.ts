import { CommandError } from '@ledgermq/admin';
import { AccessDeniedException, Gaps, concurrently, type Administration } from '@ledgermq/client/internal';
import type { Explanation } from '@ledgermq/client';
import { printable } from '@ledgermq/platform';
import { groupOption, topicOption } from '../options/common-options.ts';
import { print, warn } from '../screen/output.ts';
import { printJson } from '../screen/results.ts';
import { timeText } from '../screen/text.ts';
import type { ClusterCommand, ClusterOptions } from './cluster-command.ts';

const GROUPS_AT_ONCE = 4;

export function addExplain(messages: ClusterCommand): void {
  messages
    .command('explain')
    .description('tell why each consumer group has, or has not, got a message')
    .argument('<id>', 'the id that `send` or `messages list` prints')
    .addOption(topicOption('its topic; by default all are searched'))
    .addOption(
      groupOption(
        'only this group, and exit with 1 if it does not exist; by default all that consume the topic',
      ),
    )
    .examples('ledgermq messages explain 7F0000010A5B2C3D4E5F000000000001 -t orders -g billing')
    .administer(explain);
}

async function explain(
  admin: Administration,
  id: string,
  { topic, group, json }: ClusterOptions & { readonly topic?: string; readonly group?: string },
): Promise<void> {
  const { cluster, explainer } = admin;
  const gaps = new Gaps(cluster);
  const located = await explainer.locate(id, topic, gaps);
  const groups = group === undefined ? await explainer.groupsOf(located, gaps) : [group];
  const explained = async (name: string): Promise<Explanation | null> => {
    try {
      return await explainer.explain(located, name, gaps);
    } catch (error) {
      if (group !== undefined || !(error instanceof AccessDeniedException)) throw error;
      warn(`${name}: ${error.message}`);
      return null;
    }
  };
  let answers = 0;
  for await (const explanation of concurrently(groups, GROUPS_AT_ONCE, explained)) {
    if (explanation === null) continue;
    answers += 1;
    if (json) printJson({ topic: located.topic, msgId: located.msgId, ...explanation });
    else for (const line of linesOf(explanation)) print(printable(line));
  }
  for (const { source, reason } of gaps.list) warn(`${source} is missing: ${reason}`);
  if (group !== undefined && gaps.list.length === 0) await warnOfUnknownGroup(admin, group);
  if (groups.length === 0)
    throw new CommandError(
      `no group is known to consume ${located.topic}; -g GROUP explains it for any group`,
    );
  if (answers === 0) throw new CommandError(`you may read none of the groups that consume ${located.topic}`);
}

/** An explanation needs only `Sub` on the group, which does not allow this question. */
async function warnOfUnknownGroup({ groups }: Administration, group: string): Promise<void> {
  try {
    if ((await groups.find(group)).length === 0) warn(`there is no consumer group "${group}"`);
  } catch (error) {
    if (!(error instanceof AccessDeniedException)) throw error;
  }
}

function linesOf({
  group,
  state,
  answer,
  doubts,
  remedy,
  command,
  blockedBy,
  journey,
}: Explanation): string[] {
  const details = [
    answer,
    ...doubts.map((doubt) => `Not certain: ${doubt}`),
    ...(blockedBy === null ? [] : [`Unfinished before it: ${blockedBy}`]),
    ...(remedy === null ? [] : [remedy]),
    ...(command === null ? [] : [`  ${command}`]),
    ...journey.map(({ time, text }) => `${timeText(time)}  ${text}`),
  ];
  return [`${group}: ${state}`, ...details.map((line) => `  ${line}`)];
}
