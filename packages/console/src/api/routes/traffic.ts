import { RequestCode, TRAFFIC_STEP_MS } from '@ledgermq/protocol';
import { trafficOnReplicas, type TrafficQuestion } from '../../callers/replica-traffic.ts';
import { route, type Call, type Result, type Route } from '../route.ts';
import { GroupPath } from '../schemas/groups.ts';
import { TopicPath } from '../schemas/topics.ts';
import { GroupTrafficQuery, Traffic } from '../schemas/traffic.ts';
import { trafficSums } from '../traffic-sums.ts';

export const trafficRoutes: readonly Route[] = [
  route({
    method: 'GET',
    path: '/traffic',
    id: 'getTraffic',
    summary: 'The traffic and lag of the cluster in the last hour',
    answer: Traffic,
    handle: (call) => lastHour(call, { code: RequestCode.LEDGERMQ_GET_TRAFFIC }),
  }),
  route({
    method: 'GET',
    path: '/topics/:topic/traffic',
    id: 'getTopicTraffic',
    summary: 'The traffic of a topic in the last hour',
    params: TopicPath,
    answer: Traffic,
    handle: (call) =>
      lastHour(call, { code: RequestCode.LEDGERMQ_GET_TOPIC_TRAFFIC, header: { topic: call.params.topic } }),
  }),
  route({
    method: 'GET',
    path: '/groups/:group/traffic',
    id: 'getGroupTraffic',
    summary: 'The traffic and lag of a consumer group in the last hour, in all its topics or in one',
    params: GroupPath,
    query: GroupTrafficQuery,
    answer: Traffic,
    handle(call) {
      const header = { consumerGroup: call.params.group, ...call.query };
      return lastHour(call, { code: RequestCode.LEDGERMQ_GET_GROUP_TRAFFIC, header });
    },
  }),
];

/** Nothing is cached, so the nodes check the permissions of the user each time. */
async function lastHour({ caller, gaps }: Call, question: TrafficQuestion): Promise<Result<Traffic>> {
  const points = await trafficOnReplicas(caller.cluster, question, gaps);
  return { stepMs: TRAFFIC_STEP_MS, steps: trafficSums(points, Date.now()), command: null };
}
