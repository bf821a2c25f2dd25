import { countOf, listed } from '@ledgermq/platform';
import {
  DeadLetterResend,
  dlqTopicOf,
  DLQ_TOPIC_PREFIX,
  FINISHED_ASKED_MAX,
  isRetryTopic,
  isSystemTopic,
  queueOfShardingKey,
  REPLAY_HEADER,
  REPLAY_PROPERTY,
  RequestCode,
  retryTopicOf,
  type Finished,
} from '@ledgermq/protocol';
import { asError, badOptions, MQBrokerException, MQError } from '../../errors.ts';
import { queueKey } from '../../network/message-queue.ts';
import type { TopicRoute } from '../../network/route-cache.ts';
import { uniqueName } from '../../options/config.ts';
import { brokersOf, ELECTION_MS, type Brokers, type Cluster } from '../cluster.ts';
import { mapConcurrently, onEach } from '../concurrently.ts';
import { groupsAreDown, NotFoundError, notPossible } from '../errors.ts';
import { batchesOf } from '../messages/batches.ts';
import { CopySender, type Copy } from '../messages/copy-sender.ts';
import type { Messages } from '../messages/messages.ts';
import { offsetIn, QUEUES_AT_ONCE, type QueueRange } from '../messages/queue-reader.ts';
import type { StoredMessage } from '../messages/stored-message.ts';
import type { Topics } from '../topics/topics.ts';
import { askFinished, unfinishedOf } from './finished.ts';
import type { Groups } from './groups.ts';
import { withKey } from './replay-keys.ts';
import type { Replay, ReplayResult } from './replay-options.ts';
import { LetterOutcomes } from './replay-outcomes.ts';

/** What is fixed before the first copy is stored. */
export interface ReplayPlan extends Replay {
  readonly route: TopicRoute;
  /** By `queueKey`. */
  readonly ranges: ReadonlyMap<string, ReplayRange>;
  readonly letters: LetterOutcomes;
  /** Adds the letters that have been stored since the last call, or since the plan was made. */
  readonly readNewLetters: () => Promise<void>;
  readonly truncated: boolean;
}

/** `finishedTo` and `next` are those of `FinishedInQueue`, limited to the range. */
interface ReplayRange extends QueueRange {
  readonly finishedTo: number;
  readonly next: number;
}

type Counts = { -readonly [Name in Exclude<keyof ReplayResult, 'truncated'>]: number };
type ReplayedCopy = Copy & { readonly isCorrected: boolean };

/** Upper bound for the clock difference between broker groups. */
const CLOCKS_DIFFER_MS = 60_000;

/** Gives a group copies of messages that it has finished, through its retry topic. See decision 120. */
export class Replays {
  readonly #cluster: Cluster;
  readonly #topics: Topics;
  readonly #groups: Groups;
  readonly #messages: Messages;

  constructor(cluster: Cluster, topics: Topics, groups: Groups, messages: Messages) {
    this.#cluster = cluster;
    this.#topics = topics;
    this.#groups = groups;
    this.#messages = messages;
  }

  /** Changes nothing. @throws MQError if the replay could not be complete, or the group would not get it. */
  async plan(replay: Replay): Promise<ReplayPlan> {
    const { group, topic, from, to } = replay;
    if (isRetryTopic(topic) || isSystemTopic(topic) || topic.startsWith(DLQ_TOPIC_PREFIX))
      throw badOptions(
        `${topic} is no topic of an application; replay the topic to which its messages were sent`,
      );
    const { route, absent } = await this.#cluster.routes.lookUp(topic);
    const down = [...absent].filter(([, queues]) => typeof queues === 'number').map(([name]) => name);
    if (down.length > 0)
      throw groupsAreDown(
        `${listed(down)} is down and has queues of ${topic}, so nothing was replayed`,
        down,
      );
    if (route === null) throw new NotFoundError('topic', topic);
    const brokers = brokersOf(route.subscribeQueues);
    await this.#groups.require(group, brokers);
    const positions = await this.#positions(replay, brokers);
    const { queues } = await this.#topics.stats(topic, brokers);
    let truncated = false;
    const ranges = await mapConcurrently(queues, QUEUES_AT_ONCE, async (stats) => {
      const { queue, minOffset } = stats;
      const first = await offsetIn(this.#cluster, stats, from);
      const end = Math.max(first, await offsetIn(this.#cluster, stats, to));
      const within = (offset = 0): number => Math.min(end, Math.max(first, offset));
      const { finishedTo, next } = positions.get(queueKey(queue)) ?? {};
      truncated ||= minOffset > 0 && first === minOffset;
      const range = { queue, from: first, to: end, finishedTo: within(finishedTo), next: within(next) };
      return [queueKey(queue), range] as const;
    });
    // After the positions, so that each message that counts as finished has its letter by now.
    const letters = await this.#letters(
      replay,
      ranges.map(([, range]) => range),
      brokers,
    );
    return { ...replay, route, ranges: new Map(ranges), ...letters, truncated };
  }

  /** What `run` would return. */
  async count(plan: ReplayPlan): Promise<ReplayResult> {
    const counts = { replayed: 0, corrected: 0, unfinished: 0, deadLetters: 0 };
    let ranges = [...plan.ranges.values()];
    if (plan.key === null && plan.letters.isEmpty) {
      for (const { from, finishedTo } of ranges) counts.replayed += finishedTo - from;
      ranges = ranges.map((range) => ({ ...range, from: range.finishedTo }));
    }
    for await (const copy of this.#copies(plan, ranges, counts)) add(counts, copy);
    return { ...counts, truncated: plan.truncated };
  }

  /**
   * @param onProgress gets the number of stored copies; the run ends if it throws
   * @throws MQError that says how far the run came
   */
  async run(
    plan: ReplayPlan,
    onProgress: (replayed: number) => void = () => undefined,
  ): Promise<ReplayResult> {
    const { group, topic, key, route } = plan;
    const run = uniqueName(this.#cluster.ports.process);
    const range = { from: timeText(plan.from), to: timeText(plan.to) };
    const header = REPLAY_HEADER.encode({ consumerGroup: group, topic, run, key, ...range });
    const [first = ''] = brokersOf(route.subscribeQueues);
    await this.#cluster.call(first, RequestCode.LEDGERMQ_BEGIN_REPLAY, header, { retryMs: ELECTION_MS });
    const counts = { replayed: 0, corrected: 0, unfinished: 0, deadLetters: 0 };
    const all = this.#copies(plan, [...plan.ranges.values()], counts);
    const failures: Error[] = [];
    /** All copies of messages before this time are stored. */
    let reached = plan.from;
    async function* untilFailure(): AsyncGenerator<ReplayedCopy> {
      for await (const copy of all) {
        if (failures.length > 0) return;
        const message = { ...copy.message, brokerName: destinationOf(route, copy.message) };
        yield { ...copy, message, properties: [...(copy.properties ?? []), [REPLAY_PROPERTY, run]] };
      }
    }
    try {
      const check = (): void => onProgress(counts.replayed);
      for await (const sent of new CopySender(this.#cluster, { group, check }).send(untilFailure())) {
        if (failures.length === 0) reached = sent.copy.message.storeTimestamp;
        if (sent.result !== 'failed') add(counts, sent.copy);
        else failures[0] ??= sent.error;
      }
    } catch (error) {
      failures[0] ??= asError(error);
    }
    if (failures[0] !== undefined) throw stoppedBy(failures[0], counts.replayed, reached);
    return { ...counts, truncated: plan.truncated };
  }

  /** The copies to store, in the order of their messages. Counts the messages that are left out. */
  async *#copies(
    plan: ReplayPlan,
    ranges: readonly ReplayRange[],
    counts: Counts,
  ): AsyncGenerator<ReplayedCopy> {
    const { key, letters } = plan;
    if (key === null) for (const { next, to } of ranges) counts.unfinished += to - next;
    const read = this.#read(
      key === null ? ranges.map((range) => ({ ...range, to: range.next })) : ranges,
      plan,
    );
    for await (const batch of batchesOf(read, FINISHED_ASKED_MAX, (message) => message)) {
      const rangeOf = (message: StoredMessage): ReplayRange =>
        plan.ranges.get(queueKey(message)) as ReplayRange;
      const doubtful = batch.filter((one) => one.queueOffset >= rangeOf(one).finishedTo);
      const resent = batch.map((one) => letters.of(one)).filter((outcome) => outcome?.type === 'resent');
      const open = await unfinishedOf(this.#cluster, plan.group, [...doubtful, ...resent]);
      // One that is finished by now may have died since the letters were read.
      if (doubtful.length + resent.length > open.size) await plan.readNewLetters();
      for (const message of batch) {
        const outcome = letters.of(message);
        const waits = open.has(message) || (outcome?.type === 'resent' && open.has(outcome));
        if (waits || message.queueOffset >= rangeOf(message).next) counts.unfinished += 1;
        else if (outcome?.type === 'dead') counts.deadLetters += 1;
        else if (letters.isSuperseded(message)) continue;
        else if (outcome?.isCorrected === true) yield await this.#corrected(message, outcome);
        else yield { message, isCorrected: message.properties.has(DeadLetterResend.CORRECTED) };
      }
    }
  }

  /** The group has handled the correction, and must not get the wrong body again. */
  async #corrected(
    message: StoredMessage,
    { brokerName, address }: { readonly brokerName: string; readonly address: number },
  ): Promise<ReplayedCopy> {
    const correction = await this.#messages.at(brokerName, address);
    if (correction === null)
      throw notPossible(`the correction of ${message.offsetMsgId} is no longer stored`);
    const { body, sysFlag } = correction.record;
    return {
      message: { ...message, record: { ...message.record, body, sysFlag } },
      properties: [
        [DeadLetterResend.CORRECTED, correction.properties.get(DeadLetterResend.CORRECTED) ?? null],
      ],
      isCorrected: true,
    };
  }

  #read(
    ranges: readonly QueueRange[],
    { key, from, to }: Pick<Replay, 'key' | 'from' | 'to'>,
  ): AsyncIterable<StoredMessage> {
    const filled = ranges.filter((range) => range.from < range.to);
    return key === null ? this.#messages.read(filled) : withKey(this.#cluster, filled, { key, from, to });
  }

  async #letters(
    { group, topic, from, to, key }: Replay,
    ranges: readonly QueueRange[],
    brokers: Brokers,
  ): Promise<Pick<ReplayPlan, 'letters' | 'readNewLetters'>> {
    const letters = new LetterOutcomes(topic);
    for await (const message of this.#read(ranges, { key, from, to })) letters.addMessage(message);
    const since = from === 'start' ? from : Math.max(1, from - CLOCKS_DIFFER_MS);
    const [dead, retries] = [dlqTopicOf(group), retryTopicOf(group)];
    const routed = await onEach([dead, retries], (name) => this.#topics.routedBrokers(name));
    const holders = [...new Set([...brokers, ...routed.flat()])];
    const wanted = { key, from: since, to: 'end' } as const;
    /** By `queueKey`, how far the letters have been read. */
    const ends = new Map<string, number>();
    const readLetters = async (start: 'start' | number): Promise<void> => {
      const stored = await this.#messages.ranges(dead, start, 'end', holders);
      const unread = stored.map((one) => ({
        ...one,
        from: Math.max(one.from, ends.get(queueKey(one.queue)) ?? 0),
      }));
      for await (const letter of this.#read(unread, wanted)) letters.addLetter(letter);
      for (const range of stored) ends.set(queueKey(range.queue), range.to);
    };
    await readLetters(since);
    for await (const retry of this.#read(await this.#messages.ranges(retries, since, 'end', holders), wanted))
      letters.addRetry(retry);
    return { letters, readNewLetters: () => readLetters('start') };
  }

  /** By `queueKey`. @throws MQBrokerException if copies would not reach the group. */
  async #positions(
    { group, topic }: Replay,
    brokers: Brokers,
  ): Promise<Map<string, Finished['queues'][number]>> {
    const answers = await onEach(brokers, async (brokerName) => ({
      brokerName,
      ...(await askFinished(this.#cluster, brokerName, { consumerGroup: group, topic, places: [] })),
    }));
    const instead = 'reset its offsets instead';
    if (answers.some(({ broadcasts }) => broadcasts))
      throw notPossible(`${group} is a broadcasting group, whose members get no replay; ${instead}`);
    if (answers.every(({ queues }) => queues.length === 0))
      throw notPossible(
        `${group} has not consumed ${topic}, or keeps its own offsets; check both names, or ${instead}`,
      );
    if (answers.some(({ polls }) => polls) && !answers.some(({ readsRetries }) => readsRetries))
      throw notPossible(
        `the consumers of ${group} do not read its retry topic, through which a replay comes; ${instead}`,
      );
    return new Map(
      answers.flatMap(({ brokerName, queues }) =>
        queues.map((queue) => [queueKey({ topic, brokerName, queueId: queue.queueId }), queue] as const),
      ),
    );
  }
}

function add(counts: Counts, { isCorrected }: ReplayedCopy): void {
  counts.replayed += 1;
  if (isCorrected) counts.corrected += 1;
}

/**
 * The broker group whose retry topic gets the copy. All copies of a sharding key go where the key is now, because only one broker group
 * can keep their order.
 */
function destinationOf(
  { keyQueues, publishQueues }: TopicRoute,
  { brokerName, shardingKey }: StoredMessage,
): string {
  const home = shardingKey === null ? undefined : queueOfShardingKey(keyQueues, shardingKey);
  const open = publishQueues.find((queue) => queue.brokerName === brokerName) ?? publishQueues[0];
  return (home ?? (shardingKey === null ? open : publishQueues[0]))?.brokerName ?? brokerName;
}

function timeText(time: string | number): string {
  return typeof time === 'string' ? time : new Date(time).toISOString();
}

function stoppedBy(cause: Error, replayed: number, reached: 'start' | number): Error {
  if (replayed === 0 && !(cause instanceof MQError && cause.outcome === 'unknown')) return cause;
  const text =
    `the replay stopped after ${countOf(replayed, 'message')} (${cause.message}); ` +
    `to go on, replay from ${timeText(reached)}`;
  return new MQBrokerException(text, { outcome: 'unknown', cause });
}
