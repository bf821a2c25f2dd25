import type { FinalLog } from '@ledgermq/checker';
import { reportAnomalies, type Reporter } from '../record/reporter.ts';
import { probeTopicOf } from '../workload/probe-client.ts';
import { currentMembers } from '../world/current-members.ts';
import type { Member } from '../world/member.ts';
import type { SimWorld } from '../world/sim-world.ts';
import { checkEqualLogs } from './equal-logs.ts';
import { checkEqualStates } from './equal-states.ts';
import { queueContents } from './final-logs.ts';
import type { GroupLedger } from './group-ledger.ts';
import { checkHistoryOf } from './history-check.ts';
import { PlatterLog } from './platter-log.ts';
import type { Relaxations } from './relaxations.ts';

/** Final checks, after the cluster has converged and every log was scrubbed. `ledgers` by group. */
export async function runEndChecks(
  world: SimWorld,
  ledgers: ReadonlyMap<string, GroupLedger>,
  { acknowledgements, historyOfTopics = [] }: Relaxations,
): Promise<void> {
  const unrecorded = [...historyOfTopics, ...world.groups.map(probeTopicOf)];
  const contents = new Map(
    world.groups.map((group) => [
      group,
      running(world, group)
        .flatMap(queueContents)
        .filter(({ queue }) => !unrecorded.some((topic) => queue.startsWith(`${group}/${topic}/`))),
    ]),
  );
  const retention = world.members().some(({ replica }) => (replica?.inspect().log.firstIndex() ?? 1) > 1);
  if (retention) world.count('checks with a shortened log');
  const undone = new Set(
    world.history
      .filter((event) => event.type === 'ok' && acknowledgements?.(event) === true)
      .map(({ index }) => index),
  );
  checkHistoryOf(world.history, contents, retention, world, world.doubts, undone);
  checkTransactions(world, contents, retention);
  for (const [group, ledger] of ledgers) {
    const members = running(world, group);
    checkCommitted(members, ledger, group, world);
    checkEqualLogs(group, members, world);
    await checkEqualStates(group, members, world);
  }
}

/** The messages of all groups together, because a producer may send a message to another group after a failure. */
function checkTransactions(
  world: SimWorld,
  contents: ReadonlyMap<string, readonly FinalLog[]>,
  retention: boolean,
): void {
  for (const node of world.nodes) {
    const logs = [...contents.values()].flat().filter((log) => log.node === node.id);
    const ordinary = logs.filter(({ queue }) => queue.includes('/topic-'));
    const ids = ordinary.flatMap(({ entries }) => entries.map(([, id]) => id));
    const inAllGroups = [...contents.values()].every((group) => group.some((log) => log.node === node.id));
    reportAnomalies(world, world.transactions.anomalies(ids, !retention && inAllGroups, node.id));
  }
}

/** committed-durable: at the end every replica has all committed entries on disk. */
function checkCommitted(
  members: readonly Member[],
  ledger: GroupLedger,
  group: string,
  reporter: Reporter,
): void {
  for (const member of members) {
    const log = member.replica?.inspect().log;
    if (log === undefined) continue;
    const platter = new PlatterLog(() => member.disk, `${member.directory}/log`);
    for (let index = log.firstIndex(); index <= ledger.committedIndex; index += 1) {
      const entry = ledger.committed(index);
      if (entry === null || platter.holds(entry)) continue;
      reporter.report(
        'committed-durable',
        `${group}: at the end ${member.id} has not durably stored entry ${index} of term ${entry.term}`,
      );
      break;
    }
  }
}

function running(world: SimWorld, group: string): readonly Member[] {
  return currentMembers(world, group).filter(({ replica }) => replica !== null);
}
