import {
  AccessError,
  entryText,
  parseSubject,
  type State,
  type Subject,
  type UserDirectory,
} from '@ledgermq/access';
import {
  BY_OPERATOR,
  decodeAclInfo,
  decodeEndTransactionHeader,
  DLQ_TOPIC_PREFIX,
  namedResources,
  parseOffsetMsgId,
  readInt,
  readOffset,
  readText,
  REPLAY_HEADER,
  RESENT_LETTERS,
  type BrokerRequest,
  type BrokerRequestName,
  type RemotingCommand,
} from '@ledgermq/protocol';
import { changeableSettings } from '@ledgermq/settings';
import { scheduleBytes } from '../../machine/tables/schedules.ts';
import { fateOf } from '../../machine/tables/transaction-fate.ts';
import type { GroupPort } from '../../replica/group-port.ts';
import { deletedLettersIn } from '../../service/topics/deleted-letters.ts';
import { storedMessages } from '../../service/topics/topic-details.ts';

export interface SubjectSources {
  readonly group: Pick<
    GroupPort,
    'topics' | 'groups' | 'offsets' | 'transactions' | 'logRange' | 'tables' | 'queues'
  >;
  readonly users: Pick<UserDirectory, 'find'>;
  readonly cluster: string;
  /** The settings in force, as GET_BROKER_CONFIG returns them. */
  readonly settings: () => ReadonlyMap<string, string>;
}

type Finder = (command: RemotingCommand, sources: SubjectSources) => readonly Subject[];

/** The offsets of a group are read in one event-loop iteration. Topics beyond this number of queues are left out. */
const OFFSETS_MAX = 10_000;

const namedUser: Finder = ({ extFields }, { users }) => [user(extFields['username']?.trim() ?? '', users)];

const aclSubject: Finder = ({ extFields, body }, { users }) => {
  try {
    return [user(parseSubject(extFields['subject']?.trim() || (decodeAclInfo(body).subject ?? '')), users)];
  } catch (error) {
    if (error instanceof AccessError) return [];
    throw error;
  }
};

const retirement: Finder = (_command, { cluster, group: { tables } }) => [
  {
    resource: `Cluster:${cluster}`,
    read: () => ({ closed: tables.retirement.closed, timers: tables.waiting.size }),
  },
];

/** Its message is left out. A change of that shows in the revision. */
const schedule: Finder = ({ extFields }, { group: { tables } }) => {
  const named = { topic: readText(extFields, 'topic'), name: readText(extFields, 'name') };
  const read = (): State => {
    const found = tables.schedules.get(named);
    if (found === undefined) return null;
    const { cron, everyMs, timeZone, catchUpMs, skipsOutage, paused, movingTo, revision } = found;
    return {
      ...{
        cron: cron || null,
        everyMs: everyMs || null,
        timeZone,
        catchUpMs,
        afterOutage: skipsOutage ? 'none' : 'one',
      },
      ...{ paused, movingTo: movingTo || null, messageBytes: scheduleBytes(found), revision },
    };
  };
  return [{ resource: `Schedule:${named.topic}/${named.name}`, read }];
};

/** For the requests that change something other than the configuration of the topics and groups in their descriptor. */
const FINDERS: Partial<Record<BrokerRequestName, Finder>> = {
  INVOKE_BROKER_TO_RESET_OFFSET: ({ extFields }, { group }) => [
    offsets(readText(extFields, 'group'), [readText(extFields, 'topic')], group),
  ],
  // The copies follow in other requests, so the selection stands for the state.
  LEDGERMQ_BEGIN_REPLAY({ extFields }) {
    const { consumerGroup, ...replay } = REPLAY_HEADER.decode(extFields);
    return [stated(`Group:${consumerGroup}`, { replay: null }, { replay })];
  },
  CLONE_GROUP_OFFSET({ extFields }, { group }) {
    const topic = extFields['topic'] ?? '';
    const topics = topic === '' ? [...group.offsets.topicsOf(readText(extFields, 'srcGroup'))] : [topic];
    return [offsets(readText(extFields, 'destGroup'), topics, group)];
  },
  END_TRANSACTION: ({ extFields }, { group }) => [
    transaction(decodeEndTransactionHeader(extFields).commitLogOffset, group),
  ],
  RESUME_CHECK_HALF_MESSAGE: ({ extFields }, { group }) => [
    transaction(parseOffsetMsgId(readText(extFields, 'msgId')).offset, group),
  ],
  LEDGERMQ_DELETE_LETTERS({ extFields }, { group }) {
    const topic = readText(extFields, 'topic');
    const queueId = readInt(extFields, 'queueId');
    const read = (): State => ({
      minOffset: group.queues.bounds(topic, queueId)?.minOffset ?? 0,
      deletedLetters: deletedLettersIn(group, topic),
    });
    return [{ resource: `Topic:${topic}`, read }];
  },
  LEDGERMQ_PURGE_TOPIC({ extFields }, { group }) {
    const topic = readText(extFields, 'topic');
    const read = (): State => ({
      messages: storedMessages(group, topic),
      purgedBefore: group.tables.topics.purgedBefore(topic),
    });
    return [{ resource: `Topic:${topic}`, read }];
  },
  // The next entries may end other timers, and only the index knows this one, so the action stands for the state.
  LEDGERMQ_END_TIMER: ({ extFields }) => [
    stated(
      `Timer:${readOffset(extFields, 'offset')}`,
      { state: 'waiting' },
      { state: extFields['action'] === 'cancel' ? 'cancelled' : 'delivered' },
    ),
  ],
  LEDGERMQ_DROP_FILTER({ extFields }, { group: { tables } }) {
    const [group, topic] = [readText(extFields, 'group'), readText(extFields, 'topic')];
    const read = (): State => ({
      filters: {
        [topic]: tables.subscriptions.get(group, topic)?.interests.map(({ expression }) => expression) ?? [],
      },
      queuesWithOffsets: { [topic]: tables.offsets.queueCount(group, topic) },
    });
    return [{ resource: `Group:${group}`, read }];
  },
  // Resent letters are ordinary sends, so only their sender can count them.
  UNLOCK_BATCH_MQ(command) {
    const topic = firstTopicOf(command);
    return [
      stated(
        `Topic:${topic}`,
        { resentLetters: 0 },
        { resentLetters: readOffset(command.extFields, RESENT_LETTERS) },
      ),
    ];
  },
  UPDATE_BROKER_CONFIG(_command, { cluster, settings }) {
    const read = (): State => {
      const all = settings();
      return Object.fromEntries(changeableSettings.map((name) => [name, all.get(name)]));
    };
    return [{ resource: `Cluster:${cluster}`, read }];
  },
  DELETE_EXPIRED_COMMITLOG: (_command, { cluster, group }) => [
    { resource: `Cluster:${cluster}`, read: () => ({ logStartAddress: group.logRange().start }) },
  ],
  LEDGERMQ_CLOSE_BROKER: retirement,
  LEDGERMQ_TAKE_TIMERS: retirement,
  LEDGERMQ_ACCEPT_MOVED: retirement,
  LEDGERMQ_RELEASE_MOVED: retirement,
  LEDGERMQ_PUT_SCHEDULE: schedule,
  LEDGERMQ_DELETE_SCHEDULE: schedule,
  LEDGERMQ_MOVE_SCHEDULE: schedule,
  AUTH_CREATE_USER: namedUser,
  AUTH_UPDATE_USER: namedUser,
  AUTH_DELETE_USER: namedUser,
  AUTH_CREATE_ACL: aclSubject,
  AUTH_UPDATE_ACL: aclSubject,
  AUTH_DELETE_ACL: aclSubject,
};

/** What an administrative request may change. @throws ProtocolError if it cannot be read */
export function subjectsOf(
  { name, needs }: BrokerRequest,
  command: RemotingCommand,
  sources: SubjectSources,
): readonly Subject[] {
  const finder = FINDERS[name];
  if (finder !== undefined) return finder(command, sources);
  const { topics, groups } = sources.group;
  const named = namedResources(command);
  return (typeof needs === 'string' ? [] : needs).flatMap(({ on, field }): Subject[] => {
    if (on === 'cluster') return [{ resource: `Cluster:${sources.cluster}`, read: () => ({}) }];
    const names = field === null ? [] : [...new Set(named(field))];
    if (on === 'topic')
      return names.map((one) => ({ resource: `Topic:${one}`, read: () => topics.get(one) ?? null }));
    if (on === 'group')
      return names.map((one) => ({ resource: `Group:${one}`, read: () => groups.get(one) ?? null }));
    return [];
  });
}

/** Whether a request that applications also send comes from an administrator. */
export function isByOperator(
  { name }: BrokerRequest,
  command: RemotingCommand,
  group: SubjectSources['group'],
): boolean {
  if (name === 'END_TRANSACTION') return isOperatorsDecision(command, group);
  if (name !== 'UNLOCK_BATCH_MQ' || command.extFields[RESENT_LETTERS] === undefined) return false;
  return firstTopicOf(command).startsWith(DLQ_TOPIC_PREFIX);
}

function firstTopicOf(command: RemotingCommand): string {
  const [topic = ''] = namedResources(command)('body.mqSet.topic');
  return topic;
}

/** For a change that leaves no state to read. */
function stated(resource: string, before: State, after: State): Subject {
  return { resource, read: () => before, afterSuccess: after };
}

/** A transaction that has had its last check waits for an administrator, whose tool may not say who it is. */
function isOperatorsDecision(
  { extFields }: RemotingCommand,
  { transactions }: SubjectSources['group'],
): boolean {
  const saysSo = extFields[BY_OPERATOR] === 'true';
  if (transactions.parkedCount === 0 && !saysSo) return false;
  const { commitLogOffset, decision } = decodeEndTransactionHeader(extFields);
  const fate = fateOf(transactions, commitLogOffset);
  return decision !== 'unknown' && fate.type === 'undecided' && (saysSo || fate.transaction.parked);
}

function transaction(address: number, { transactions }: SubjectSources['group']): Subject {
  const read = (): State => {
    const fate = fateOf(transactions, address);
    if (fate.type !== 'undecided') return { state: fate.type };
    const { parked, producerGroup } = fate.transaction;
    return { state: parked ? 'parked' : 'open', producerGroup };
  };
  return { resource: `Transaction:${address}`, read };
}

function offsets(name: string, topics: readonly string[], group: SubjectSources['group']): Subject {
  const read = (): State => {
    const byTopic = new Map<string, object>();
    let count = 0;
    for (const topic of topics) {
      if (count >= OFFSETS_MAX) break;
      const queues = [...group.offsets.queuesOf(name, topic)];
      count += 1 + queues.length;
      byTopic.set(topic, Object.fromEntries(queues));
    }
    return { offsets: Object.fromEntries(byTopic) };
  };
  return { resource: `Group:${name}`, read };
}

/** A password appears only as `existing` or `new`. */
function user(name: string, users: SubjectSources['users']): Subject {
  const existing = users.find(name)?.secrets ?? [];
  const read = (): State => {
    const found = users.find(name);
    if (found === undefined) return null;
    const { type, status, secrets, quota, policies } = found;
    return {
      type,
      status,
      passwords: secrets.map((secret) => (existing.includes(secret) ? 'existing' : 'new')),
      quota,
      policies: Object.fromEntries(
        policies.map((entry) => [`${entry.policyType} ${entry.resource}`, entryText(entry)]),
      ),
    };
  };
  return { resource: `User:${name}`, read };
}
