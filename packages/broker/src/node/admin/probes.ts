import { copyFaultOf, type CopyFault } from '@ledgermq/protocol';
import type { BrokerStatus, GroupStatus } from './broker-status.ts';

const FAULT_TEXTS: Readonly<Record<CopyFault, (group: GroupStatus) => string>> = {
  'disk-full': () => 'the disk is full, so this replica stores nothing',
  'disk-hung': () => 'the disk hangs, so this replica stores nothing',
  recovering: () => 'this replica is recovering lost data',
  snapshot: () => 'this replica is receiving or loading a snapshot',
  stalled: () => 'this replica is behind and makes no progress',
  behind: ({ entriesBehind }) => `${entriesBehind ?? 0} entries behind`,
};

export interface Readiness {
  readonly ready: boolean;
  /** One line for each missing condition. */
  readonly waitingFor: readonly string[];
}

/**
 * Whether this node is ready, so that another node may be stopped: all its replicas are open, and each member of its group knows
 * the master and is a copy. While a fixed master is down, its slaves are ready to serve reads. A replica that has not
 * been added to an elected group yet counts as ready, because the group does not depend on it. A slave that has not been added
 * does not: its master may need it to acknowledge sends.
 */
export function readinessOf({
  started,
  groups,
  notReady = [],
}: Pick<BrokerStatus, 'started' | 'groups' | 'notReady'>): Readiness {
  if (notReady.length > 0) return { ready: false, waitingFor: notReady };
  const waitingFor = started ? groups.flatMap(missingIn) : ['replicas are still being opened'];
  return { ready: waitingFor.length === 0, waitingFor };
}

function missingIn(group: GroupStatus): string[] {
  const { brokerName, memberId, voters, learners, leader, entriesBehind, masterAway } = group;
  // It needs the nodes that a rolling update restarts later.
  if (group.founding === true) return [];
  if (!voters.includes(memberId) && !learners.includes(memberId))
    return group.mode === 'raft' ? [] : [`${brokerName}: this slave has not joined its master yet`];
  const fault = copyFaultOf({ ...group, lag: entriesBehind });
  const noCopy = fault === null ? null : [`${brokerName}: ${FAULT_TEXTS[fault](group)}`];
  // A fault of the disk may be why no master is known.
  if (noCopy !== null && (fault === 'disk-full' || fault === 'disk-hung')) return noCopy;
  if (leader === null && !masterAway) return [`${brokerName}: no known master`];
  if (entriesBehind === null && !masterAway)
    return [`${brokerName}: no commit index received from the master yet`];
  if (noCopy !== null) return noCopy;
  const catchingUp = group.longWork.find(({ work }) => work === 'replay' || work === 'snapshot-in');
  return catchingUp === undefined ? [] : [`${brokerName}: ${catchingUp.work} ${catchingUp.percent}%`];
}
