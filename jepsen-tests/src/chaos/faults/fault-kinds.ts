import type { GroupMode } from '@ledgermq/cluster';
import type { NetworkKind } from '../network/network.ts';

/** How long a fault lasts, ms. */
export interface Span {
  readonly shortest: number;
  readonly longest: number;
  /** Time that processes usually need afterwards to start again; default 0. */
  readonly restart?: number;
  /** The fault can be injected only once per run. */
  readonly once?: boolean;
}

/** Several election timeouts, which are 1 to 2 seconds by default. */
const ELECTIONS: Span = { shortest: 4_000, longest: 6_000 };
const RESTART: Span = { shortest: 500, longest: 3_000, restart: 3_000 };
const MODERATE: Span = { shortest: 3_000, longest: 5_000 };
/** The fault ends by itself. */
const ONCE: Span = { shortest: 1_000, longest: 1_000 };
/** After this time the fault goes on until the cluster has recovered by itself. */
const UNTIL_RECOVERED: Span = { ...ONCE, restart: 4_000 };
const ONE_NODE: Span = { ...ONCE, restart: 5_000 };
const EACH_NODE: Span = { ...ONCE, restart: 12_000 };

export type FaultKind =
  | 'kill-master'
  | 'kill-follower'
  | 'kill-majority'
  | 'kill-all'
  | 'kill-lone-master'
  | 'kill-voters'
  | 'pause-master'
  | 'sleep-master'
  | 'pause-follower'
  | 'pause-gateway'
  | 'isolate-master'
  | 'partition-halves'
  | 'partition-one-way'
  | 'partition-bridge'
  | 'partition-ring'
  | 'partition-flapping'
  | 'network-delay'
  | 'network-loss'
  | 'network-throttle'
  | 'half-open-connections'
  | 'forgotten-connections'
  | 'new-address'
  | 'clock-jump'
  | 'slow-sync'
  | 'hung-disk'
  | 'failed-sync'
  | 'disk-full'
  | 'file-damage'
  | 'power-loss'
  | 'rolling-restart'
  | 'rolling-upgrade'
  | 'leadership-transfer'
  | 'member-replace'
  | 'namesrv-kill'
  | 'namesrv-cut'
  | 'client-cut'
  | 'block-clients';

/** All kinds of faults, and how long they last. */
export const FAULTS: Readonly<Record<FaultKind, Span>> = {
  'kill-master': RESTART,
  'kill-follower': RESTART,
  'kill-majority': RESTART,
  'kill-all': RESTART,
  'kill-lone-master': { shortest: 2_000, longest: 3_000, restart: 5_000 },
  'kill-voters': { shortest: 3_000, longest: 4_000, restart: 7_000 },
  'pause-master': ELECTIONS,
  'sleep-master': { shortest: 125_000, longest: 140_000, once: true },
  'pause-follower': ELECTIONS,
  'pause-gateway': MODERATE,
  'isolate-master': ELECTIONS,
  'partition-halves': ELECTIONS,
  'partition-one-way': ELECTIONS,
  'partition-bridge': ELECTIONS,
  'partition-ring': ELECTIONS,
  'partition-flapping': ELECTIONS,
  'network-delay': MODERATE,
  'network-loss': MODERATE,
  'network-throttle': MODERATE,
  'half-open-connections': MODERATE,
  'forgotten-connections': UNTIL_RECOVERED,
  'new-address': RESTART,
  'clock-jump': MODERATE,
  'slow-sync': MODERATE,
  'hung-disk': UNTIL_RECOVERED,
  'failed-sync': MODERATE,
  'disk-full': MODERATE,
  'file-damage': ONE_NODE,
  'power-loss': RESTART,
  'rolling-restart': EACH_NODE,
  'rolling-upgrade': { ...EACH_NODE, once: true },
  'leadership-transfer': ONCE,
  'member-replace': ONE_NODE,
  'namesrv-kill': MODERATE,
  'namesrv-cut': MODERATE,
  'client-cut': MODERATE,
  'block-clients': { ...ONCE, restart: 4_000 },
};

export const FAULT_KINDS: readonly FaultKind[] = Object.keys(FAULTS) as FaultKind[];

/** One fault, or two of which the second is injected while the first is active. */
export type FaultName = FaultKind | `${FaultKind}+${FaultKind}`;

/** Combinations that are used when no faults are selected. */
export const COMBINATIONS: readonly FaultName[] = [
  'network-delay+kill-master',
  'rolling-restart+partition-halves',
  'slow-sync+kill-master',
  'disk-full+kill-master',
  'namesrv-kill+kill-master',
];

/** Faults during which every node can work. Any other two together may leave no majority. */
const SPARES_NODES: ReadonlySet<FaultKind> = new Set([
  'network-delay',
  'half-open-connections',
  'clock-jump',
  'slow-sync',
  'leadership-transfer',
  'namesrv-kill',
  'namesrv-cut',
]);

export function leavesMajority(kinds: readonly FaultKind[]): boolean {
  return kinds.filter((kind) => !SPARES_NODES.has(kind)).length < 2;
}

/** Without elections no other member could become master unasked, or vote for a new configuration. A transfer promotes a slave. */
const NEEDS_ELECTIONS: ReadonlySet<FaultKind> = new Set([
  'kill-voters',
  'member-replace',
  'sleep-master',
  'hung-disk',
]);

/** Only proxies can delay packets, and know single connections. */
const NEEDS_PROXIES: ReadonlySet<FaultKind> = new Set([
  'kill-voters',
  'network-delay',
  'forgotten-connections',
]);

/** Only in namespaces do processes have addresses of their own. */
const NEEDS_NAMESPACES: ReadonlySet<FaultKind> = new Set(['new-address']);

const NEEDS_SIGNALS: ReadonlySet<FaultKind> = new Set([
  'pause-master',
  'sleep-master',
  'pause-follower',
  'pause-gateway',
  'kill-lone-master',
]);

export function pausesProcess(name: FaultName): boolean {
  return kindsOf(name).some((kind) => NEEDS_SIGNALS.has(kind));
}

export interface FaultConditions {
  readonly mode: GroupMode;
  readonly network: NetworkKind;
  readonly hasEarlierBuild: boolean;
  /** Default: false. */
  readonly gateway?: boolean;
  /** Whether a fault may take minutes. Default: false. */
  readonly lengthy?: boolean;
}

/** The faults and combinations that are possible under these conditions. */
export function faultsFor({
  mode,
  network,
  hasEarlierBuild,
  gateway = false,
  lengthy = false,
}: FaultConditions): readonly FaultName[] {
  const isPossible = (kind: FaultKind): boolean =>
    (mode === 'raft' || !NEEDS_ELECTIONS.has(kind)) &&
    !(network === 'proxies' ? NEEDS_NAMESPACES : NEEDS_PROXIES).has(kind) &&
    (lengthy || kind !== 'sleep-master') &&
    (gateway || kind !== 'pause-gateway') &&
    (hasEarlierBuild || kind !== 'rolling-upgrade');
  return [...FAULT_KINDS, ...COMBINATIONS].filter((name) => kindsOf(name).every(isPossible));
}

export function kindsOf(name: FaultName): readonly FaultKind[] {
  return name.split('+').filter(isFaultKind);
}

export function isFaultName(name: string): name is FaultName {
  const kinds = name.split('+');
  return kinds.length <= 2 && kinds.every(isFaultKind);
}

function isFaultKind(name: string): name is FaultKind {
  return Object.hasOwn(FAULTS, name);
}
