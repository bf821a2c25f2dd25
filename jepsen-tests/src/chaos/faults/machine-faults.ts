import { setTimeout as delay } from 'node:timers/promises';
import type { ChaosCluster } from '../run/chaos-cluster.ts';
import type { NodeOrder, NodeReport } from '../nodes/node-orders.ts';
import { pickOne, rotate, type Effect, type Fault, type FaultPlanner } from './fault.ts';

const REPORT_INTERVAL_MS = 100;

/**
 * A fault of the clock or disk of one node. Another fault may kill the process, and its counters with it, so it reports throughout.
 *
 * @param effectOf gets the first and the last report of the process that had the fault. Unless that was killed, the last one is from after the fault.
 */
function order(
  cluster: ChaosCluster,
  node: string,
  orders: { readonly begin: NodeOrder; readonly end: NodeOrder },
  effectOf: (first: NodeReport, last: NodeReport, wasKilled: boolean) => Effect,
): Fault {
  const control = cluster.control(node);
  let pid: number | null = null;
  let first: NodeReport | null = null;
  let last: NodeReport | null = null;
  let isOver = false;
  const isSameProcess = (): boolean => pid !== null && cluster.process(node).pid === pid;
  const isActive = (): boolean => !isOver && isSameProcess();
  const watch = async (): Promise<void> => {
    while (isActive()) {
      last = (await control.order({ type: 'report' })) ?? last;
      await delay(REPORT_INTERVAL_MS);
    }
  };
  return {
    targets: [node],
    detail: orders.begin,
    async begin() {
      ({ pid } = cluster.process(node));
      first = await control.order(orders.begin);
      void watch();
    },
    async end() {
      isOver = true;
      const after = isSameProcess() ? await control.order(orders.end) : null;
      const wasKilled = after === null && !isSameProcess();
      const latest = wasKilled ? (last ?? first) : after;
      if (first === null || latest === null) return { effective: false, text: 'the node did not answer' };
      return effectOf(first, latest, wasKilled);
    },
  };
}

const HOUR_MS = 3_600_000;

export const jumpClock: FaultPlanner = async (cluster, { pick }) => {
  const offsetMs = (pick % 2 === 0 ? 1 : -1) * (60_000 + (pick % HOUR_MS));
  const orders = { begin: { type: 'set-clock', offsetMs }, end: { type: 'set-clock', offsetMs: 0 } } as const;
  const plannedAt = Date.now();
  return order(cluster, pickOne(cluster.nodes, pick), orders, ({ now }, last, wasKilled) => {
    const jumped = Math.abs(now - (wasKilled ? plannedAt : last.now)) > Math.abs(offsetMs) / 2;
    return { effective: jumped, text: `clock moved by ${offsetMs} ms and back` };
  });
};

export const slowSyncs: FaultPlanner = async (cluster, { pick }) => {
  const ms = 100 + (pick % 900);
  const orders = { begin: { type: 'slow-syncs', ms }, end: { type: 'heal-disk' } } as const;
  return order(cluster, pickOne(cluster.nodes, pick), orders, (first, last) => {
    const count = last.slowSyncs - first.slowSyncs;
    return { effective: count > 0, text: `${count} syncs took ${ms} ms longer` };
  });
};

export const fillDisk: FaultPlanner = async (cluster, { pick }) => {
  const orders = { begin: { type: 'fill-disk' }, end: { type: 'heal-disk' } } as const;
  return order(cluster, pickOne(cluster.nodes, pick), orders, (first, last, wasKilled) => ({
    effective: first.freeBytes === 0 && (wasKilled || last.freeBytes > 0),
    text: `${first.freeBytes} bytes free, then ${wasKilled ? 'the node was killed' : last.freeBytes}`,
  }));
};

const END_MS_MAX = 10_000;

/** A failed sync ends the process, because the data may be lost. It is restarted at the end of the fault. */
export const failSync: FaultPlanner = async (cluster, { pick }) => {
  const node = pickOne(cluster.nodes, pick);
  return {
    targets: [node],
    async begin() {
      cluster.keepDown(node);
      await cluster.control(node).order({ type: 'fail-sync' });
    },
    async end() {
      const ended = await cluster.hasEnded([node], END_MS_MAX);
      if (!ended) await cluster.control(node).order({ type: 'heal-disk' });
      await cluster.revive(node);
      return { effective: ended, text: ended ? 'the node ended and was restarted' : 'the node went on' };
    },
  };
};

const MODES = ['lose', 'tear', 'reorder'] as const;

/** All machines lose power at once, so unsynced data is lost. */
export const losePower: FaultPlanner = async (cluster, { pick }) => {
  const nodes = rotate(cluster.nodes, pick);
  const mode = pickOne(MODES, pick);
  let ended = false;
  return {
    targets: nodes,
    detail: { mode },
    async begin() {
      for (const [i, id] of nodes.entries()) {
        cluster.keepDown(id);
        void cluster.control(id).order({ type: 'lose-power', mode, seed: pick + i });
      }
      ended = await cluster.hasEnded(nodes, END_MS_MAX);
    },
    async end() {
      await Promise.all(nodes.map((id) => cluster.revive(id)));
      return { effective: ended, text: ended ? 'all nodes ended' : 'some nodes went on' };
    },
  };
};
