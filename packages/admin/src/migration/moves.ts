import {
  GROUP_OPTIONS,
  hasPriorities,
  MESSAGE_TYPE,
  priorityLevelsOf,
  RESERVE_TIME,
  reserveTimeMs,
  TopicPerm,
  userSubject,
  type AclInfo,
  type SubscriptionGroupConfig,
  type TopicConfig,
  type UserInfo,
} from '@ledgermq/protocol';
import type { Direction, MigrationState, TopicRecord } from './state.ts';
import {
  endsOf,
  isAbandoned,
  isApplicationTopic,
  isAttached,
  knowsPriorities,
  namesIn,
  readersIn,
} from './survey.ts';
import type { BrokerSurvey, ClusterSurvey, Reader, Survey } from './survey.ts';

const { read: READ, write: WRITE } = TopicPerm;
/** The attributes that both clusters understand alike. */
const COPIED_ATTRIBUTES: readonly string[] = ['message.type'];

/** A topic on one broker. */
export interface Place {
  readonly broker: BrokerSurvey;
  /** Its permission now; null if it has to be created. */
  readonly perm: number | null;
  /** Its configuration while this cluster is in use. */
  readonly config: TopicConfig;
}

/** A topic on its way from one cluster to the other. */
export interface Move {
  readonly topic: string;
  readonly from: readonly Place[];
  readonly to: readonly Place[];
  /** Without the abandoned ones. */
  readonly readers: readonly Reader[];
  /** Whether consumers must not get the new queues before the old ones are drained. */
  readonly holds: boolean;
  /** Its entry in ORDER_TOPIC_CONFIG; null if the move needs none. */
  readonly orderConf: { readonly now: string | null; readonly final: string | null } | null;
}

/** `held`: producers use the new queues, and consumers still only the old ones. */
export type Phase = 'waiting' | 'held' | 'moved';

export type ConfigChange =
  | { readonly type: 'topic'; readonly broker: string; readonly config: TopicConfig }
  | { readonly type: 'orderConf'; readonly topic: string; readonly value: string | null };

/** The changes of a stage are made at the same time, and are in the routes before the next stage begins. */
export type Stages = readonly (readonly ConfigChange[])[];

/** Why the order of a topic matters; null if nothing says so. */
export function orderReason(
  topic: string,
  source: ClusterSurvey,
  readers: readonly Reader[],
  orderConf: string | null,
): string | null {
  const configs = source.brokers.flatMap(({ topics }) => topics.get(topic) ?? []);
  if (configs.some(({ order }) => order)) return 'order=true';
  if (configs.some(({ attributes }) => attributes['message.type'] === 'FIFO')) return 'message.type=FIFO';
  if (orderConf !== null) return 'ORDER_TOPIC_CONFIG';
  const orderly = readers.find((reader) => reader.orderly);
  return orderly === undefined ? null : `${orderly.group} consumes in order`;
}

/** Adds the brokers, topics and signs of order that the state does not have yet. What it has stays as it is. */
export function remember(state: MigrationState, survey: Survey): MigrationState {
  const { source, target } = endsOf(survey, state.direction);
  const records = new Map(state.topics.map((record) => [record.topic, record]));
  const ordered = new Set(state.ordered);
  const readersOf = readersIn(source);
  for (const topic of namesIn(source, ({ topics }) => topics.keys()).filter(isApplicationTopic)) {
    const known = records.get(topic);
    const record: TopicRecord = {
      topic,
      order: source.brokers.some(({ topics }) => topics.get(topic)?.order === true),
      orderConf: survey.orderConfs?.get(topic) ?? null,
      ...known,
      perms: permsOf(topic, new Map(known?.perms), source, target),
    };
    records.set(topic, record);
    const reason = orderReason(topic, source, readersOf(topic), record.orderConf);
    if (reason !== null && !state.unordered.includes(topic)) ordered.add(topic);
  }
  const names = ({ brokers }: ClusterSurvey): string[] => brokers.map(({ name }) => name);
  const brokers = { rocketmq: names(survey.rocketmq), ledgermq: names(survey.ledgermq) };
  return { ...state, brokers, topics: [...records.values()], ordered: [...ordered] };
}

function permsOf(
  topic: string,
  perms: Map<string, number>,
  source: ClusterSurvey,
  target: ClusterSurvey,
): [string, number][] {
  // On the way in, LedgerMQ may have the topic with the permission that an earlier rollback left.
  for (const { name, topics } of [...source.brokers, ...(target.name === 'RocketMQ' ? target.brokers : [])]) {
    const config = topics.get(topic);
    if (config !== undefined && !perms.has(name)) perms.set(name, config.perm);
  }
  const all = [...perms.values()].reduce((sum, perm) => sum | perm, 0);
  const isPlaced = target.brokers.some(({ name }) => perms.has(name));
  for (const { name, topics } of target.brokers) {
    if (!perms.has(name) && (!isPlaced || topics.has(topic))) perms.set(name, all);
  }
  return [...perms];
}

/** The recorded topics that still exist. */
export function movesOf(
  state: MigrationState,
  survey: Survey,
  direction: Direction = state.direction,
): Move[] {
  const { source, target } = endsOf(survey, direction);
  const readersOf = readersIn(source);
  const ordered = new Set(state.forced ? [] : state.ordered);
  return state.topics.flatMap((record): Move[] => {
    const { topic } = record;
    const from = placesOf(record, source, []);
    const to = placesOf(record, target, from);
    if (from.length + to.length === 0) return [];
    const isOpen = to.some(({ perm }) => can(perm, READ | WRITE));
    const holds = ordered.has(topic) && !isOpen && to.some(({ config }) => can(config.perm, READ | WRITE));
    const now = survey.orderConfs?.get(topic) ?? null;
    const needsConf = survey.orderConfs !== null && (holds || now !== null || record.orderConf !== null);
    const orderConf = needsConf ? { now, final: direction === 'back' ? record.orderConf : null } : null;
    const readers = readersOf(topic).filter(({ group }) => !isAbandoned(state, group, topic));
    return [{ topic, from, to, readers, holds, orderConf }];
  });
}

/** @param models where the topic is in the other cluster. New places together get at least as many queues, and each gets all levels. */
function placesOf(
  { topic, perms, order }: TopicRecord,
  side: ClusterSurvey,
  models: readonly Place[],
): Place[] {
  const wanted = new Map(perms);
  const brokers = side.brokers.filter(({ name }) => wanted.has(name));
  const total = models.reduce(
    (sum, { config }) => sum + Math.max(config.readQueueNums, config.writeQueueNums),
    0,
  );
  const levels = levelsIn(models);
  const queues = levels || Math.max(1, Math.ceil(total / brokers.length));
  const model = (models.find(({ config }) => hasPriorities(config.attributes)) ?? models[0])?.config;
  return brokers.flatMap((broker): Place[] => {
    const perm = wanted.get(broker.name) ?? 0;
    const config = broker.topics.get(topic);
    if (config !== undefined) return [{ broker, perm: config.perm, config: { ...config, perm, order } }];
    if (model === undefined) return [];
    const copied = Object.entries(model.attributes).filter(([name]) => COPIED_ATTRIBUTES.includes(name));
    // RocketMQ rejects the attribute unless it has tiered storage.
    const attributes = {
      ...((levels === 0 || knowsPriorities(broker)) && Object.fromEntries(copied)),
      ...(levels > 0 && knowsPriorities(broker) && { [MESSAGE_TYPE]: 'PRIORITY' }),
      ...(side.name === 'LedgerMQ' && retentionOf(models)),
    };
    const sizes = { readQueueNums: queues, writeQueueNums: queues };
    return [{ broker, perm: null, config: { ...model, ...sizes, perm, order, attributes } }];
  });
}

/** The most priority levels that the topic has in one of these places; 0 without priorities. */
export function levelsIn(places: readonly Place[]): number {
  return Math.max(0, ...places.map(({ config }) => priorityLevelsOf(config) ?? 0));
}

/** The attribute for the longest retention that the topic has in these places; none if that is the broker's. */
export function retentionOf(places: readonly Place[]): Readonly<Record<string, string>> {
  const msOf = ({ config }: Place): number => reserveTimeMs(config.attributes) ?? Number.MAX_VALUE;
  const attributes = places.toSorted((a, b) => msOf(b) - msOf(a))[0]?.config.attributes ?? {};
  return reserveTimeMs(attributes) === null ? {} : { [RESERVE_TIME]: attributes[RESERVE_TIME] ?? '' };
}

export function phaseOf(move: Move): Phase {
  if (switchStages(move).length > 0) return 'waiting';
  return move.holds ? 'held' : 'moved';
}

/** A move in the other direction has left queues that hold messages back. It must end before the topic can turn around. */
export function isHeldAtSource({ from }: Move): boolean {
  return from.some(({ perm, config }) => can(config.perm, READ) && can(perm, WRITE) && !can(perm, READ));
}

/**
 * Creates the new queues, closed to producers. Unless they hold, consumers can read them at once: a broadcasting consumer starts at
 * the end of a queue that it finds, so it must find it empty.
 *
 * @param isRouted false while clients cannot see the target. Queues that it has already are then closed too.
 */
export function prepareStages(move: Move, isRouted: boolean): Stages {
  const changes = move.to.flatMap((place) => {
    if (isRouted && can(place.perm, WRITE)) return [];
    const readable = !move.holds || (isRouted && can(place.perm, READ));
    return changeOf(place, readable ? ~WRITE : 0);
  });
  return changes.length === 0 ? [] : [changes];
}

/**
 * Moves the producers. A producer keeps a route for 30 s, and chooses the queue of a key by the whole list of writable queues. So for
 * an ordered topic it must see either all old queues or all new ones. An entry in ORDER_TOPIC_CONFIG replaces that list in one step.
 * Without one, the old queues close first: a route without writable queues is not kept.
 */
export function switchStages({ topic, from, to, holds, orderConf }: Move): Stages {
  const open = to.flatMap((place) => changeOf(place, holds ? ~READ : ~0));
  const close = from.flatMap((place) => changeOf(place, ~WRITE));
  if (orderConf === null) return (holds ? [close, open] : [open, close]).filter((stage) => stage.length > 0);
  const { now, final } = orderConf;
  const put = (value: string | null): ConfigChange[] => [{ type: 'orderConf', topic, value }];
  if (open.length + close.length === 0) return now === final ? [] : [put(final)];
  const old = queueList(from.filter(({ perm, broker }) => can(perm, WRITE) && isWritable(broker)));
  return [
    now === null && old !== null ? put(old) : [],
    open,
    put(final ?? queueList(to.filter(({ config }) => can(config.perm, WRITE)))),
    close,
    final === null ? put(null) : [],
  ].filter((stage) => stage.length > 0);
}

/** Lets consumers read the new queues. */
export function releaseStages({ to }: Move): Stages {
  return [to.flatMap((place) => changeOf(place, ~0))];
}

function changeOf({ broker, perm, config }: Place, mask: number): ConfigChange[] {
  const wanted = config.perm & mask;
  return perm === wanted ? [] : [{ type: 'topic', broker: broker.name, config: { ...config, perm: wanted } }];
}

/** The queues in the order in which clients sort those of a route. */
function queueList(places: readonly Place[]): string | null {
  const sorted = [...places].sort((a, b) => (a.broker.name < b.broker.name ? -1 : 1));
  return sorted.map(({ broker, config }) => `${broker.name}:${config.writeQueueNums}`).join(';') || null;
}

export function can(perm: number | null, bits: number): boolean {
  return ((perm ?? 0) & bits) === bits;
}

export function brokerPermissionOf({ settings }: BrokerSurvey): number {
  return Number(settings.get('brokerPermission') ?? READ | WRITE);
}

export function isWritable(broker: BrokerSurvey): boolean {
  return can(brokerPermissionOf(broker), WRITE);
}

/** Whether clients have routes to the cluster. */
export function isRouted({ name, brokers }: ClusterSurvey): boolean {
  return name === 'RocketMQ' || brokers.some(isAttached);
}

export interface Seed {
  readonly broker: string;
  readonly topic: string;
  readonly group: string;
  readonly queueId: number;
  readonly offset: number;
}

/** Offsets at the start of the new queues. Without them a consumer with CONSUME_FROM_LAST_OFFSET may start at their end. */
export function seedsOf({ topic, to, readers }: Move): Seed[] {
  return to.flatMap(({ broker, config }) =>
    readers
      .filter(({ group, broadcasting }) => !broadcasting && broker.groups.has(group))
      .flatMap(({ group }) => {
        const known = broker.offsets.get(topic)?.get(group);
        const firsts = new Map(broker.queues.get(topic)?.map((queue) => [queue.queueId, queue.minOffset]));
        return Array.from({ length: config.readQueueNums }, (_, queueId) => queueId)
          .filter((queueId) => known?.has(queueId) !== true)
          .map((queueId) => ({
            broker: broker.name,
            topic,
            group,
            queueId,
            offset: firsts.get(queueId) ?? 0,
          }));
      }),
  );
}

/** Consumers of the topic that are connected to its old brokers, but not to all new ones. */
export function missingMembers({ from, to, readers }: Move): string[] {
  return readers.flatMap(({ group }) => {
    const idsAt = ({ broker }: Place): readonly string[] => broker.members.get(group)?.clientIds ?? [];
    return [...new Set(from.flatMap(idsAt))]
      .filter((id) => to.some((place) => !idsAt(place).includes(id)))
      .map((id) => `${id} of ${group}`);
  });
}

/** The groups to create, with the configuration of the first broker that has them. RocketMQ gets only those that it lacks entirely. */
export function missingGroups(
  source: ClusterSurvey,
  target: ClusterSurvey,
): { readonly broker: string; readonly config: SubscriptionGroupConfig }[] {
  const configs = new Map(source.brokers.toReversed().flatMap(({ groups }) => [...groups]));
  return [...configs].flatMap(([group, config]) => {
    const lacking = target.brokers.filter(({ groups }) => !groups.has(group));
    if (target.name === 'RocketMQ' && lacking.length < target.brokers.length) return [];
    const { name: factorName } = GROUP_OPTIONS.priorityFactor;
    const factor = config.attributes[factorName];
    return lacking.map((broker) => {
      const attributes = factor !== undefined && knowsPriorities(broker) ? { [factorName]: factor } : {};
      return { broker: broker.name, config: { ...config, attributes } };
    });
  });
}

export function usersIn({ brokers }: ClusterSurvey): Map<string, UserInfo> {
  return new Map(
    brokers.toReversed().flatMap(({ users }) => (users ?? []).map((user) => [user.username ?? '', user])),
  );
}

/** The users and policies to create in LedgerMQ. It does not reveal passwords, so there is no way back for new users. */
export function missingAccess({ rocketmq, ledgermq }: Survey): {
  readonly users: readonly UserInfo[];
  readonly acls: readonly AclInfo[];
} {
  if (ledgermq.brokers.some(({ users }) => users === null)) return { users: [], acls: [] };
  const present = usersIn(ledgermq);
  const users = [...usersIn(rocketmq)].filter(
    ([name, { password }]) => !present.has(name) && password !== undefined,
  );
  const subjects = new Set([...present.keys(), ...users.map(([name]) => name)].map(userSubject));
  for (const { subject = '' } of ledgermq.brokers.flatMap(({ acls }) => acls)) subjects.delete(subject);
  const acls = rocketmq.brokers
    .flatMap((broker) => broker.acls)
    .filter(({ subject = '', policies }) => policies.length > 0 && subjects.delete(subject));
  return { users: users.map(([, user]) => user), acls };
}
