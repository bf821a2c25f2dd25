import {
  CAPACITIES,
  createResponse,
  decodeRouteRequestHeader,
  decodeTopicsByClusterHeader,
  encodeAbsentQueues,
  encodeDiagnostics,
  encodeTopicList,
  joinClusterInfo,
  joinTopicRoute,
  nearlyFull,
  ONLY_CHECKS,
  ORDER_TOPIC_NAMESPACE,
  RequestCode,
  ResponseCode,
  TopicPerm,
} from '@ledgermq/protocol';
import { topicListText } from '../routes/route-texts.ts';
import { type Processor, type Processors, type SteppedProcessor, done } from './processor.ts';
import { isWiped } from './write-permission.ts';

/** Clients of at least this version (4.9.4) expect quoted numeric keys. */
const STANDARD_JSON_VERSION = 401;

const routeByTopic: SteppedProcessor = function* (request, { listener, asker }, ports) {
  const header = decodeRouteRequestHeader(request.extFields);
  const route = ports.routes.lookup(header.topic);
  const absent = ports.routes.absent.queuesOf(header.topic, route?.brokers ?? []);
  for (const brokerName of absent.keys()) if (isWiped(ports, brokerName)) absent.delete(brokerName);
  const extFields = encodeAbsentQueues(absent);
  if (route === null) {
    if (absent.size === 0 && request.extFields[ONLY_CHECKS] === undefined)
      ports.missingTopics?.asked(header.topic, asker.remoteHost);
    return createResponse(request, ResponseCode.TOPIC_NOT_EXIST, {
      extFields,
      remark: `No topic route info in name server for the topic: ${header.topic}`,
    });
  }
  const standard = header.acceptStandardJsonOnly === true || request.version >= STANDARD_JSON_VERSION;
  const style = standard ? 'standard' : 'fastjson';
  const brokers = yield* ports.texts.brokers(
    route.brokers.map((broker) => ports.views.of(broker, listener)),
    style,
  );
  const body = joinTopicRoute(
    {
      orderTopicConf: ports.settings.orderMessageEnable
        ? ports.kv.get(ORDER_TOPIC_NAMESPACE, header.topic)
        : null,
      queueDatas: route.queues.map((queue) =>
        isWiped(ports, queue.brokerName) ? { ...queue, perm: queue.perm & ~TopicPerm.write } : queue,
      ),
      filterServerTable: new Map(),
    },
    brokers,
    style,
  );
  return done(request, { extFields, body });
};

const clusterInfo: SteppedProcessor = function* (request, { listener }, { routes, texts, views }) {
  const brokers = routes.brokers().map((broker) => views.of(broker, listener));
  const brokerTexts = yield* texts.brokers(brokers, 'standard');
  const byName = new Map(brokerTexts.map((text, i) => [brokers[i]?.brokerName ?? '', text]));
  const clusters = new Map<string, string[]>();
  for (const { cluster, brokerName } of brokers) {
    const names = clusters.get(cluster);
    if (names === undefined) clusters.set(cluster, [brokerName]);
    else names.push(brokerName);
  }
  const capacities = nearlyFull(routes.capacities());
  const extFields = capacities.length === 0 ? {} : { [CAPACITIES]: JSON.stringify(capacities) };
  return done(request, { extFields, body: joinClusterInfo(byName, clusters) });
};

const allTopics: SteppedProcessor = function* (request, _context, { texts }) {
  return done(request, { body: yield* texts.topics(null) });
};

const topicsByCluster: SteppedProcessor = function* (request, _context, { texts }) {
  const { cluster } = decodeTopicsByClusterHeader(request.extFields);
  return done(request, { body: yield* texts.topics(cluster) });
};

/** Bits of `topicSysFlag`, which applications that are deployed in several units set. */
function isUnit(topicSysFlag: number): boolean {
  return (topicSysFlag & 1) !== 0;
}

function hasUnitSubscription(topicSysFlag: number): boolean {
  return (topicSysFlag & 2) !== 0;
}

function topicsByFlag(accepts: (topicSysFlag: number) => boolean): SteppedProcessor {
  return function* (request, _context, { routes }) {
    const body = yield* topicListText(routes.topicsByFlag(accepts));
    return done(request, { body });
  };
}

/** The topics named after clusters and brokers. Tools ask the broker at `brokerAddr` for the others. */
const systemTopics: Processor = (request, { listener }, { routes, views }) => {
  const brokers = routes.brokers().map((broker) => views.of(broker, listener));
  const names = brokers.flatMap(({ cluster, brokerName }) => [cluster, brokerName]);
  const [address] = brokers.flatMap(({ brokerAddrs }) => [...brokerAddrs.values()]);
  const body = encodeTopicList({ topicList: [...new Set(names)], brokerAddr: address ?? null });
  return done(request, { body });
};

const missingTopics: Processor = (request, _context, ports) => {
  const asked = ports.missingTopics?.list() ?? [];
  const missing = asked.filter(({ topic }) => ports.routes.lookup(topic) === null);
  return done(request, { body: encodeDiagnostics({ missingTopics: missing }) });
};

/** Routes and topics, for clients and tools. */
export const steppedRouteProcessors: Processors<SteppedProcessor> = [
  [RequestCode.GET_ROUTEINFO_BY_TOPIC, routeByTopic],
  [RequestCode.GET_BROKER_CLUSTER_INFO, clusterInfo],
  [RequestCode.GET_ALL_TOPIC_LIST_FROM_NAMESERVER, allTopics],
  [RequestCode.GET_TOPICS_BY_CLUSTER, topicsByCluster],
  [RequestCode.GET_UNIT_TOPIC_LIST, topicsByFlag((flag) => isUnit(flag))],
  [RequestCode.GET_HAS_UNIT_SUB_TOPIC_LIST, topicsByFlag((flag) => hasUnitSubscription(flag))],
  [
    RequestCode.GET_HAS_UNIT_SUB_UNUNIT_TOPIC_LIST,
    topicsByFlag((flag) => hasUnitSubscription(flag) && !isUnit(flag)),
  ],
];

export const routeProcessors: Processors<Processor> = [
  [RequestCode.GET_SYSTEM_TOPIC_LIST_FROM_NS, systemTopics],
  [RequestCode.LEDGERMQ_LIST_MISSING_TOPICS, missingTopics],
];
