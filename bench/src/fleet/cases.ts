import { fetchClusterStatus, findLeader } from '@ledgermq/cluster';
import { until } from '@ledgermq/harness';
import { RequestCode } from '@ledgermq/protocol';
import { setTimeout as delay } from 'node:timers/promises';
import { sum, type Verdict } from '../report.ts';
import { LEASED_RETRIES, PULLED_RETRIES } from './due-retries.ts';
import type { CaseOptions, FleetCase } from './fleet-case.ts';
import type { MemberKind } from './fleet-member.ts';
import { ABANDONED_GROUPS, MEMBERSHIPS } from './large-tables.ts';
import { GRPC_CONSUMERS, manyGroups, reconnecting } from './many-readers.ts';
import { PASSING_CLIENTS, PASSING_TOPICS } from './turnover.ts';
import { checkImitation } from './real-consumers.ts';
import type { Observed, ObservedSends, Stage } from './stage.ts';

/** The longest interval of a client. Starts are spread over it, so that the periodic requests of a fleet are even. */
const PERIOD_MS = 30_000;
/** A client may learn the route of its new retry topic only after one period. */
const SETTLE_MS = PERIOD_MS + 5_000;
/** Effects of a failover are counted for this long after it. */
const AFTERMATH_MS = 10_000;
const TAKEOVER_MS_MAX = 120_000;

export const FLEET_CASES: Readonly<Record<string, FleetCase>> = {
  imitation: { run: (stage, { directory, benchRoot }) => checkImitation(stage, directory, benchRoot) },
  failover: {
    run: async (stage, { clients }) => [...(await idle(stage, 'Java', clients)), ...(await failOver(stage))],
  },
  workers: { run: (stage, { clients }) => idle(stage, 'Worker', clients) },
  consumers: { run: (stage, { clients }) => idle(stage, 'Consumer', clients) },
  deploy: { run: deploy },
  memberships: MEMBERSHIPS,
  'abandoned-groups': ABANDONED_GROUPS,
  'pulling-groups': manyGroups('Java'),
  'leasing-groups': manyGroups('Worker'),
  'passing-clients': PASSING_CLIENTS,
  'passing-topics': PASSING_TOPICS,
  'leased-retries': LEASED_RETRIES,
  'pulled-retries': PULLED_RETRIES,
  grpc: GRPC_CONSUMERS,
  'tls-java': reconnecting('Java'),
  'tls-workers': reconnecting('Worker'),
};

async function idle(stage: Stage, kind: MemberKind, clients: number): Promise<Verdict[]> {
  const start = await stage.startGroups(kind, clients, PERIOD_MS);
  await delay(SETTLE_MS);
  const { frames, seconds, serverSeconds, gatewaySeconds } = await stage.observe(() => delay(PERIOD_MS));
  const [perClient, cores] = [frames / clients / seconds, serverSeconds / seconds];
  const percent = (used: number): string => `${((100 * used) / seconds).toFixed(0)} %`;
  return [
    {
      figure: `start of ${clients} clients over ${PERIOD_MS / 1_000} s`,
      asked: '',
      reached: `${start.seconds.toFixed(0)} s; ${costOf(start)}`,
      met: true,
    },
    {
      figure: 'frames a second of an idle client',
      asked: '<= 2',
      reached: perClient.toFixed(2),
      met: perClient <= 2,
    },
    {
      figure: 'servers under the idle clients, of a core',
      asked: kind === 'Worker' ? '<= 50 % for 2,000' : '',
      reached: `${percent(serverSeconds)}, of which the gateway ${percent(gatewaySeconds)}`,
      met: kind !== 'Worker' || cores <= 0.5 * Math.max(1, clients / 2_000),
    },
  ];
}

/** Kills the master of the first broker group, and starts it again. */
async function failOver(stage: Stage): Promise<Verdict[]> {
  const { cluster } = stage;
  const { brokerName = '' } = cluster.layout.groups[0] ?? {};
  const masterNow = async (): Promise<string | null> =>
    findLeader(await fetchClusterStatus(cluster.layout), brokerName);
  const calm = await stage.observeSends(() => delay(AFTERMATH_MS));
  const master = await masterNow();
  if (master === null) throw new Error(`${brokerName} has no master`);
  const killed = await stage.observeSends(async () => {
    await cluster.killNode(master);
    await delay(AFTERMATH_MS);
  });
  const returned = await stage.observeSends(async () => {
    await cluster.startNode(master);
    const isMaster = async (): Promise<boolean> => (await delay(500).then(masterNow)) === master;
    await until(isMaster, `${master} is master again`, TAKEOVER_MS_MAX);
    await delay(AFTERMATH_MS);
  });
  return [
    ...judgeChange('no fault', calm, 1_000),
    ...judgeChange('master killed', killed, 3_000),
    ...judgeChange('master returns', returned, 1_000),
  ];
}

function judgeChange(step: string, observed: ObservedSends, sendMsMax: number): Verdict[] {
  const { closed, failed, sends, deliveries, deliveryMsMax, notices, requests, seconds } = observed;
  const lookups = (requests[RequestCode.GET_ROUTEINFO_BY_TOPIC] ?? 0) / seconds;
  const missing = Math.max(0, sends.count - deliveries);
  return [
    {
      figure: `${step}: closed connections, failed sends`,
      asked: '0, 0',
      reached: `${closed}, ${failed}`,
      met: closed + failed === 0,
    },
    {
      figure: `${step}: slowest send, slowest delivery`,
      asked: `<= ${sendMsMax} ms, <= 5000 ms`,
      reached: `${sends.maxMs.toFixed(0)} ms, ${deliveryMsMax} ms${missing > 0 ? `; ${missing} have not arrived` : ''}`,
      met: sends.maxMs <= sendMsMax && deliveryMsMax <= 5_000 && missing === 0,
    },
    {
      figure: `${step}: notices`,
      asked: '0',
      reached: `${notices}; ${lookups.toFixed(0)} route lookups a second; ${costOf(observed)}`,
      met: notices === 0,
    },
  ];
}

/** A rolling restart of all clients, with 20 a second. */
async function deploy(stage: Stage, { clients }: CaseOptions): Promise<Verdict[]> {
  await stage.startGroups('Java', clients, PERIOD_MS);
  await delay(SETTLE_MS);
  const restarted = await stage.observeSends(() => stage.order({ restartOverMs: clients * 50 }));
  const { closed, failed, sends, deliveries, deliveryMsMax, requests, notices, serverSeconds } = restarted;
  const each = (count: number): string => (count / clients).toFixed(1);
  return [
    {
      figure: `rolling restart of ${clients} clients: closed connections, failed sends, missing deliveries`,
      asked: '0, 0, 0',
      reached: `${closed}, ${failed}, ${Math.max(0, sends.count - deliveries)}; slowest send ${sends.maxMs.toFixed(0)} ms, delivery ${deliveryMsMax} ms`,
      met: closed + failed === 0 && deliveries >= sends.count,
    },
    {
      figure: 'for each restarted client, with the work of the others meanwhile',
      asked: '',
      reached: `${each(sum(Object.values(requests)))} requests, ${each(notices)} notices, ${each(serverSeconds * 1_000)} ms of the servers`,
      met: true,
    },
  ];
}

function costOf({ serverSeconds, gatewaySeconds, seconds }: Observed): string {
  return `CPU time in ${seconds.toFixed(0)} s: servers ${serverSeconds.toFixed(1)} s, gateway ${gatewaySeconds.toFixed(1)} s`;
}
