import { Administration, Cluster } from '@ledgermq/client/internal';
import { retryUntil, ROCKETMQ_NAMESRV, RocketMQServers as Servers } from '@ledgermq/harness';
import {
  defaultSubscriptionGroup,
  plainTopic,
  TopicPerm,
  type SubscriptionGroupConfig,
} from '@ledgermq/protocol';
import { librariesOf, mavenProject, SERVER_JVM_OPTIONS } from './processes.ts';

export const ROCKETMQ_PROJECT: string = mavenProject('grpc');
export const HOST = '127.0.0.1';
export const NAMESRV: string = ROCKETMQ_NAMESRV;
export const BROKER_NAME = 'broker-a';
const READY_MS_MAX = 60_000;

/** The servers of RocketMQ 5.3.3 for one broker group, which acknowledges what two of three replicas have. */
export class RocketMQServers extends Servers {
  constructor(directory: string) {
    super({
      directory,
      jvmOptions: [...SERVER_JVM_OPTIONS, '-cp', librariesOf(ROCKETMQ_PROJECT)],
      broker: { brokerName: BROKER_NAME, totalReplicas: 3, inSyncReplicas: 2 },
    });
  }
}

/**
 * Creates a topic and a consumer group of the same name, in RocketMQ or LedgerMQ. Waits for the broker groups to register.
 *
 * @param attributes the slaves of RocketMQ 5.3.3 may fail to copy a topic that has any (apache/rocketmq#9804)
 */
export async function createTopicAndGroup(
  namesrvAddr: string,
  name: string,
  queuesPerGroup: number,
  brokerNames: readonly string[] = [BROKER_NAME],
  attributes: Readonly<Record<string, string>> = {},
  group: Partial<SubscriptionGroupConfig> = {},
): Promise<void> {
  const { cluster, topics, groups } = new Administration(new Cluster(namesrvAddr.split(';')));
  const plain = plainTopic(name, queuesPerGroup, TopicPerm.read | TopicPerm.write);
  const config = { ...plain, attributes };
  const create = async (): Promise<true> => {
    cluster.forgetInfo();
    const { brokerAddrTable } = await cluster.info();
    // A slave of RocketMQ would accept the topic, and then lose it to the configuration of its master.
    if (!brokerNames.every((brokerName) => brokerAddrTable.get(brokerName)?.brokerAddrs.has(0)))
      throw new Error('a broker group has no master');
    await topics.put(
      brokerNames.map((brokerName) => ({ brokerName, config })),
      Object.keys(attributes),
    );
    for (const brokerName of brokerNames)
      await groups.replace({ brokerName, config: { ...defaultSubscriptionGroup(name), ...group } });
    return true;
  };
  try {
    await retryUntil(create, `the topic ${name} exists`, READY_MS_MAX);
  } finally {
    cluster.close();
  }
}
