import type { HistoryRecorder } from '@ledgermq/checker';
import { fetchClusterStatus, findLeader } from '@ledgermq/cluster';
import { holdsWithin, until } from '@ledgermq/harness';
import { setTimeout as delay } from 'node:timers/promises';
import type { FaultKind } from '../faults/fault-kinds.ts';
import { majorityOf, pickOne, rotate, type Effect, type Fault } from '../faults/fault.ts';
import { forgottenConnections, hungDisk } from '../faults/lasting-faults.ts';
import { amongNodes, around } from '../faults/network-faults.ts';
import type { ChaosCluster } from '../run/chaos-cluster.ts';
import type { FailoverClients } from './failover-clients.ts';
import type { Outage } from './outage.ts';

export const LOSSES = [
  'kill',
  'pause',
  'isolate',
  'one-way',
  'kill-majority',
  'kill-all',
  'hung-disk',
  'forgotten-connections',
] as const;
/** How a master is lost. `one-way`: it receives nothing from the other members, which still hear it. */
export type Loss = (typeof LOSSES)[number];

/** The kinds of faults in the history. */
export const FAULT_OF_LOSS: Readonly<Record<Loss, FaultKind>> = {
  kill: 'kill-master',
  pause: 'pause-master',
  isolate: 'isolate-master',
  'one-way': 'partition-one-way',
  'kill-majority': 'kill-majority',
  'kill-all': 'kill-all',
  'hung-disk': 'hung-disk',
  'forgotten-connections': 'forgotten-connections',
};

/** One loss of a master, as clients saw it. */
export interface Failover {
  readonly fault: number;
  readonly loss: Loss;
  readonly group: string;
  readonly node: string;
  /** Time of the fault, or of the restart if a majority was killed; ms since 1970. */
  readonly lostAt: number;
  /** Time from then to the acknowledgement of the first send that began after it, ms; null if there was none. */
  readonly firstAckMs: number | null;
  /** The same for the delivery of the first message. */
  readonly consumerGapMs: number | null;
  /** The longest time that an acknowledged send took while the fault lasted. */
  readonly slowestMs: number;
  /** When the fault was undone, ms since 1970. */
  readonly endedAt: number;
}

/** A paused or isolated master returns after this time at the earliest, long after a successor was elected. */
const ABSENT_MS = 3_000;
const OVER_MS_MAX = 30_000;
/** Undisturbed time before each fault, so that faults occur at any point of heartbeats and syncs. */
const CALM_MS_MIN = 300;
const CALM_MS_MAX = 500;

/** Fails one master after another, and measures how long clients are interrupted. */
export class FailoverRun {
  readonly #cluster: ChaosCluster;
  readonly #clients: FailoverClients;
  readonly #recorder: HistoryRecorder;

  constructor(cluster: ChaosCluster, clients: FailoverClients, recorder: HistoryRecorder) {
    this.#cluster = cluster;
    this.#clients = clients;
    this.#recorder = recorder;
  }

  async lose(fault: number, loss: Loss, group: string): Promise<Failover> {
    // The gateway has the place of the first node in the network, so its connections to that node pass no proxy.
    if (loss === 'forgotten-connections' && this.#cluster.layout.gatewayMetricsAddress !== null)
      await this.#cluster.makeMaster(group, pickOne(this.#cluster.nodes, 1));
    await delay(CALM_MS_MIN + Math.random() * (CALM_MS_MAX - CALM_MS_MIN));
    const before = await this.#master(group);
    const { node } = before;
    const targets = this.#targets(loss, node);
    const kind = FAULT_OF_LOSS[loss];
    this.#recorder.mark('nemesis', 'fault-start', { fault, kind, targets, detail: { group } });
    const {
      startedAt,
      since,
      acknowledgedAt,
      receivedAt,
      slowestMs,
      effect: seen,
    } = await this.#strike(loss, node, group);
    const endedAt = Date.now();
    const after = await this.#master(group);
    const effect = `${node} led in term ${before.term}, ${after.node} leads in term ${after.term}`;
    this.#recorder.mark('nemesis', 'fault-end', {
      fault,
      kind,
      targets,
      effective: seen?.effective ?? after.term > before.term,
      effect,
    });
    if (seen?.recovered === false) this.#recorder.mark('nemesis', 'not-converged', { fault });
    else await this.#cluster.recordConvergence(fault);
    return {
      ...{ fault, loss, group, node, lostAt: startedAt, endedAt, slowestMs },
      firstAckMs: acknowledgedAt === null ? null : acknowledgedAt - since,
      consumerGapMs: receivedAt === null ? null : receivedAt - since,
    };
  }

  /** A group has no master for a moment while the role returns to its preferred member. */
  #master(group: string): Promise<{ readonly node: string; readonly term: number }> {
    const look = async () => {
      const statuses = await fetchClusterStatus(this.#cluster.layout);
      const node = findLeader(statuses, group);
      const replica = statuses.get(node ?? '')?.groups.find(({ brokerName }) => brokerName === group);
      return node !== null && replica !== undefined && { node, term: replica.term };
    };
    return until(look, `${group} has a master`, OVER_MS_MAX);
  }

  #targets(loss: Loss, master: string): readonly string[] {
    const { nodes } = this.#cluster;
    if (loss === 'kill-all' || loss === 'forgotten-connections') return nodes;
    const count = loss === 'kill-majority' ? majorityOf(nodes.length) : 1;
    return rotate(nodes, nodes.indexOf(master)).slice(0, count);
  }

  /** Resolves when clients are served again and the fault is undone. */
  async #strike(loss: Loss, master: string, group: string): Promise<Outage & { readonly effect?: Effect }> {
    const cluster = this.#cluster;
    switch (loss) {
      case 'kill': {
        const outage = await this.#observe(group, () => cluster.kill(master));
        await cluster.revive(master);
        return outage;
      }
      case 'pause':
        return this.#observe(group, async (absence) => {
          cluster.process(master).signal('SIGSTOP');
          await absence();
          cluster.process(master).signal('SIGCONT');
        });
      case 'isolate':
      case 'one-way':
        return this.#observe(group, async (absence) => {
          const links =
            loss === 'isolate' ? around(master) : amongNodes(cluster, (_from, to) => to === master);
          const cut = await cluster.network.apply({ cut: true }, links);
          await absence();
          await cut.end();
        });
      case 'hung-disk':
        return this.#outlast(group, hungDisk(cluster, master, [group]));
      case 'forgotten-connections':
        return this.#outlast(
          group,
          forgottenConnections(cluster, cluster.nodes, () => true),
        );
      case 'kill-majority':
      case 'kill-all': {
        const targets = this.#targets(loss, master);
        await Promise.all(targets.map((id) => cluster.kill(id)));
        return this.#observe(group, () => Promise.all(targets.map((id) => cluster.revive(id))));
      }
    }
  }

  async #outlast(group: string, fault: Fault): Promise<Outage & { readonly effect: Effect }> {
    await fault.begin();
    const outage = await this.#observe(group, (absence) => absence());
    return Object.assign(outage, { effect: await fault.end() });
  }

  /** Measures from the call of `act`. `absence` resolves when an unresponsive master may return. */
  async #observe(group: string, act: (absence: () => Promise<unknown>) => Promise<unknown>): Promise<Outage> {
    const outage = this.#clients.observe(group);
    const over = this.#untilOver(outage);
    await act(() => Promise.all([over, delay(ABSENT_MS)]));
    await over;
    return outage;
  }

  async #untilOver(outage: Outage): Promise<void> {
    await holdsWithin(outage.since + OVER_MS_MAX - performance.now(), () => outage.isOver);
  }
}
