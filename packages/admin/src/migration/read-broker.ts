import { mapConcurrently } from '@ledgermq/client/internal';
import {
  asJsonObject,
  decodeAclInfos,
  decodeConsumerConnections,
  decodeGroupQueues,
  decodeKvTable,
  decodeOffsetHeader,
  decodePage,
  decodePropertiesText,
  decodeTopicStats,
  decodeUserInfos,
  GROUP_TABLE,
  isSystemGroup,
  isSystemTopic,
  jsonMembers,
  parseFastjson,
  queueNumbersFromJson,
  RequestCode,
  ResponseCode,
  RETIREMENT_STATUS,
  SystemTopic,
  topicConfigFromJson,
  TopicPerm,
  type JsonObject,
  type TopicConfig,
} from '@ledgermq/protocol';
import { CommandError } from '../errors.ts';
import { AT_ONCE, succeeded, type Side } from './side.ts';
import type { BrokerSurvey, Members, Offsets, QueueBounds } from './survey.ts';

/** RocketMQ commits for this group how far it has checked the half messages. */
const CHECKING_GROUP = 'CID_RMQ_SYS_TRANS';

export interface ReadOptions {
  /** Whether a topic is named after a broker or a cluster. */
  readonly isInternal: (topic: string) => boolean;
  /** Whether to read what only planning needs: the users, and whether consumers work in order, which they are asked. */
  readonly thorough: boolean;
}

/** Reads where messages go after where they come from, so that one that moves on meanwhile is rather counted twice than missed. */
export async function readBroker(side: Side, name: string, options: ReadOptions): Promise<BrokerSurvey> {
  const broker = new BrokerReader(side, name);
  const settings = decodePropertiesText(await broker.body(RequestCode.GET_BROKER_CONFIG));
  const offsets = await broker.offsets();
  const facts = decodeKvTable(await broker.body(RequestCode.GET_BROKER_RUNTIME_INFO));
  const isRocketMQ = !facts.has('nodeId');
  const waiting = isRocketMQ
    ? await waitingInRocketMQ(broker, settings, facts, offsets)
    : waitingInLedgerMQ(facts);
  const table = await broker.json(RequestCode.GET_ALL_TOPIC_CONFIG);
  const topics = jsonMembers(table, 'topicConfigTable')
    .filter(([topic]) => !isSystemTopic(topic) && !options.isInternal(topic))
    .filter(([topic]) => topic !== settings.get('msgTraceTopicName'))
    .map(([topic, value]) => [topic, asRouted(topicConfigFromJson(value, topic))] as const);
  const { rows } = decodePage(
    GROUP_TABLE,
    {},
    await broker.body(RequestCode.GET_ALL_SUBSCRIPTIONGROUP_CONFIG),
  );
  const groups = rows.filter(({ groupName }) => !isSystemGroup(groupName));
  const members = await mapConcurrently(groups, AT_ONCE, async ({ groupName }) => {
    const found = await broker.members(groupName, options.thorough);
    return found === null ? [] : [[groupName, found] as const];
  });
  const queues = await mapConcurrently(
    topics,
    AT_ONCE,
    async ([topic]) => [topic, await broker.queues(topic)] as const,
  );
  const mayHaveUsers = options.thorough && (!isRocketMQ || settings.get('authenticationEnabled') === 'true');
  return {
    name,
    settings,
    isRocketMQ,
    topics: new Map(topics),
    staticTopics: jsonMembers(table, 'topicQueueMappingDetailMap').map(([topic]) => topic),
    queues: new Map(queues),
    groups: new Map(groups.map((config) => [config.groupName, config])),
    offsets,
    members: new Map(members.flat()),
    ...waiting,
    ...(options.thorough &&
      !isRocketMQ && {
        schedules: await broker.schedules(),
        leasing: await broker.leasing(groups.map(({ groupName }) => groupName)),
      }),
    ...(mayHaveUsers ? await broker.access(!isRocketMQ, settings) : { users: null, acls: [] }),
  };
}

type Waiting = Pick<BrokerSurvey, 'timers' | 'openTransactions' | 'parkedTransactions'>;
type Texts = ReadonlyMap<string, string>;

function countIn(facts: Texts, name: string): number {
  const count = Number(facts.get(name) ?? 0);
  if (Number.isNaN(count))
    throw new CommandError(`a broker reports ${name}=${facts.get(name)}, which is no number`);
  // RocketMQ subtracts requests to cancel a message until they are due.
  return Math.abs(count);
}

function waitingInLedgerMQ(facts: Texts): Waiting {
  return {
    timers: countIn(facts, 'timerCongestNum') + countIn(facts, 'setAsideCount'),
    openTransactions: countIn(facts, 'openTransactions'),
    parkedTransactions: countIn(facts, 'parkedTransactions'),
  };
}

async function waitingInRocketMQ(
  broker: BrokerReader,
  settings: Texts,
  facts: Texts,
  offsets: BrokerSurvey['offsets'],
): Promise<Waiting> {
  const after = async (topic: string, queueId: number, offset: number): Promise<number> => {
    const { minOffset, maxOffset } = await broker.queue(topic, queueId);
    return Math.max(0, maxOffset - Math.max(minOffset, offset));
  };
  // A level is missing from the runtime information until it has delivered a message.
  const levels = (settings.get('messageDelayLevel') ?? '').split(' ').map((_, queueId) => {
    const [delivered = '0'] = facts.get(`scheduleMessageOffset_${queueId + 1}`)?.split(',') ?? [];
    return after(SystemTopic.SCHEDULE, queueId, Number(delivered));
  });
  const wheel = countIn(facts, 'timerCongestNum') + countIn(facts, 'timerOffsetBehind');
  // A half message that is still open when it is checked is stored again at the end of the queue.
  const checked = offsets.get(SystemTopic.HALF)?.get(CHECKING_GROUP)?.get(0) ?? 0;
  return {
    timers: (await Promise.all(levels)).reduce((sum, count) => sum + count, wheel),
    openTransactions: await after(SystemTopic.HALF, 0, checked),
    parkedTransactions: await after(SystemTopic.CHECK_MAX_TIME, 0, 0),
  };
}

function asRouted(config: TopicConfig): TopicConfig {
  return config.attributes['draining'] === 'true'
    ? { ...config, perm: config.perm & ~TopicPerm.write }
    : config;
}

class BrokerReader {
  readonly #side: Side;
  readonly #name: string;

  constructor(side: Side, name: string) {
    this.#side = side;
    this.#name = name;
  }

  async body(code: number): Promise<Buffer> {
    return (await this.#side.call(this.#name, code)).body;
  }

  async json(code: number): Promise<JsonObject> {
    return asJsonObject(parseFastjson(await this.body(code)), 'response');
  }

  async schedules(): Promise<number> {
    const { extFields } = await this.#side.call(this.#name, RequestCode.LEDGERMQ_GET_RETIREMENT);
    return RETIREMENT_STATUS.decode(extFields).schedules;
  }

  async leasing(groups: readonly string[]): Promise<string[]> {
    const found = await mapConcurrently(groups, AT_ONCE, async (consumerGroup) => {
      const { code, body } = await this.#side.ask(this.#name, RequestCode.LEDGERMQ_GET_GROUP_QUEUES, {
        consumerGroup,
      });
      return (
        code === ResponseCode.SUCCESS && decodeGroupQueues(body).queues.some(({ leases }) => leases?.active)
      );
    });
    return groups.filter((_, at) => found[at]);
  }

  async offsets(): Promise<BrokerSurvey['offsets']> {
    const table = new Map<string, Map<string, Offsets>>();
    for (const [key, value] of jsonMembers(
      await this.json(RequestCode.GET_ALL_CONSUMER_OFFSET),
      'offsetTable',
    )) {
      const [topic = '', group = ''] = key.split('@');
      const offsets = jsonMembers({ value }, 'value').map(
        ([id, offset]) => [Number(id), Number(offset)] as const,
      );
      table.set(topic, (table.get(topic) ?? new Map<string, Offsets>()).set(group, new Map(offsets)));
    }
    return table;
  }

  async queues(topic: string): Promise<QueueBounds[]> {
    const response = await this.#side.ask(this.#name, RequestCode.GET_TOPIC_STATS_INFO, { topic });
    if (response.code === ResponseCode.TOPIC_NOT_EXIST) return [];
    const { queues } = decodeTopicStats(succeeded(this.#name, response).body);
    return queues.map(({ queue, minOffset, maxOffset }) => ({
      queueId: queue.queueId,
      minOffset,
      maxOffset,
    }));
  }

  /** Also of a topic that the broker has no configuration for. */
  async queue(topic: string, queueId: number): Promise<QueueBounds> {
    const offset = async (code: number): Promise<number> => {
      const { extFields } = await this.#side.call(this.#name, code, { topic, queueId: String(queueId) });
      return extFields['offset'] === '-1' ? 0 : decodeOffsetHeader(extFields).offset;
    };
    const maxOffset = await offset(RequestCode.GET_MAX_OFFSET);
    return { queueId, maxOffset, minOffset: maxOffset === 0 ? 0 : await offset(RequestCode.GET_MIN_OFFSET) };
  }

  /** Null without members. */
  async members(consumerGroup: string, thorough: boolean): Promise<Members | null> {
    const response = await this.#side.ask(this.#name, RequestCode.GET_CONSUMER_CONNECTION_LIST, {
      consumerGroup,
    });
    if (response.code === ResponseCode.CONSUMER_NOT_ONLINE) return null;
    const group = decodeConsumerConnections(succeeded(this.#name, response).body);
    const clientIds = [...group.connections].map(({ clientId }) => clientId);
    const [first] = clientIds;
    if (first === undefined) return null;
    const topics = [...group.subscriptions].map(({ topic }) => topic);
    const broadcasting = group.messageModel === 'BROADCASTING';
    const offsets = new Map<string, Offsets[]>();
    for (const topic of broadcasting ? topics : [])
      offsets.set(topic, await this.#memberOffsets(consumerGroup, topic, clientIds));
    const orderly = thorough && (await this.#isOrderly(consumerGroup, first));
    return { clientIds, topics, broadcasting, pop: group.consumeType === 'CONSUME_POP', orderly, offsets };
  }

  /** LedgerMQ refuses to list users if it has no access control. */
  async access(isLedgerMQ: boolean, settings: Texts): Promise<Pick<BrokerSurvey, 'users' | 'acls'>> {
    const response = await this.#side.ask(this.#name, RequestCode.AUTH_LIST_USER);
    if (isLedgerMQ && response.code !== ResponseCode.SUCCESS) return { users: null, acls: [] };
    const users = decodeUserInfos(succeeded(this.#name, response).body);
    // RocketMQ can authenticate without authorizing.
    if (!isLedgerMQ && settings.get('authorizationEnabled') !== 'true') return { users, acls: [] };
    return { users, acls: decodeAclInfos(await this.body(RequestCode.AUTH_LIST_ACL)) };
  }

  /** A member that does not answer has consumed nothing, as far as anyone knows. */
  async #memberOffsets(group: string, topic: string, clientIds: readonly string[]): Promise<Offsets[]> {
    const code = RequestCode.INVOKE_BROKER_TO_GET_CONSUMER_STATUS;
    const response = await this.#side.ask(this.#name, code, { topic, group });
    if (response.code !== ResponseCode.SUCCESS) return [];
    const table = Object.fromEntries(
      jsonMembers(asJsonObject(parseFastjson(response.body), 'status'), 'consumerTable'),
    );
    return clientIds.map((id) => {
      const own = queueNumbersFromJson(table, id).filter(([{ brokerName }]) => brokerName === this.#name);
      return new Map(own.map(([{ queueId }, offset]) => [queueId, offset]));
    });
  }

  async #isOrderly(consumerGroup: string, clientId: string): Promise<boolean> {
    const header = { consumerGroup, clientId, jstackEnable: 'false' };
    const { code, body } = await this.#side.ask(this.#name, RequestCode.GET_CONSUMER_RUNNING_INFO, header);
    // The rest of the text differs between clients, and is not always JSON.
    return code === ResponseCode.SUCCESS && /"PROP_CONSUME_?ORDERLY"\s*:\s*"?true/.test(body.toString());
  }
}
