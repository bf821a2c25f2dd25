/** A run of the published report. */
export interface PlannedRun {
  /** Names its results. */
  readonly name: string;
  readonly title: string;
  /** Arguments of the program. */
  readonly args: string;
}

/** Runs of `npm run chaos`. The long ones have all workloads, and all kinds of faults that are possible there. */
export const CHAOS_RUNS: readonly PlannedRun[] = [
  { name: 'elected', title: 'elected masters', args: '--time 10m --seed 1' },
  { name: 'classic-sync', title: 'fixed SYNC_MASTER', args: '--mode classic-sync --time 10m --seed 1' },
  { name: 'classic-async', title: 'fixed ASYNC_MASTER', args: '--mode classic-async --time 10m --seed 1' },
  {
    name: 'five-nodes',
    title: 'five nodes, three groups, ASYNC_FLUSH',
    args: '--nodes 5 --groups 3 --flush ASYNC_FLUSH --without power-loss --pace 3 --time 10m --seed 1',
  },
  {
    name: 'java',
    title: 'elected masters, official Java client',
    args: '--client java-5.3.3 --pace 2 --time 10m --seed 1',
  },
  {
    name: 'go',
    title: 'elected masters, official Go client',
    args: '--client go --faults kill-master,kill-follower,kill-all,pause-master,isolate-master,partition-halves,power-loss,leadership-transfer --pace 2 --time 3m --seed 1',
  },
  {
    name: 'gateway',
    title: 'official Java client through a gateway',
    args: '--gateway --client java-5.3.3 --pace 2 --time 5m --seed 1',
  },
  {
    name: 'gateway-go',
    title: 'official Go client through a gateway',
    args: '--gateway --client go --faults kill-master,pause-master --pace 2 --time 2m --seed 1',
  },
  {
    name: 'sleep',
    title: 'a master that sleeps for minutes, and blocked clients',
    args: '--faults sleep-master,block-clients --pace 2 --time 3m --seed 1',
  },
  {
    name: 'leases',
    title: 'leases with deletions, elected masters',
    args: '--workload leases --faults kill-master --time 60s --seed 1',
  },
  {
    name: 'leases-classic',
    title: 'leases with deletions, fixed SYNC_MASTER and promotions',
    args: '--workload leases --mode classic-sync --faults leadership-transfer --time 60s --seed 1',
  },
  {
    name: 'upgrade',
    title: 'rolling upgrade',
    args: '--from a87ef161 --faults rolling-upgrade,kill-master --time 2m --seed 1',
  },
];

/** Runs of `npm run chaos:failover`. */
export const FAILOVER_RUNS: readonly PlannedRun[] = [
  { name: 'failover', title: 'one group', args: '--kills 300 --by kill' },
  {
    name: 'failover-groups',
    title: 'three groups',
    args: '--kills 60 --by kill,kill-majority,kill-all --groups 3',
  },
  { name: 'failover-silent', title: 'default profile', args: '--kills 90 --by pause,isolate,one-way' },
  {
    name: 'failover-fast',
    title: '`fast` profile',
    args: '--kills 90 --by pause,isolate,one-way --profile fast',
  },
];
