import { ledgermq } from '@ledgermq/client/internal';
import { listed } from '@ledgermq/platform';
import type { KnownCluster } from '../survey/cluster-survey.ts';
import type { AdminPortFacts, ClusterFacts } from './facts.ts';
import { type Finding } from './finding.ts';

/** A node that has no replicas and does not respond is gone, as after `ledgermq recover`: nothing is wrong with its admin port. */
export function checkNodes({ known, adminPorts }: Pick<ClusterFacts, 'known' | 'adminPorts'>): Finding[] {
  const members = membersIn(known);
  const isSpare = (id: string): boolean => !members.has(id) && known.nodes.some((node) => node.id === id);
  const gone = adminPorts.filter(({ nodeId, problem }) => problem !== null && isSpare(nodeId));
  const nodes = known.nodes.filter(({ id }) => !gone.some(({ nodeId }) => nodeId === id));
  return [
    ...adminPorts.flatMap((port) => (gone.includes(port) ? goneNode(port) : checkAdminPort(port))),
    ...adminPorts.flatMap(checkHistory),
    ...checkKnownCluster({ ...known, nodes }),
  ];
}

function membersIn({ groups }: KnownCluster): Set<string> {
  return new Set(groups.flatMap((group) => group.members.map(({ id }) => id)));
}

function goneNode({ nodeId, address }: AdminPortFacts): Finding {
  return {
    severity: 'warning',
    check: 'membership',
    subject: nodeId,
    cause: `the node is a member of no broker group, and does not respond at ${address}`,
    remedy: 'start it; if it is lost for good, remove it',
    command: ledgermq('nodes', 'remove', nodeId),
  };
}

/** What tasks of an operator have left unfinished. */
export function checkKnownCluster(known: KnownCluster): Finding[] {
  const { nodes, groups } = known;
  const members = membersIn(known);
  const ofNodes = nodes.flatMap(({ id, drained }): Finding[] => {
    const about = { check: 'membership', subject: id } as const;
    if (!members.has(id)) {
      const cause = 'the node is known to the cluster, but is a member of no broker group';
      const remedy = 'give it replicas with `ledgermq nodes add`, or remove it';
      return [{ ...about, severity: 'info', cause, remedy, command: ledgermq('nodes', 'remove', id) }];
    }
    if (!drained) return [];
    const cause = 'the node is drained, so it hands over every broker group of which it becomes master';
    const remedy = 'resume it when its maintenance is over';
    return [{ ...about, severity: 'warning', cause, remedy, command: ledgermq('nodes', 'resume', id) }];
  });
  const retiring = groups
    .filter(({ state }) => state === 'retiring')
    .map(({ brokerName }): Finding => ({
      severity: 'info',
      check: 'membership',
      subject: brokerName,
      cause: 'the broker group is being retired',
      remedy: 'if that was interrupted, continue it',
      command: ledgermq('brokers', 'retire', brokerName),
    }));
  return [...ofNodes, ...retiring];
}

function checkAdminPort({ nodeId, address, problem, notReady, strayGroups }: AdminPortFacts): Finding[] {
  const about = { severity: 'warning', subject: nodeId, command: null } as const;
  if (problem !== null) {
    const cause = `its admin port ${address} does not respond (${problem})`;
    const remedy = 'probes, metrics and changes of members need it: check adminListen, the firewall and TLS';
    return [{ ...about, check: 'admin-port', cause, remedy }];
  }
  const findings = notReady.map((reason): Finding => {
    return { ...about, check: 'replica', cause: `the node is not ready: ${reason}`, remedy: 'see its log' };
  });
  if (strayGroups.length === 0) return findings;
  const cause = `its data directory has messages of ${listed(strayGroups)}, which it does not serve`;
  const remedy = 'make the node a member again, or delete these directories if it was removed on purpose';
  return [...findings, { ...about, check: 'membership', cause, remedy }];
}

function checkHistory({ nodeId, missingMark, rivals = [] }: AdminPortFacts): Finding[] {
  const about = { severity: 'warning', check: 'membership', subject: nodeId, command: null } as const;
  const findings: Finding[] = [];
  if (missingMark !== undefined) {
    const cause = 'with an empty disk, the node would found its groups again';
    findings.push({ ...about, cause, remedy: `create the file ${missingMark}, or set existingCluster` });
  }
  if (rivals.length > 0) {
    const cause = `the node ignores ${listed(rivals)}, where a group has another history`;
    findings.push({ ...about, cause, remedy: 'one side has founded the group again; see the logs of both' });
  }
  return findings;
}
