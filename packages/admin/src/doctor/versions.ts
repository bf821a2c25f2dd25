import { ledgermq, releaseGap, type BrokerState, type ReplicaState } from '@ledgermq/client/internal';
import { listed } from '@ledgermq/platform';
import { type Finding } from './finding.ts';

export function checkVersions({ brokerName, clusterVersion, replicas }: BrokerState): Finding[] {
  const members = replicas.filter(({ role }) => role !== 'none');
  const gap = releaseGap(members);
  if (gap !== null)
    return [{ severity: 'critical', check: 'release', subject: brokerName, ...gap, command: null }];
  if (clusterVersion === null) return [];
  const outdated = members.filter((one) => (one.supportedClusterVersion ?? clusterVersion) < clusterVersion);
  if (outdated.length > 0) {
    const cause = `the release of ${idsOf(outdated)} is too old for cluster version ${clusterVersion}`;
    const remedy = 'upgrade these nodes; until then they store nothing';
    return [
      { severity: 'warning', check: 'cluster-version', subject: brokerName, cause, remedy, command: null },
    ];
  }
  const running = members.filter(({ role }) => role !== null);
  const releases = Map.groupBy(running, ({ release, supportedClusterVersion }) => {
    return `${release ?? 'an unknown release'} (v${supportedClusterVersion ?? 0})`;
  });
  if (releases.size > 1) {
    const cause = `the nodes differ: ${Array.from(releases, ([name, nodes]) => `${name} on ${idsOf(nodes)}`).join('; ')}`;
    const remedy = 'finish the upgrade, one node at a time';
    return [{ severity: 'warning', check: 'release', subject: brokerName, cause, remedy, command: null }];
  }
  const supported = Math.min(...members.map(({ supportedClusterVersion }) => supportedClusterVersion ?? 0));
  if (supported <= clusterVersion) return [];
  return [
    {
      severity: 'warning',
      check: 'cluster-version',
      subject: brokerName,
      cause: `all members support cluster version ${supported}, but ${clusterVersion} is in force, so newer features are refused`,
      remedy: 'raise it when you no longer need the way back to the previous release',
      command: ledgermq('upgrade', 'finalize'),
    },
  ];
}

function idsOf(replicas: readonly ReplicaState[]): string {
  return listed(replicas.map(({ nodeId }) => nodeId));
}
