import { ledgermq, type BrokerState, type ReplicaState } from '@ledgermq/client/internal';
import { countOf, listed } from '@ledgermq/platform';
import { isLoopback, splitHostPort } from '@ledgermq/protocol';
import { hasFixedMaster } from './availability.ts';
import { type Finding } from './finding.ts';

/** Whether all replicas listen on loopback, as in a cluster for development. */
export function isLocal({ replicas }: BrokerState): boolean {
  return replicas.map(hostOf).every((host) => host === null || isLoopback(host));
}

/** Whether the members of a broker, while all of them run, survive the loss of a machine. */
export function checkRedundancy(state: BrokerState): Finding[] {
  return state.voters.length === 0
    ? []
    : [...checkVoters(state), ...checkLearners(state), ...checkHosts(state)];
}

function checkVoters(state: BrokerState): Finding[] {
  const { brokerName, voters, learners } = state;
  const about = { check: 'membership', subject: brokerName } as const;
  const severity = isLocal(state) ? 'info' : 'warning';
  const command = ledgermq('nodes', 'add', 'NODE');
  if (voters.length + learners.length === 1) {
    const cause = `${voters.join()} has the only copy of its messages`;
    return [{ ...about, severity, cause, remedy: 'add two nodes', command }];
  }
  if (hasFixedMaster(state)) {
    const cause = 'its master is fixed, so sends fail while that node is down';
    const remedy = 'with three members it can elect its master';
    return [{ ...about, severity: 'info', cause, remedy, command: ledgermq('mode', brokerName, 'raft') }];
  }
  if (voters.length % 2 === 1) return [];
  const cause = `${countOf(voters.length, 'voter')} survive no more failures than ${voters.length - 1}`;
  return [{ ...about, severity: 'warning', cause, remedy: 'use an odd number of voters', command }];
}

/** An interrupted change of members leaves a learner that has caught up. */
function checkLearners(state: BrokerState): Finding[] {
  if (hasFixedMaster(state)) return [];
  return state.replicas
    .filter(({ nodeId, isCopy }) => isCopy && state.learners.includes(nodeId))
    .map(({ nodeId }) => ({
      severity: 'info',
      check: 'membership',
      subject: state.brokerName,
      cause: `${nodeId} has all messages, but is a learner and does not vote`,
      remedy: 'unless that is intended, finish the change of members',
      command: ledgermq('members', state.brokerName, '--add', nodeId),
    }));
}

function checkHosts(state: BrokerState): Finding[] {
  const { brokerName, voters, replicas } = state;
  const isFixed = hasFixedMaster(state);
  const members = replicas.filter(({ nodeId, role }) =>
    isFixed ? role !== 'none' : voters.includes(nodeId),
  );
  // A fixed master needs one copy elsewhere, an elected one a majority.
  const spare = isFixed ? members.length - 1 : Math.floor((members.length - 1) / 2);
  return [...Map.groupBy(members, (replica) => hostOf(replica) ?? '')]
    .filter(([host, there]) => host !== '' && there.length > Math.max(1, spare))
    .map(([host, there]) => ({
      severity: isLoopback(host) ? 'info' : 'warning',
      check: 'placement',
      subject: brokerName,
      cause: `${listed(there.map(({ nodeId }) => nodeId))} are on one host, ${host}, whose loss it does not survive`,
      remedy: 'in production, give each member a machine of its own',
      command: null,
    }));
}

function hostOf({ listenAddress }: ReplicaState): string | null {
  return listenAddress === null ? null : splitHostPort(listenAddress).host;
}
