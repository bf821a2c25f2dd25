import {
  AccessDeniedException,
  ELECTION_MS,
  MQError,
  refusalBy,
  type Cluster,
} from '@ledgermq/client/internal';
import {
  decodeKvTable,
  decodePropertiesText,
  decodeTopicRoute,
  encodeCreateTopicHeader,
  encodePropertiesText,
  encodeSubscriptionGroup,
  encodeUpdateConsumerOffsetHeader,
  MASTER_ID,
  ONLY_CHECKS,
  ORDER_TOPIC_NAMESPACE,
  RequestCode,
  ResponseCode,
  SystemTopic,
  TopicPerm,
  type QueueData,
  type RemotingCommand,
  type SubscriptionGroupConfig,
  type TopicConfig,
} from '@ledgermq/protocol';
import { CommandError } from '../errors.ts';
import { can, type Seed } from './moves.ts';
import type { BrokerSurvey, SideName } from './survey.ts';

type Header = Readonly<Record<string, string>>;

/** How many requests of one kind a broker gets at once. */
export const AT_ONCE = 16;

/** Requests to the brokers of one cluster. They go to masters only: RocketMQ's slaves would answer from older data. */
export class Side {
  readonly name: SideName;
  readonly cluster: Cluster;

  constructor(name: SideName, cluster: Cluster) {
    this.name = name;
    this.cluster = cluster;
  }

  /** Returns the response, whatever its code. */
  async ask(broker: string, code: number, header: Header = {}, body?: Buffer): Promise<RemotingCommand> {
    const options = { masterOnly: true, retryMs: ELECTION_MS, timeoutMs: ELECTION_MS };
    try {
      return await this.cluster.askBroker(
        broker,
        code,
        header,
        body === undefined ? options : { ...options, body },
      );
    } catch (error) {
      if (this.name === 'LedgerMQ' || !(error instanceof MQError)) throw error;
      throw rocketMQFailure(error);
    }
  }

  async call(broker: string, code: number, header: Header = {}, body?: Buffer): Promise<RemotingCommand> {
    return succeeded(broker, await this.ask(broker, code, header, body));
  }

  /**
   * Gives a topic this permission in routes. RocketMQ accepts sends whatever the permission, which keeps producers with an older
   * route working. LedgerMQ does so for a topic that is draining.
   */
  async putTopic(broker: BrokerSurvey, config: TopicConfig): Promise<void> {
    const before = broker.topics.get(config.topicName);
    const wasDraining = before?.attributes['draining'] === 'true';
    const acceptedSends = wasDraining || can(before?.perm ?? null, TopicPerm.write);
    const draining = !broker.isRocketMQ && acceptedSends && !can(config.perm, TopicPerm.write);
    const attributes = [
      ...(before === undefined ? Object.entries(config.attributes) : []),
      ...(draining || wasDraining ? [['draining', String(draining)]] : []),
    ].map(([name, value]) => `+${name}=${value}`);
    const header = encodeCreateTopicHeader({
      ...config,
      topic: config.topicName,
      defaultTopic: SystemTopic.AUTO_CREATE_KEY,
      perm: draining ? config.perm | TopicPerm.write : config.perm,
      attributes: attributes.join(',') || null,
      force: null,
    });
    await this.call(broker.name, RequestCode.UPDATE_AND_CREATE_TOPIC, header);
  }

  async putGroup(broker: string, config: SubscriptionGroupConfig): Promise<void> {
    const changes = Object.entries(config.attributes).map(([name, value]) => [`+${name}`, value] as const);
    const body = encodeSubscriptionGroup({ ...config, attributes: Object.fromEntries(changes) });
    await this.call(broker, RequestCode.UPDATE_AND_CREATE_SUBSCRIPTIONGROUP, {}, body);
  }

  async putOffset({ broker, topic, group, queueId, offset }: Seed): Promise<void> {
    const place = { consumerGroup: group, topic, queueId, brokerName: broker };
    const header = encodeUpdateConsumerOffsetHeader({ ...place, commitOffset: offset, clientId: null });
    await this.call(broker, RequestCode.UPDATE_CONSUMER_OFFSET, header);
  }

  /** LedgerMQ replicates a setting. Each replica of RocketMQ has its own, and the master comes last because surveys read it. */
  async putSetting(broker: BrokerSurvey, name: string, value: string): Promise<void> {
    const body = encodePropertiesText(new Map([[name, value]]));
    const code = RequestCode.UPDATE_BROKER_CONFIG;
    const replicas = (await this.cluster.info()).brokerAddrTable.get(broker.name)?.brokerAddrs ?? [];
    for (const [id, address] of broker.isRocketMQ ? replicas : []) {
      if (id !== MASTER_ID) succeeded(address, await this.cluster.askServer(address, code, {}, body));
    }
    await this.call(broker.name, code, {}, body);
  }
}

/** RocketMQ's name servers, from which all clients have their routes. They share nothing, so each one is asked. */
export class NameServers {
  readonly #cluster: Cluster;
  readonly #addresses: readonly string[];

  constructor(cluster: Cluster, addresses: readonly string[]) {
    this.#cluster = cluster;
    this.#addresses = addresses;
  }

  /** See `Survey.orderConfs`. */
  async orderConfs(): Promise<Map<string, string> | null> {
    const settings = await this.#askAll(RequestCode.GET_NAMESRV_CONFIG, {});
    if (settings.every(({ body }) => decodePropertiesText(body).get('orderMessageEnable') !== 'true'))
      return null;
    const header = { namespace: ORDER_TOPIC_NAMESPACE };
    const tables = await this.#askAll(
      RequestCode.GET_KVLIST_BY_NAMESPACE,
      header,
      ResponseCode.QUERY_NOT_FOUND,
    );
    return new Map(
      tables.flatMap(({ code, body }) => (code === ResponseCode.SUCCESS ? [...decodeKvTable(body)] : [])),
    );
  }

  async putOrderConf(topic: string, value: string | null): Promise<void> {
    const header = { namespace: ORDER_TOPIC_NAMESPACE, key: topic };
    if (value === null) await this.#askAll(RequestCode.DELETE_KV_CONFIG, header);
    else await this.#askAll(RequestCode.PUT_KV_CONFIG, { ...header, value });
  }

  /** For each name server, the queues of the brokers that have a master. */
  async routesOf(topic: string): Promise<QueueData[][]> {
    const answers = await this.#askAll(
      RequestCode.GET_ROUTEINFO_BY_TOPIC,
      { topic, [ONLY_CHECKS]: 'true' },
      ResponseCode.TOPIC_NOT_EXIST,
    );
    return answers.map(({ code, body }) => {
      if (code !== ResponseCode.SUCCESS) return [];
      const { queueDatas, brokerDatas } = decodeTopicRoute(body);
      return queueDatas.filter(({ brokerName }) =>
        brokerDatas.some((data) => data.brokerName === brokerName && data.brokerAddrs.has(MASTER_ID)),
      );
    });
  }

  #askAll(code: number, header: Header, absent?: number): Promise<RemotingCommand[]> {
    return Promise.all(
      this.#addresses.map(async (address) => {
        const response = await this.#cluster.askServer(address, code, header);
        return response.code === absent ? response : succeeded(address, response);
      }),
    );
  }
}

export function succeeded(server: string, response: RemotingCommand): RemotingCommand {
  if (response.code !== ResponseCode.SUCCESS) throw refusalBy(server, response);
  return response;
}

/** The usual remedies of the command line are those for LedgerMQ. */
export function rocketMQFailure(error: MQError): CommandError {
  const remedy =
    error instanceof AccessDeniedException
      ? 'give the keys of a Super user with --from-credentials'
      : 'check that it runs, and the --from options';
  return new CommandError(`RocketMQ: ${error.message}; ${remedy}`, { cause: error });
}
