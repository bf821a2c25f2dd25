import type { Clock } from '@ledgermq/platform';
import { normalizeAttributes, type Attributes } from '../../machine/attributes.ts';
import type { Command, OffsetCommit } from '../../machine/command.ts';
import { NO_ORIGIN } from '../../machine/incarnation.ts';
import type { BrokerMachine } from '../../machine/machine.ts';
import type { Proposal, RecordWriter } from '../proposer-ports.ts';
import type { TimeKeeper } from '../time-keeper.ts';

export interface CommandSources {
  readonly machine: BrokerMachine;
  readonly clock: Pick<Clock, 'now'>;
  readonly time: Pick<TimeKeeper, 'state'>;
}

/**
 * Adds to a proposal what only the master knows: its clocks, and the incarnations that the names mean now.
 *
 * @param records those that take effect together with the command
 */
export function completeCommand(
  proposal: Proposal,
  records: readonly RecordWriter[],
  { machine, clock, time }: CommandSources,
): Command {
  if (proposal.type === 'removeTimers') {
    const origins = records.map(({ origin = NO_ORIGIN }) => origin);
    return { ...time.state(), ...proposal, origins };
  }
  // The encoder ignores the timestamp of a command that has no such field.
  const command = { timestamp: clock.now(), ...proposal };
  if (command.type === 'putTopic') return { ...command, topic: normalized(command.topic) };
  if (command.type === 'putSubscriptionGroup') return { ...command, group: normalized(command.group) };
  if (command.type === 'commitOffsets')
    return { ...command, commits: command.commits.map((commit) => identified(commit, machine)) };
  return command;
}

function normalized<Config extends { readonly attributes: Attributes }>(config: Config): Config {
  return { ...config, attributes: normalizeAttributes(config.attributes) };
}

/** Binds an offset to the topic and the group against which it was judged. */
function identified(commit: OffsetCommit, { topics, groups }: BrokerMachine): OffsetCommit {
  const topicIncarnation = topics.incarnationOf(commit.topic);
  const groupIncarnation = groups.incarnationOf(commit.group);
  return {
    ...commit,
    ...(topicIncarnation === undefined ? {} : { topicIncarnation }),
    ...(groupIncarnation === undefined ? {} : { groupIncarnation }),
  };
}
