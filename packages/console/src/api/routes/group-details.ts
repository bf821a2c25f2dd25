import { detailedGroupActivity, nextMessageOf, type GroupQueue } from '@ledgermq/admin';
import { brokersOf, ledgermq, mapConcurrently, operand, type MessageFilter } from '@ledgermq/client/internal';
import {
  retryTopicOf,
  type ClientConnectionInfo,
  type FirstInFlight,
  type GroupDetails,
  type SubscriptionData,
} from '@ledgermq/protocol';
import { rangesOf } from '../messages/newest-page.ts';
import { sampleOf } from '../messages/sample.ts';
import { route, type Call, type Result, type Route } from '../route.ts';
import { Deliveries, type Attempt, type Unfinished } from '../schemas/details.ts';
import { GroupPath, type GroupMember } from '../schemas/groups.ts';

/** As for `ledgermq groups show`. */
const STALLED_MS = 10_000;
const UNFINISHED_MAX = 12;
const READS_AT_ONCE = 4;
const RETRIED_MS = 3_600_000;
/** RocketMQ numbers its releases: 4.0.0 has this one, and each later patch level two more, up to 5.9.9. */
const V4_0_0 = 213;

export const groupDetailRoutes: readonly Route[] = [
  route({
    method: 'GET',
    path: '/groups/:group/deliveries',
    id: 'getDeliveries',
    summary: 'Which member has not finished which message, and the retries by attempt',
    params: GroupPath,
    answer: Deliveries,
    async handle(call) {
      const { params, caller, gaps } = call;
      const { group } = params;
      const places = (await gaps.fromBrokers((name) => caller.admin.groups.get(group, [name]))).flat();
      const brokers = brokersOf(places);
      if (brokers.length === 0) throw gaps.notFound(`consumer group ${group}`);
      const [activity, { subscriptions }, retried] = await Promise.all([
        gaps.optional('queues', () => detailedGroupActivity(caller.cluster, group, brokers)),
        caller.admin.groups.members(group, brokers),
        gaps.optional('retries', () => retriedAttempts(call, group)),
      ]);
      const { queues = [], details = new Map<string, GroupDetails | null>() } = activity ?? {};
      const firsts = new Map(
        [...details].flatMap(
          ([name, own]) => own?.inFlight.map((one) => [keyOf(name, one), one] as const) ?? [],
        ),
      );
      const firstOf = (queue: GroupQueue): FirstInFlight | undefined =>
        firsts.get(keyOf(queue.brokerName, queue));
      // Otherwise an offset stands although nobody has its message.
      const pulls = places.every(({ config }) => config.consumeEnable) && activity?.broadcasting !== true;
      const stalled = queues
        .filter(
          (queue) =>
            queue.stalledMs >= STALLED_MS &&
            ((pulls && queue.leases === null) || firstOf(queue) !== undefined),
        )
        .sort((a, b) => b.stalledMs - a.stalledMs);
      return {
        unfinished: await mapConcurrently(stalled.slice(0, UNFINISHED_MAX), READS_AT_ONCE, (queue) =>
          unfinishedIn(call, queue, firstOf(queue), subscriptions),
        ),
        stalledQueues: stalled.length,
        attempts: attemptsOf([...details.values()], retried ?? []),
        command: ledgermq('groups', 'show', operand(group)),
      };
    },
  }),
];

/** What the brokers know of each member besides its connection. */
export function memberDetails(
  details: Iterable<GroupDetails | null>,
): (member: ClientConnectionInfo) => Pick<GroupMember, 'protocol' | 'version' | 'acknowledgedAt'> {
  const now = Date.now();
  const known = new Map<string, { protocol: string | null; msAgo: number }>();
  for (const { clientId, protocol, acknowledgedMsAgo } of [...details].flatMap((own) => own?.members ?? [])) {
    const msAgo = Math.min(acknowledgedMsAgo ?? Infinity, known.get(clientId)?.msAgo ?? Infinity);
    known.set(clientId, { protocol, msAgo });
  }
  return ({ clientId, version }) => {
    const own = known.get(clientId);
    const acknowledgedAt = own === undefined || own.msAgo === Infinity ? null : now - own.msAgo;
    if (own?.protocol?.startsWith('grpc') === true)
      return { protocol: 'grpc', version: own.protocol.slice('grpc '.length) || null, acknowledgedAt };
    return { protocol: own === undefined ? null : 'remoting', version: releaseOf(version), acknowledgedAt };
  };
}

function releaseOf(version: number): string | null {
  const digits = 400 + Math.ceil((version - V4_0_0) / 2);
  return digits >= 400 && digits < 600 ? String(digits).split('').join('.') : null;
}

function keyOf(brokerName: string, { topic, queueId }: Pick<GroupQueue, 'topic' | 'queueId'>): string {
  return `${queueId} ${topic} ${brokerName}`;
}

/** A consumer that pulls is at the first message from its offset on that it subscribes to. */
async function unfinishedIn(
  { caller, gaps }: Call,
  queue: GroupQueue,
  leased: FirstInFlight | undefined,
  subscriptions: readonly SubscriptionData[],
): Promise<Result<Unfinished>> {
  const { topic, brokerName, queueId, stalledMs } = queue;
  const { expressionType, subString = '*' } = subscriptions.find((one) => one.topic === topic) ?? {};
  const filter: MessageFilter = { type: expressionType === 'SQL92' ? 'SQL92' : 'TAG', expression: subString };
  const nextOffset = leased?.offset ?? queue.nextOffset;
  const next = await gaps.optional('messages', () =>
    nextMessageOf(caller.cluster, { ...queue, nextOffset }, leased === undefined ? filter : undefined),
  );
  const message = leased === undefined || next?.queueOffset === leased.offset ? next : null;
  return {
    ...{ member: leased === undefined ? queue.holder : leased.owner, topic, brokerName, queueId, stalledMs },
    queueOffset: message?.queueOffset ?? nextOffset,
    attempt: leased?.attempt ?? null,
    leaseEndsAt: leased === undefined ? null : Date.now() + leased.endsInMs,
    message: message && { id: message.offsetMsgId, msgId: message.msgId, keys: message.keys },
  };
}

/** The retries of consumers that pull wait among the timers of all groups, so they are counted when they have become due. */
async function retriedAttempts(call: Call, group: string): Promise<number[]> {
  const ranges = await rangesOf(call, retryTopicOf(group), Date.now() - RETRIED_MS);
  return sampleOf(call, ranges, ({ reconsumeTimes }) => Math.max(0, reconsumeTimes) + 1);
}

function attemptsOf(details: readonly (GroupDetails | null)[], retried: readonly number[]): Attempt[] {
  const rows = new Map<number, Attempt>();
  const rowOf = (attempt: number): Attempt => {
    const row = rows.get(attempt) ?? { attempt, inFlight: 0, waitingForRetry: 0, retried: 0 };
    rows.set(attempt, row);
    return row;
  };
  for (const { attempt, inFlight, waitingForRetry } of details.flatMap((own) => own?.attempts ?? [])) {
    rowOf(attempt).inFlight += inFlight;
    rowOf(attempt).waitingForRetry += waitingForRetry;
  }
  for (const attempt of retried) rowOf(attempt).retried += 1;
  return [...rows.values()].sort((a, b) => a.attempt - b.attempt);
}
