import { ledgermq, type BrokerState, type ReplicaState } from '@ledgermq/client/internal';
import { countOf, durationText, listed } from '@ledgermq/platform';
import { type Finding } from './finding.ts';

/** The `problem` of a replica whose node is opening it. */
export const STARTING = 'starting';
/** The `problem` of a replica whose node runs, but has a reason not to serve it. The reason is its `work`. */
export const NOT_READY = 'not ready';
/** The `problem` of a replica that runs according to its admin port, but whose client port cannot be reached. */
export const PORT_CLOSED = 'port closed';
/** Within this time after it was opened, a replica connects to the others and registers. */
export const SETTLING_MS = 5_000;
export const LOOK_AGAIN = 'a member has just started; look again in a few seconds';

/** Whether a broker serves its clients now, and with how many copies. Needs only its state, so `ledgermq status` shows this too. */
export function checkAvailability(state: BrokerState): Finding[] {
  const hungMajority = checkHungMajority(state);
  return [
    ...(hungMajority.length > 0 ? hungMajority : checkMaster(state)),
    ...checkGateway(state),
    ...state.replicas.flatMap((replica) => checkReplica(state, replica)),
    ...checkSilentAddresses(state),
    ...checkRefusedSends(state),
  ];
}

/** A group with a fixed master has no elections, so voters and terms say nothing about it. */
export function hasFixedMaster({ mode }: Pick<BrokerState, 'mode'>): boolean {
  return mode?.startsWith('classic') === true;
}

/** While this holds, a missing link or registration is no sign of a wrong setting. */
export function isSettling({ replicas }: BrokerState): boolean {
  return replicas.some(({ uptimeMs }) => (uptimeMs ?? Infinity) < SETTLING_MS);
}

/** Members with hung disks answer heartbeats, so such a group may still have a master. */
function checkHungMajority({ brokerName, voters, replicas }: BrokerState): Finding[] {
  const running = replicas.filter(
    ({ nodeId, role, isHeard }) => voters.includes(nodeId) && (role !== null || isHeard === true),
  );
  const hung = running.filter(({ copyFault }) => copyFault === 'disk-hung').map(({ nodeId }) => nodeId);
  const writing = running.length - hung.length;
  if (voters.length === 1 || hung.length === 0 || writing > voters.length / 2) return [];
  return [
    {
      severity: 'critical',
      check: 'master',
      subject: brokerName,
      cause: `only ${writing} of ${voters.length} voters can store entries, which is no majority: the disk hangs on ${listed(hung)}`,
      remedy:
        'repair the disks and start the nodes that are down; only if they are lost for good, kill them and continue with the survivors',
      command: ledgermq('recover', brokerName, '--dry-run'),
    },
  ];
}

function checkMaster(state: BrokerState): Finding[] {
  const { brokerName, master, voters, replicas, silentAddresses } = state;
  if (master !== null) return [];
  const about = { severity: 'critical', check: 'master', subject: brokerName, command: null } as const;
  if (replicas.length === 0) {
    const cause =
      silentAddresses.length > 0
        ? `none of its addresses responds (${listed(silentAddresses)})`
        : 'it belongs to the cluster, but no replica is registered or responds';
    return [
      {
        ...about,
        cause,
        remedy:
          'start its nodes and its gateway, or open the firewall to their client ports; if a node runs but hangs, check its disk',
      },
    ];
  }
  const starting = replicas.filter((one) => one.problem === STARTING && voters.includes(one.nodeId));
  if (starting.length > 0) {
    const cause = `it has no master during the start of ${listed(starting.map(({ nodeId }) => nodeId))}`;
    return [{ ...about, cause, remedy: 'wait, and start the other members that are down' }];
  }
  if (hasFixedMaster(state)) {
    const [best] = replicas
      .filter(({ role }) => role === 'slave')
      .sort((a, b) => (b.lastTerm ?? 0) - (a.lastTerm ?? 0) || (b.lastIndex ?? 0) - (a.lastIndex ?? 0));
    const cause = 'its fixed master is away';
    if (best === undefined)
      return [{ ...about, cause, remedy: 'start it; no slave is available to replace it' }];
    const remedy = 'start it, or replace it by the slave with the longest log';
    return [{ ...about, cause, remedy, command: ledgermq('promote', brokerName, best.nodeId) }];
  }
  const down = voters.filter((id) => replicas.some(({ nodeId, role }) => nodeId === id && role === null));
  const running = voters.length - down.length;
  if (running <= voters.length / 2) {
    const cause = `it has no master: ${running} of ${countOf(voters.length, 'voter')} respond, which is no majority`;
    const remedy = `start ${listed(down)}; only if they are lost for good, continue with the survivors`;
    return [{ ...about, cause, remedy, command: ledgermq('recover', brokerName, '--dry-run') }];
  }
  const cause = `it has no master, although ${running} of ${countOf(voters.length, 'voter')} respond`;
  const remedy =
    down.length > 0
      ? `start ${listed(down)}: a new group, and one whose members have lost data, needs all of them`
      : 'an election takes a few seconds; if it lasts, resolve the other findings and see the logs';
  return [{ ...about, cause, remedy }];
}

function checkGateway({ brokerName, gateway }: BrokerState): Finding[] {
  if (gateway === null || gateway.problem === null) return [];
  return [
    {
      severity: 'critical',
      check: 'gateway',
      subject: brokerName,
      cause: `its gateway ${gateway.address}, where clients look for the master, does not serve it (${gateway.problem})`,
      remedy:
        'start the gateway, or move that address to a machine that runs one; if it runs, open the firewall from it to the client port of the master',
      command: null,
    },
  ];
}

function checkReplica(state: BrokerState, replica: ReplicaState): Finding[] {
  const { brokerName, master } = state;
  const { nodeId, role, registered } = replica;
  if (role === null) return [silence(state, replica)];
  if (role === 'none') {
    const cause = `${nodeId} runs a replica, but is no member`;
    const remedy = 'stop the node if it was removed; otherwise add it';
    const command = ledgermq('members', brokerName, '--add', nodeId);
    return [{ severity: 'warning', check: 'membership', subject: brokerName, cause, remedy, command }];
  }
  const findings = [
    ...checkDisk(state, replica),
    ...checkSyncs(state, replica),
    ...checkLinks(state, replica),
  ];
  if (!registered) {
    findings.push({
      severity: nodeId === master ? 'critical' : 'warning',
      check: 'registration',
      subject: brokerName,
      cause: `${nodeId} runs, but the name server does not lead clients to it`,
      remedy:
        'compare its namesrvAddr and cluster secret with those of the name server; its log says what fails',
      command: null,
    });
  }
  if (
    master !== null &&
    !replica.isCopy &&
    replica.copyFault !== 'disk-full' &&
    replica.copyFault !== 'disk-hung'
  )
    findings.push(missingCopy(brokerName, replica));
  return findings.map((one) =>
    isSettling(state) && ['peer-link', 'registration'].includes(one.check)
      ? { ...one, remedy: LOOK_AGAIN }
      : one,
  );
}

/** Whether members have a connection to this node, which a process that has ended would have closed. */
export function isConnected({ replicas }: BrokerState, nodeId: string): boolean {
  return replicas.some(
    ({ role, disconnectedFrom }) => role !== 'none' && disconnectedFrom?.includes(nodeId) === false,
  );
}

function silence(state: BrokerState, { nodeId, address, problem, work, isHeard }: ReplicaState): Finding {
  const isMaster = nodeId === state.master;
  const about = { severity: 'warning', check: 'replica', subject: state.brokerName } as const;
  if (problem === STARTING) {
    const remedy = 'wait, and stop no other member meanwhile; its log shows how far it is';
    return { ...about, cause: `${nodeId} is starting`, remedy, command: null };
  }
  if (problem === NOT_READY)
    return {
      ...about,
      severity: isMaster && isHeard === false ? 'critical' : 'warning',
      cause: `${nodeId} runs, but is not ready: ${work}`,
      remedy: 'see its log',
      command: null,
    };
  const severity = isMaster ? 'critical' : 'warning';
  const isSilent = problem === 'no response';
  // The followers of a silent master were asked again afterwards, so it has not just stopped.
  if (problem === PORT_CLOSED || (isSilent && isMaster && isHeard === true)) {
    const port = address === null ? 'its client port' : `its client port ${address}`;
    const open = 'open that port in the firewall for clients, gateways and the other nodes';
    return {
      ...about,
      severity,
      cause: `${nodeId} runs${isMaster ? ' as master' : ''}, but ${port} cannot be reached from here`,
      remedy: isMaster
        ? `${open}, or stop ${nodeId}${hasFixedMaster(state) ? ' and promote a slave' : ''}; while the members hear it, nothing replaces it`
        : open,
      command: null,
    };
  }
  if (isSilent && isHeard === false && isConnected(state, nodeId))
    return {
      ...about,
      severity,
      cause: `${nodeId} does not respond to clients or members, although its connections are open: it is frozen or cut off`,
      remedy: `check the disk and the network of ${nodeId}; if its process hangs, resume or restart it`,
      command: null,
    };
  const detail = isSilent ? '' : ` (${problem ?? ''})`;
  if (isConnected(state, nodeId)) {
    const remedy = `if the process of ${nodeId} hangs, resume or restart it; otherwise open the network to that address, or see its log`;
    return {
      ...about,
      cause: `${nodeId} does not respond at ${address ?? 'its client port'}${detail}, although other members are connected to its node`,
      remedy,
      command: null,
    };
  }
  // Without an address it is the same for all brokers of the node, and is shown once.
  const cause = `${nodeId} does not respond${detail}`;
  const remedy = 'start it, or check its disk and network if it runs; if it is lost for good, replace it';
  return { ...about, cause, remedy, command: ledgermq('nodes', 'replace', nodeId, 'NEW') };
}

function checkDisk({ brokerName, master }: BrokerState, { nodeId, diskState }: ReplicaState): Finding[] {
  if (diskState !== 'full' && diskState !== 'low') return [];
  const isMaster = nodeId === master;
  const ofSlave =
    diskState === 'full' ? 'it stores nothing and is no copy' : 'it would refuse sends as master';
  return [
    {
      severity: isMaster ? 'critical' : 'warning',
      check: 'disk',
      subject: brokerName,
      cause: `the disk of ${nodeId} is ${diskState === 'full' ? 'full' : 'nearly full'}, so ${isMaster ? 'sends are refused' : ofSlave}`,
      remedy: 'enlarge the disk, delete other files on it, or lower fileReservedTime',
      command: null,
    },
  ];
}

function checkSyncs(
  { brokerName, master }: BrokerState,
  { nodeId, copyFault, slowSyncMs }: ReplicaState,
): Finding[] {
  const about = { check: 'disk', subject: brokerName, command: null } as const;
  if (copyFault === 'disk-hung') {
    const isMaster = nodeId === master;
    const cause = `the disk of ${nodeId} hangs, so ${isMaster ? 'the master stores nothing' : 'it stores nothing and is no copy'}`;
    const remedy =
      'repair the disk, or end the node with SIGKILL and replace it; it goes on by itself when the disk does';
    return [{ ...about, severity: isMaster ? 'critical' : 'warning', cause, remedy }];
  }
  if (slowSyncMs === 0) return [];
  const cause = `the disk of ${nodeId} is slow: a sync takes ${(slowSyncMs / 1_000).toFixed(1)} s`;
  return [{ ...about, severity: 'warning', cause, remedy: 'move other load off the disk, or replace it' }];
}

/** Members that are down are reported as such. */
function checkLinks(
  { brokerName, replicas }: BrokerState,
  { nodeId, disconnectedFrom }: ReplicaState,
): Finding[] {
  const running = replicas.filter((other) => other.role !== null && disconnectedFrom?.includes(other.nodeId));
  if (running.length === 0) return [];
  return [
    {
      severity: 'warning',
      check: 'peer-link',
      subject: brokerName,
      cause: `${nodeId} has no connection to the peer port of ${listed(running.map((other) => other.nodeId))}`,
      remedy:
        'check the firewall, peerAddress and peerListen; after "handshake with a peer failed" in its log, the cluster secret, peerTls and brokerClusterName',
      command: null,
    },
  ];
}

function missingCopy(brokerName: string, { nodeId, copyFault, stalledMs, lag, work }: ReplicaState): Finding {
  let reason = 'it does not follow the master';
  if (copyFault === 'recovering') reason = 'it is new, or recovers lost data';
  else if (copyFault === 'snapshot') reason = 'it is receiving or loading a snapshot';
  else if (copyFault === 'stalled')
    reason = `it is behind, and has made no progress for ${durationText(stalledMs)}`;
  else if (copyFault === 'behind') reason = `it lacks ${lag ?? 0} entries`;
  return {
    severity: 'warning',
    check: 'copies',
    subject: brokerName,
    cause: `${nodeId} is no copy: ${reason}${work === '' ? '' : ` (${work})`}`,
    remedy: `stop no other member until it has caught up; if it does not, check the log, the disk and the network of ${nodeId}`,
    command: null,
  };
}

function checkSilentAddresses({ brokerName, replicas, silentAddresses }: BrokerState): Finding[] {
  if (replicas.length === 0 || silentAddresses.length === 0) return [];
  return [
    {
      severity: 'warning',
      check: 'replica',
      subject: brokerName,
      cause: `clients are given ${listed(silentAddresses)}, where nothing responds`,
      remedy: 'start the node, or correct its brokerIP1 or advertised addresses',
      command: null,
    },
  ];
}

function checkRefusedSends({ brokerName, enoughInSync, transactionsFull }: BrokerState): Finding[] {
  const about = { severity: 'critical', subject: brokerName } as const;
  const findings: Finding[] = [];
  if (!enoughInSync) {
    const cause = 'sends are refused: fewer replicas are in sync than minInSyncReplicas';
    findings.push({
      ...about,
      check: 'copies',
      cause,
      remedy: 'start its slaves, or resolve the findings about them',
      command: null,
    });
  }
  if (transactionsFull) {
    const cause = 'transactional sends are refused: the limit of open transactions is reached';
    const remedy = 'start the producers that have to decide them';
    findings.push({
      ...about,
      check: 'transactions',
      cause,
      remedy,
      command: ledgermq('transactions', 'list'),
    });
  }
  return findings;
}
