import type { Clock, TimerHandle } from '@ledgermq/platform';
import {
  deduplicationWindowMs,
  encodeTopicDigest,
  hasPriorities,
  isRetryTopic,
  isSystemTopic,
  routedWriteQueues,
  staysInOneBrokerGroup,
  type DataVersion,
  type TopicConfig,
  type TopicShare,
} from '@ledgermq/protocol';
import type { HostedReplica } from '../replica/hosted-replica.ts';
import type { ClusterState } from './cluster-state.ts';

export interface TopicsReporterPorts {
  readonly state: Pick<ClusterState, 'topology' | 'state'>;
  readonly replica: Pick<HostedReplica, 'brokerName' | 'clusterVersion' | 'leadership' | 'topics'>;
  readonly incarnation: number;
  readonly brokerPermission: () => number;
  readonly clock: Pick<Clock, 'setTimer' | 'clearTimer'>;
}

/** With more, the digest would not fit into a fact. */
const TOPICS_MAX = 2_000;
const DIGEST_CHARS_MAX = 15_500;
/** A digest reads all topics, and every node saves each fact. So the changes beyond this number in a period share one. */
const CHANGES_PER_PERIOD = 10;
const PERIOD_MS = 1_000;

/** Keeps a digest of a master's topics in the cluster's state, from which the other broker groups know them while it is down. */
export class TopicsReporter {
  readonly #ports: TopicsReporterPorts;
  #period: TimerHandle | null = null;
  #changesLeft = CHANGES_PER_PERIOD;
  #latest: {
    readonly version: DataVersion;
    readonly permission: number;
    readonly digest: string | null;
  } | null = null;
  #stopped = false;

  constructor(ports: TopicsReporterPorts) {
    this.#ports = ports;
  }

  /** Must be called after a change of role, of the topics, or of the state. */
  look(): void {
    const { state, replica, incarnation, clock } = this.#ports;
    const name = replica.brokerName;
    if (this.#changesLeft === 0 || this.#stopped) return;
    if (!replica.leadership.current().leading) return;
    const { topology } = state;
    if (topology.group(name)?.incarnation !== incarnation) return;
    const known = this.#latest;
    const digest = topology.groups.length < 2 ? null : this.#digest();
    const isNews = digest !== topology.topicDigest(name);
    if (!isNews && this.#latest === known) return;
    this.#changesLeft -= 1;
    this.#period ??= clock.setTimer(PERIOD_MS, () => {
      this.#period = null;
      this.#changesLeft = CHANGES_PER_PERIOD;
      this.look();
    });
    if (isNews) state.state([{ kind: 'topics', name, incarnation, digest }]);
  }

  stop(): void {
    this.#stopped = true;
    if (this.#period !== null) this.#ports.clock.clearTimer(this.#period);
  }

  #digest(): string | null {
    const { replica, brokerPermission } = this.#ports;
    const [version, permission] = [replica.topics.dataVersion, brokerPermission()];
    if (this.#latest?.version !== version || this.#latest.permission !== permission)
      this.#latest = { version, permission, digest: digestOf(replica.topics.all(), permission) };
    return this.#latest.digest;
  }
}

function digestOf(all: Iterable<TopicConfig>, brokerPermission: number): string | null {
  const topics: TopicConfig[] = [];
  for (const config of all)
    if (
      !isSystemTopic(config.topicName) &&
      !isRetryTopic(config.topicName) &&
      topics.push(config) > TOPICS_MAX
    )
      return null;
  const shares = topics.map((config): [string, TopicShare] => {
    const writeQueues = routedWriteQueues({ ...config, perm: config.perm & brokerPermission });
    return [config.topicName, { writeQueues, isDeclared: writeQueues > 0 && isDeclared(config) }];
  });
  const digest = encodeTopicDigest(shares);
  return digest.length > DIGEST_CHARS_MAX ? null : digest;
}

function isDeclared({ attributes }: TopicConfig): boolean {
  return (
    staysInOneBrokerGroup(attributes) ||
    hasPriorities(attributes) ||
    deduplicationWindowMs(attributes) !== null
  );
}
