// Job features in a topic whose owner has chosen no placement. See docs/decisions/0109-job-features-are-exact-or-refused.md.
import { isDeepStrictEqual } from 'node:util';
import {
  allLimitsOf,
  isSystemTopic,
  limitsIn,
  PLACEMENT,
  routedWriteQueues,
  type SubscriptionGroupConfig,
  type TopicConfig,
  type TopicRouteData,
} from '@ledgermq/protocol';
import { Since } from '../../machine/cluster-version.ts';
import type { GroupPort } from '../../replica/group-port.ts';
import { refused, type Refusal } from '../common/refusal.ts';
import type { ServiceContext } from '../common/service-context.ts';
import type { ServedTopics } from './served-topics.ts';

interface PlacementParts {
  readonly topics: Pick<ServedTopics, 'isChanging'>;
  /** See `TopicAnnouncer`. */
  readonly announcer: {
    announce(done: () => void): void;
    routeOf?(topic: string): Promise<TopicRouteData | null>;
  };
}

/** The least time between two questions to the name servers about one topic. */
const LOOK_MS = 5_000;
const LOOKED_MAX = 10_000;

/** Keeps a topic that uses a job feature in this broker group if no other has it, and refuses the feature if one has. */
export class JobPlacement {
  readonly #context: ServiceContext;
  readonly #parts: PlacementParts;
  /** The monotonic time of the last question about each topic. */
  readonly #lookedAt = new Map<string, number>();

  constructor(context: ServiceContext, parts: PlacementParts) {
    this.#context = context;
    this.#parts = parts;
  }

  /** Notes that a topic uses a job feature. If it is only here, it gets the placement `single`, so that it is never spread by accident. */
  use(topic: string): void {
    const { replica, siblings, clock } = this.#context;
    if (withoutPlacement(replica, topic) === null) return;
    const now = clock.monotonic();
    if (now - (this.#lookedAt.get(topic) ?? -Infinity) < LOOK_MS) return;
    if (this.#lookedAt.size >= LOOKED_MAX) this.#lookedAt.clear();
    this.#lookedAt.set(topic, now);
    // Digests know the broker groups that are down, and name servers those that do not belong to this cluster.
    if ((siblings?.sharesOf?.(topic).length ?? 0) > 0) return;
    void this.#parts.announcer.routeOf?.(topic).then((route) => {
      if (route?.queueDatas.length === 1 && route.queueDatas[0]?.brokerName === replica.brokerName)
        this.#keepHere(topic);
    });
  }

  /** Null if a message may use a feature that each broker group applies by itself. @param features such as "priorities" */
  sendRefusal(config: TopicConfig, features: string): Refusal | null {
    this.use(config.topicName);
    return this.spreadRefusal(config, features);
  }

  /** As `sendRefusal`, without an effect on the topic. */
  spreadRefusal({ topicName, attributes }: TopicConfig, features: string): Refusal | null {
    if (PLACEMENT in attributes) return null;
    const { replica, siblings, retiring } = this.#context;
    // The applications of the previous release go on until the upgrade is finalized.
    if (replica.clusterVersion < Since.SPREAD_REFUSES_JOBS || retiring()) return null;
    const shares = siblings?.sharesOf?.(topicName) ?? [];
    return shares.some(({ writeQueues, isRetiring }) => writeQueues > 0 && !isRetiring)
      ? refused('message-illegal', spreadRemark(topicName, features))
      : null;
  }

  #keepHere(topicName: string): void {
    const { replica, leadership, logger } = this.#context;
    const { topics, announcer } = this.#parts;
    const known = withoutPlacement(replica, topicName);
    // The command holds the whole topic, so it would undo a change that is under way.
    if (known === null || topics.isChanging(topicName) || !leadership.current().leading) return;
    const topic = { ...known, attributes: { ...known.attributes, [PLACEMENT]: 'single' } };
    replica.proposer.propose({ type: 'putTopic', topic, autoCreate: false, creator: '' }, ({ type }) => {
      if (type !== 'applied') return;
      logger.info('a topic uses a job feature, and stays in this broker group', { topic: topicName });
      announcer.announce(() => {});
    });
  }
}

/** Null if a consumer group may have these limits. Those that it has already may be divided anew. */
export function limitsRefusal(
  replica: GroupPort,
  group: SubscriptionGroupConfig,
  before: SubscriptionGroupConfig | undefined,
): Refusal | null {
  for (const [topic, { concurrency, rate, parts }] of allLimitsOf(group)) {
    const [config, old] = [withoutPlacement(replica, topic), limitsIn(before, topic)];
    if (parts === 1 || config === null || routedWriteQueues(config) === 0) continue;
    if (!isDeepStrictEqual([concurrency, rate], [old?.concurrency, old?.rate]))
      return refused('parameter-illegal', spreadRemark(topic, 'the limits of a consumer group'));
  }
  return null;
}

/** Null unless this is a topic of an application, and has no placement. */
function withoutPlacement({ topics }: GroupPort, topic: string): TopicConfig | null {
  const config = topics.get(topic);
  if (config === undefined || PLACEMENT in config.attributes) return null;
  return isSystemTopic(topic) || topic.startsWith('%') ? null : config;
}

function spreadRemark(topic: string, features: string): string {
  return (
    `${topic} is in several broker groups, and ${features} are exact only in one. Move it with ` +
    `ensureTopic('${topic}', { oneBrokerGroup: true }) or \`ledgermq topics update ${topic} --one-broker-group\`; ` +
    'or accept that each broker group applies them separately, with oneBrokerGroup: false or --no-one-broker-group'
  );
}
