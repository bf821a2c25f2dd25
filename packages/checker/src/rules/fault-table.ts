import type { RunConditions } from './conditions.ts';

/** What a kind of fault may do to a correct cluster. */
export interface FaultRule {
  readonly meaning: string;
  /** Whether each group must keep acknowledging sends during the fault. */
  readonly progress: boolean;
  /** Whether a node may end its own process. */
  readonly nodesMayExit: boolean;
  /** Whether it can affect the master, in which case groups with a fixed master make no progress. */
  readonly master: boolean;
}

interface Options {
  readonly progress?: boolean;
  readonly nodesMayExit?: boolean;
  readonly master?: boolean;
}

function fault(
  meaning: string,
  { progress = true, nodesMayExit = false, master = false }: Options = {},
): FaultRule {
  return { meaning, progress, nodesMayExit, master };
}

/** All kinds of faults; published in docs/internals/checker.md. */
export const FAULT_TABLE: ReadonlyMap<string, FaultRule> = new Map([
  ['kill-master', fault('SIGKILL of the master', { master: true })],
  ['kill-follower', fault('SIGKILL of a follower or slave')],
  ['kill-majority', fault('SIGKILL of a majority', { progress: false })],
  ['kill-all', fault('SIGKILL of all replicas', { progress: false })],
  [
    'kill-lone-master',
    fault('the master is cut off briefly, then all replicas are killed', { progress: false }),
  ],
  [
    'kill-voters',
    fault('the master is killed, then those that elected another one, which is cut off', {
      progress: false,
      master: true,
    }),
  ],
  ['pause-master', fault('SIGSTOP of the master', { master: true })],
  ['sleep-master', fault('the same, for more than two minutes', { master: true })],
  ['pause-follower', fault('SIGSTOP of a follower or slave')],
  ['pause-gateway', fault('SIGSTOP of the gateway', { progress: false })],
  ['isolate-master', fault('the master is cut off from the other replicas', { master: true })],
  ['partition-halves', fault('two parts of the cluster cannot reach each other', { master: true })],
  ['partition-one-way', fault('data pass in one direction only', { master: true })],
  ['partition-bridge', fault('two parts are connected through one node only', { master: true })],
  [
    'partition-ring',
    fault(
      'each node reaches a different majority; with fewer than five nodes no majority is left, and sends may stop',
      { master: true },
    ),
  ],
  ['partition-flapping', fault('a partition that comes and goes', { master: true })],
  ['network-delay', fault('data arrive late', { master: true })],
  ['network-loss', fault('packets are lost at random', { master: true })],
  ['network-throttle', fault('little bandwidth', { master: true })],
  ['half-open-connections', fault('connections stay open, but nothing arrives', { master: true })],
  ['forgotten-connections', fault('open connections carry nothing ever again, while new ones work')],
  ['new-address', fault('a node is killed, and returns with another IP address', { master: true })],
  ['clock-jump', fault('the clock of one node is set')],
  ['slow-sync', fault('fsync of one node takes long', { master: true })],
  ['hung-disk', fault('no fsync of the master returns until another one serves', { master: true })],
  ['failed-sync', fault('fsync of one node fails', { nodesMayExit: true, master: true })],
  ['disk-full', fault('a disk is full, and then has space again', { nodesMayExit: true, master: true })],
  [
    'file-damage',
    fault('a file of a minority is truncated or corrupted', { nodesMayExit: true, master: true }),
  ],
  ['power-loss', fault('all nodes lose what they have not synced', { progress: false, nodesMayExit: true })],
  ['rolling-restart', fault('one node after the other is restarted', { master: true })],
  ['rolling-upgrade', fault('the same, from an earlier build to this one', { master: true })],
  ['leadership-transfer', fault('another replica becomes master on request', { master: true })],
  ['member-replace', fault('a replica is replaced by an empty one', { master: true })],
  ['namesrv-kill', fault('SIGKILL of a name server')],
  ['namesrv-cut', fault('a name server is cut off')],
  ['client-cut', fault('clients are cut off', { progress: false })],
  ['block-clients', fault('the event loop of the clients is blocked', { progress: false })],
]);

/** Whether groups must make progress during a fault. An unknown kind counts as harmless. */
export function requiresProgress(kind: string, { roles }: Pick<RunConditions, 'roles'>): boolean {
  const rule = FAULT_TABLE.get(kind);
  return rule === undefined || (rule.progress && !(roles === 'classic' && rule.master));
}
