/** Cases that fill the tables of memberships and of consumer groups. */
import { holdsWithin } from '@ledgermq/harness';
import { RequestCode, ResponseCode, retryTopicOf } from '@ledgermq/protocol';
import { sum, type Verdict } from '../report.ts';
import {
  costPerUnit,
  inParallel,
  judgeAftermath,
  masterAddresses,
  NO_QUOTAS,
  scaled,
  type CaseOptions,
  type FleetCase,
} from './fleet-case.ts';
import { JavaConnections, NO_EVENTS } from './java-connections.ts';
import { heartbeatOf } from './java-consumer.ts';
import { judgeTurns, readServers } from './server-readings.ts';
import type { Stage } from './stage.ts';

const TOPIC = 'fleet_events';
const PODS = 1_500;
const PODS_PER_SERVICE = 50;
const LISTENERS = 30;
const ABANDONED = 20_000;
/** Groups that are created one after the other. The first ones are not measured, because the servers still compile. */
const WARMUP_GROUPS = 200;
const MEASURED_GROUPS = 100;
const ROUTE_MS_MAX = 10_000;
const AT_ONCE = 16;
const TIMEOUT_MS = 30_000;

export const MEMBERSHIPS: FleetCase = { setup: { probed: true }, run: joinPods };
export const ABANDONED_GROUPS: FleetCase = { setup: { probed: true, broker: NO_QUOTAS }, run: abandonGroups };

/** Each pod is one Java client with many consumers, which sends its heartbeat to every replica. */
async function joinPods(stage: Stage, options: CaseOptions): Promise<Verdict[]> {
  const { cluster } = stage;
  const pods = Array.from({ length: scaled(PODS, options) }, () => new JavaConnections(NO_EVENTS));
  const groupsOf = (pod: number): string[] =>
    Array.from({ length: LISTENERS }, (_, at) => `service_${Math.floor(pod / PODS_PER_SERVICE)}_${at}`);
  const slaves = cluster.layout.groups.flatMap(({ members, preferredLeader }) =>
    members.flatMap(({ id, listenAddress }) => (id === preferredLeader ? [] : listenAddress)),
  );
  const addresses = [...masterAddresses(stage), ...slaves];
  let refused = 0;
  const heartbeats = (): Promise<void> =>
    inParallel(pods.length, AT_ONCE, async (pod) => {
      for (const address of addresses)
        if (!(await join(pods[pod] as JavaConnections, address, `pod@${pod}`, groupsOf(pod)))) refused += 1;
    });
  await stage.createTopics([TOPIC]);
  const before = await readServers(cluster);
  const joining = await stage.observe(heartbeats);
  const repeating = await stage.observe(heartbeats);
  const groups = [...new Set(pods.flatMap((_, pod) => groupsOf(pod)))];
  const listed = await Promise.all(masterAddresses(stage).map((address) => countMembers(address, groups)));
  const joined = await readServers(cluster);
  for (const pod of pods) pod.close();
  const aftermath = await judgeAftermath(stage, before);
  const wanted = pods.length * LISTENERS;
  return [
    {
      figure: `${pods.length} pods with ${LISTENERS} listeners: refused heartbeats; memberships at each master`,
      asked: `0; ${wanted}`,
      reached: `${refused}; ${listed.join(', ')}`,
      met: refused === 0 && listed.every((count) => count === wanted),
    },
    costPerUnit('pod that joins', pods.length, joining),
    costPerUnit('later round of heartbeats of a pod', pods.length, repeating),
    judgeTurns('joining', joined),
    ...aftermath,
  ];
}

async function countMembers(address: string, groups: readonly string[]): Promise<number> {
  const connections = new JavaConnections(NO_EVENTS);
  const counts: number[] = [];
  await inParallel(groups.length, AT_ONCE, async (at) => {
    const fields = { consumerGroup: groups[at] ?? '' };
    const response = await connections.request(address, RequestCode.GET_CONSUMER_LIST_BY_GROUP, fields);
    if (response?.code === ResponseCode.SUCCESS)
      counts.push(
        (JSON.parse(response.body.toString()) as { consumerIdList: string[] }).consumerIdList.length,
      );
  });
  connections.close();
  return sum(counts);
}

/** Each job joins a new group at the masters and leaves it again. */
async function abandonGroups(stage: Stage, options: CaseOptions): Promise<Verdict[]> {
  const { cluster } = stage;
  const connections = new JavaConnections(NO_EVENTS);
  let [jobs, refused, unrouted] = [0, 0, 0];
  const job = async (): Promise<string> => {
    const [consumerGroup, clientID] = [`job_${(jobs += 1)}`, `runner@${jobs}`];
    const visit = async (address: string): Promise<void> => {
      if (!(await join(connections, address, clientID, [consumerGroup]))) refused += 1;
      await connections.request(address, RequestCode.UNREGISTER_CLIENT, { clientID, consumerGroup });
    };
    await Promise.all(masterAddresses(stage).map(visit));
    return consumerGroup;
  };
  const routedJob = async (): Promise<void> => {
    const topic = retryTopicOf(await job());
    const hasRoute = async (): Promise<boolean> =>
      (await connections.request(cluster.namesrvAddr, RequestCode.GET_ROUTEINFO_BY_TOPIC, { topic }))
        ?.code === ResponseCode.SUCCESS;
    if (unrouted > 0 || !(await holdsWithin(ROUTE_MS_MAX, hasRoute))) unrouted += 1;
  };
  const msPerGroup = async (): Promise<number> =>
    ((await stage.observe(() => inParallel(MEASURED_GROUPS, 1, routedJob))).serverSeconds * 1_000) /
    MEASURED_GROUPS;
  await stage.createTopics([TOPIC]);
  await inParallel(WARMUP_GROUPS, AT_ONCE, routedJob);
  await readServers(cluster);
  const first = await msPerGroup();
  const count = scaled(ABANDONED, options);
  const abandoning = await stage.observe(() => inParallel(count, AT_ONCE, job));
  const last = await msPerGroup();
  connections.close();
  return [
    {
      figure: `after ${count} abandoned groups: refused heartbeats, new retry topics without a route`,
      asked: '0, 0',
      reached: `${refused}, ${unrouted}`,
      met: refused + unrouted === 0,
    },
    {
      figure: 'CPU time of the servers for a lone new group, until its retry topic has a route',
      asked: '<= 1.2 times that at first',
      reached: `${last.toFixed(1)} ms, at first ${first.toFixed(1)} ms`,
      met: last <= 1.2 * first,
    },
    costPerUnit('abandoned group', count, abandoning),
    judgeTurns('new groups', await readServers(cluster)),
  ];
}

/** Sends a heartbeat, and returns whether it was accepted. */
async function join(
  connections: JavaConnections,
  address: string,
  clientId: string,
  groups: readonly string[],
): Promise<boolean> {
  const consumers = groups.map((group) => ({ group, topics: [TOPIC, retryTopicOf(group)] }));
  const request = { body: heartbeatOf(clientId, consumers, 1), timeoutMs: TIMEOUT_MS };
  return (
    (await connections.request(address, RequestCode.HEART_BEAT, {}, request))?.code === ResponseCode.SUCCESS
  );
}
