import { countOf } from '@ledgermq/platform';
import { changeFault } from '../config/runtime-config.ts';
import type { GroupPort } from '../replica/group-port.ts';
import type { CommandOutcome } from '../replica/outcome.ts';
import { refused, type Done, type NotDone } from './common/refusal.ts';
import type { TopicAnnouncer } from './topics/topic-auto-creation.ts';
import { type Operation, waitFor } from './common/operation.ts';
import { reservedTimeFault } from './topics/retention-limits.ts';
import { announcedChange } from './topics/announced-change.ts';

/**
 * Changes are replicated: they apply to all replicas and survive restarts. All are made, or none. The name servers are informed
 * because the permission of the broker is part of all routes.
 */
export function* changeSettings(
  group: Pick<GroupPort, 'settings' | 'status' | 'topics'>,
  announcer: TopicAnnouncer,
  changes: ReadonlyMap<string, string>,
): Operation<Done | NotDone> {
  const { voters, learners } = group.status().configuration;
  for (const [name, value] of changes) {
    const fault =
      changeFault(name, value) ??
      countFault(name, value, voters.length + learners.length) ??
      (name === 'fileReservedTime' ? reservedTimeFault(group.topics.all(), Number(value)) : null);
    if (fault !== null) return refused('parameter-illegal', fault);
  }
  const outcome = yield* waitFor<CommandOutcome>((done) =>
    group.settings.change(Object.fromEntries(changes), done),
  );
  return yield* announcedChange(announcer, outcome);
}

/** A master that requires more replicas than its group has would reject every message. */
function countFault(name: string, value: string, members: number): string | null {
  if (name !== 'minInSyncReplicas' || Number(value) <= members) return null;
  return `${name} is ${value}, but the broker group has only ${countOf(members, 'member')}`;
}
