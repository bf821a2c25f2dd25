import { isStalled } from '@ledgermq/protocol';
import type { RaftStatus } from '@ledgermq/raft';
import type { DiskFigures, FollowerFigures, MeasuredGroup } from '../metrics/measured-group.ts';
import type { GroupSources } from '../metrics/metrics-page.ts';
import type { HostedReplica } from '../replica/hosted-replica.ts';
import type { RunningGroup } from './running-group.ts';

/** The current state of replicas, for the metrics of their node. */
export function groupSources(running: () => readonly RunningGroup[]): GroupSources {
  return {
    replicas: () =>
      running().map(({ replica: { brokerName, storeCounters, monitor } }) => {
        return { brokerName, storeCounters, storeFigures: () => monitor.storeFigures() };
      }),
    groups: () => running().map(measureGroup),
    clusterVersions: () => running().map(({ replica }) => replica),
    sendDeduplication: () =>
      running().flatMap(({ server, replica: { brokerName } }) =>
        Array.from(server.sendDeduplication, ([topic, count]) => ({ brokerName, topic, count })),
      ),
    subscriptionConflicts: () =>
      running().flatMap(({ server, replica: { brokerName } }) =>
        server.subscriptionConflicts().map((conflict) => ({ brokerName, ...conflict })),
      ),
    failures: () =>
      running().map(({ server, replica: { brokerName, faults } }) => {
        return { brokerName, errors: faults.counts(), setAsideCount: server.setAside().setAsideCount };
      }),
  };
}

/** Null before it has been measured. */
export function diskOf({ monitor }: HostedReplica, cleanBelowBytes: number): DiskFigures | null {
  const { diskFreeBytes: freeBytes, diskTotalBytes: totalBytes } = monitor.disk();
  return totalBytes === 0 ? null : { freeBytes, totalBytes, cleanBelowBytes };
}

function measureGroup({ replica, server, connections }: RunningGroup): MeasuredGroup {
  const status = replica.status();
  const { leading } = replica.leadership.current();
  return {
    brokerName: replica.brokerName,
    role: roleOf(status),
    term: status.term,
    isMaster: leading,
    voters: status.configuration.voters.length,
    followers: leading ? followersOf(replica, status) : [],
    isStalled: isStalled(replica.monitor.ownProgress?.().stalledMs),
    connections,
    keysForgottenEarly: replica.tables.deduplicationKeys.forgottenEarly,
    counters: server.counters,
    survey: () => server.survey(),
  };
}

function roleOf({ id, role, configuration }: RaftStatus): MeasuredGroup['role'] {
  if (role === 'pre-candidate') return 'candidate';
  return role === 'follower' && configuration.learners.includes(id) ? 'learner' : role;
}

function followersOf(replica: HostedReplica, { lastIndex, progress }: RaftStatus): FollowerFigures[] {
  const { end } = replica.logRange();
  return replica.monitor.followers().map(({ id, acknowledgedEnd, inSync }) => ({
    id,
    lagEntries: lastIndex - (progress[id]?.match ?? 0),
    lagBytes: end - acknowledgedEnd,
    inSync,
  }));
}
