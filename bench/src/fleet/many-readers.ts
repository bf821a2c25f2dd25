/** Cases in which many consumers wait for messages. */
import { readdirSync, readFileSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import type { Verdict } from '../report.ts';
import { costPerUnit, judgeAftermath, killMaster, scaled, type FleetCase } from './fleet-case.ts';
import type { MemberKind } from './fleet-member.ts';
import { judgeTurns, readServer, readServers, type Readings } from './server-readings.ts';
import type { ObservedSends, Stage } from './stage.ts';

const TOPIC = 'fleet_events';
const GROUPS = 200;
const SENDS_PER_SECOND = 20;
const GRPC_CLIENTS = 1_000;
const SETTLE_MS = 5_000;
const SEND_MS = 10_000;
/** The time of a gRPC client's long poll. */
const IDLE_MS = 20_000;
const START_MS_PER_CLIENT = 10;
/** Both ends of each handshake run on this machine. */
const START_MS_PER_HANDSHAKE = 12;
const RECOVERY_MS_MAX = 90_000;
/** A client without queues in a broker group connects to it only with its next heartbeat. */
const BACK_SHARE = 0.95;

/** One topic is read by many consumer groups of one client each. */
export function manyGroups(kind: MemberKind): FleetCase {
  return {
    setup: { probed: true },
    async run(stage, options) {
      const groups = scaled(GROUPS, options);
      const send = (ms: number): Promise<ObservedSends> =>
        stage.observeSends(() => delay(ms), { perSecond: SENDS_PER_SECOND, groups });
      await stage.createTopics([TOPIC]);
      const before = await readServers(stage.cluster);
      const members = Array.from({ length: groups }, (_, at) => stage.specOf(kind, `reader_${at}`, TOPIC));
      await stage.startMembers(members, groups * START_MS_PER_CLIENT);
      await delay(SETTLE_MS);
      await send(SETTLE_MS);
      const sent = await send(SEND_MS);
      const loaded = await readServers(stage.cluster);
      await stage.order({ stop: true });
      return [
        judgeDeliveries(`${groups} groups`, sent, groups),
        costPerUnit('delivery', sent.deliveries, sent),
        judgeTurns('deliveries', loaded),
        ...(await judgeAftermath(stage, before)),
      ];
    },
  };
}

export const GRPC_CONSUMERS: FleetCase = {
  setup: { probed: true, grpc: true },
  async run(stage, options) {
    const clients = scaled(GRPC_CLIENTS, options);
    const before = await readServers(stage.cluster);
    const start = await stage.startGroups('gRPC', clients, SEND_MS);
    const idle = await stage.observe(() => delay(IDLE_MS));
    const calm = await stage.observeSends(() => delay(SEND_MS));
    const loaded = await readServers(stage.cluster);
    // A reading blocks the gateway for seconds, and the calls that have piled up are not part of the failover.
    await delay(SETTLE_MS);
    const killed = await stage.observeSends(() => killMaster(stage).then(() => delay(SEND_MS)));
    const failedOver = await readServers(stage.cluster);
    await stage.order({ stop: true });
    return [
      costPerUnit('client that starts', clients, start),
      costPerUnit('second of an idle client', Math.round(clients * idle.seconds), idle),
      judgeDeliveries('no fault', calm),
      judgeTurns('no fault', loaded),
      judgeDeliveries('master killed', killed),
      costPerUnit('client in a failover', clients, killed),
      judgeTurns('master killed', failedOver),
      gatewayMemory(stage, clients, before, loaded),
      ...(await judgeAftermath(stage, before)),
    ];
  },
};

/** The gateway of a cluster with TLS is killed and started again, so that all clients connect at once. */
export function reconnecting(kind: MemberKind): FleetCase {
  return {
    setup: { probed: true, tls: true, patientFollowers: false },
    async run(stage, { clients }) {
      const { cluster } = stage;
      const { gateway } = cluster;
      if (gateway === null) throw new Error('the cluster has no gateway');
      const before = await readServers(cluster);
      // A client connects to the name server and to each replica, and the gateway to each master.
      const handshakes = clients * (1 + cluster.layout.groups.length * (cluster.layout.nodes.length + 1));
      const start = await stage.startGroups(kind, clients, handshakes * START_MS_PER_HANDSHAKE);
      await untilConnected(gateway.pid ?? 0);
      const connected = descriptorsOf(gateway.pid ?? 0);
      await readServers(cluster);
      // A reading can cause an election, after which the gateway opens its links again.
      await untilConnected(gateway.pid ?? 0);
      await gateway.kill();
      await gateway.start();
      await readServer(gateway);
      const deadline = performance.now() + RECOVERY_MS_MAX;
      const isBack = (): boolean => descriptorsOf(gateway.pid ?? 0) >= BACK_SHARE * connected;
      const recovery = await stage.observe(async () => {
        while (!isBack() && performance.now() < deadline) await delay(250);
      });
      const hasRecovered = isBack();
      const after = await stage.observeSends(() => delay(SEND_MS));
      const loaded = await readServers(cluster);
      await stage.order({ stop: true });
      return [
        costPerUnit('client that starts', clients, start),
        {
          figure: `time until the new gateway has ${BACK_SHARE * 100} % of the ${connected} descriptors again`,
          asked: '',
          reached: hasRecovered ? `${recovery.seconds.toFixed(1)} s` : 'never',
          met: hasRecovered,
        },
        costPerUnit('client that reconnects', clients, recovery),
        judgeDeliveries('afterwards', after),
        judgeTurns('reconnecting', loaded),
        ...(await judgeAftermath(stage, before)),
      ];
    },
  };
}

function gatewayMemory(
  { cluster: { gateway } }: Stage,
  clients: number,
  before: Readings,
  loaded: Readings,
): Verdict {
  const heapOf = (readings: Readings): number => readings.get(gateway?.name ?? '')?.heapBytes ?? 0;
  const eachKib = (heapOf(loaded) - heapOf(before)) / clients / 1_024;
  const peakKib = Number(/VmHWM:\s*(\d+)/.exec(readFileSync(`/proc/${gateway?.pid}/status`, 'utf8'))?.[1]);
  return {
    figure: 'memory of the gateway: its peak, and the live heap for each client',
    asked: '',
    reached: `${(peakKib / 1_024).toFixed(0)} MiB, ${eachKib.toFixed(0)} KiB`,
    met: true,
  };
}

function judgeDeliveries(step: string, observed: ObservedSends, groups = 1): Verdict {
  const { closed, failed, sends, deliveries, deliveryMsMax } = observed;
  const missing = Math.max(0, sends.count * groups - deliveries);
  return {
    figure: `${step}: closed connections, failed sends, missing deliveries`,
    asked: '0, 0, 0',
    reached: `${closed}, ${failed}, ${missing}; slowest send ${sends.maxMs.toFixed(0)} ms, delivery ${deliveryMsMax} ms`,
    met: closed + failed + missing === 0,
  };
}

/** A client may still open connections after it has started. */
async function untilConnected(pid: number): Promise<void> {
  for (let before = 0; before < BACK_SHARE * descriptorsOf(pid); await delay(SETTLE_MS))
    before = descriptorsOf(pid);
}

function descriptorsOf(pid: number): number {
  return readdirSync(`/proc/${pid}/fd`).length;
}
