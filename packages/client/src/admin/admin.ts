import { inspect } from 'node:util';
import { sleep } from '@ledgermq/platform';
import { collectOptions, GROUP_OPTIONS, type MessageQueue, type ScheduleChange } from '@ledgermq/protocol';
import { nameOf, type Topic } from '../message/topic.ts';
import { parseClientOptions, requireNoFaults, START_TIMEOUT_MS } from '../options/config.ts';
import type { ClientConfig, ClientOptions } from '../options/config.ts';
import { badOptions, shutDownError } from '../errors.ts';
import { checkOptionNames, isRecord, requireNames, type Names } from '../options/option-names.ts';
import { portsOf } from '../options/ports-option.ts';
import { reasonOf } from '../network/failure-reason.ts';
import { pauseMs } from '../network/retry-policy.ts';
import { loggedSearches, type Search } from '../network/search.ts';
import type { RecallKey, RecallOutcome } from '../producer/recall-by-key.ts';
import { Administration } from './administration.ts';
import type { Timeline, TimelineOptions } from './timeline/timeline-types.ts';
import { LetterMethods } from './dead-letters/letter-methods.ts';
import type {
  CorrectionOptions,
  DeadLetterCorrection,
  DeadLetterDeletion,
  DeadLetterDescription,
  DeadLetterQuery,
  DeadLetterResendOptions,
  DeadLetterResendResult,
  DeadLetterSelection,
} from './dead-letters/letter-types.ts';
import { Gaps } from './gaps.ts';
import { brokersOf, Cluster } from './cluster.ts';
import { NoResponseError, NotFoundError } from './errors.ts';
import { throughRetirement } from './through-retirement.ts';
import type { Explanation } from './explain/explanation.ts';
import { declareGroup } from './groups/ensure-group.ts';
import {
  checkGroupOptions,
  describeGroup,
  type EnsureGroupOptions,
  type GroupDescription,
} from './groups/group-settings.ts';
import { setAsideIn } from './groups/offsets.ts';
import { readReplay, type ReplayOptions, type ReplayResult } from './groups/replay-options.ts';
import { readResetOptions, type ResetOptions } from './groups/reset-options.ts';
import { readResetPosition } from './groups/reset-position.ts';
import type { PurgeResult } from './topics/purges.ts';
import { describeTopic, type TopicDescription } from './topics/describe-topic.ts';
import { TopicGrowth, type EnsureTopicOptions } from './topics/ensure-topic.ts';
import {
  describeSchedule,
  scheduleChangeOf,
  type ScheduleDescription,
  type ScheduleOptions,
} from './topics/schedule-options.ts';

export type { EnsureGroupOptions, GroupDescription, TopicDescription };

/** Options of `DefaultMQAdmin`. */
export interface AdminOptions extends ClientOptions {
  /** How long to look for the cluster, ms. `Infinity`: until the client is shut down. Default 30000. */
  readonly timeout?: number | undefined;
}

/** How far a group has consumed a queue. */
export interface QueueLag {
  /** Topic, broker group and number of the queue. */
  readonly messageQueue: MessageQueue;
  /** The offset of the first message that the group has not finished, as far as the broker knows. */
  readonly consumerOffset: number;
  /** The offset that the next message stored in the queue will get. */
  readonly brokerOffset: number;
  /**
   * The number of stored messages that the group has yet to consume in this queue. It can be less than the
   * difference of the offsets, because messages that are deleted, already acknowledged or kept for an absent
   * filter do not count.
   */
  readonly lag: number;
}

/** How far a group has consumed its topics. */
export interface GroupLag {
  /** Number of messages in all queues that the group has not consumed. */
  readonly lag: number;
  /**
   * The number of messages that are set aside for an absent filter: only a filter whose members have gone
   * accepts them. They do not count as lag. Absent if there are none.
   */
  readonly setAside?: number;
  /** The offsets and the lag of each queue. */
  readonly queues: readonly QueueLag[];
}

/** Options of `explain`. */
export interface ExplainOptions {
  /**
   * The topic to which the message was sent. Saves the search for a `msgId`, and is needed for a message that may have expired.
   * Default: all topics are searched.
   */
  readonly topic?: string | Topic<unknown> | undefined;
}

/**
 * Where a consumer group continues in each queue: `'start'`, `'begin'` or 0 for the oldest stored message, `'end'` for the next
 * message that will be stored, or a time for the first message stored at or after it. A time is a `Date`, ms since 1970, a text such as
 * `'2026-12-24T18:00Z'`, which is local unless it has a zone, or a time before now such as `'10m'`.
 */
export type ResetPosition = 'start' | 'begin' | 'end' | Date | number | (string & {});

/** Options of `deleteTopic` and `deleteDeadLetters`. */
export interface DryRunOptions {
  /** Changes nothing, and returns what the call would do. Default false. */
  readonly dryRun?: boolean | undefined;
}

const DRY_RUN_OPTIONS: Names<DryRunOptions> = { dryRun: true };
const EXPLAIN_OPTIONS: Names<ExplainOptions> = { topic: true };

/**
 * A client that declares topics, consumer groups and schedules, and reports how far a group has read. It is
 * also exported as `Admin`.
 *
 * Topics and groups are created on first use, with default settings. Use this class when a service needs
 * other settings, so that they are part of its code. The `ensure` methods are safe to call at every start of
 * the service. An `Admin` has no `start`: each call waits for the cluster, for up to `timeout`.
 *
 * @example
 * ```ts
 * import { Admin } from '@ledgermq/client';
 *
 * const admin = new Admin();
 * await admin.ensureTopic('orders', { queues: 12 });
 * await admin.ensureGroup('packers', { maxReconsumeTimes: 5 });
 * const { lag } = await admin.lag('packers', 'orders');
 * console.log(`${lag} orders to pack`);
 * await admin.shutdown();
 * ```
 */
export class DefaultMQAdmin implements AsyncDisposable {
  readonly #config: ClientConfig;
  readonly #timeoutMs: number;
  readonly #cluster: Cluster;
  readonly #admin: Administration;
  readonly #letters: LetterMethods;
  readonly #search: Search<string[]>;
  readonly #stop: AbortController = new AbortController();

  /** @throws MQClientException with all errors in the options. */
  constructor(options: AdminOptions = {}) {
    const ports = portsOf(options);
    const faults: string[] = [];
    const config = parseClientOptions(options, faults, ports);
    checkOptionNames(options, faults);
    requireNoFaults(faults);
    this.#config = config;
    this.#timeoutMs = options.timeout ?? START_TIMEOUT_MS;
    this.#cluster = new Cluster(config.namesrvAddresses, ports, config.credentials);
    this.#admin = new Administration(this.#cluster);
    this.#letters = new LetterMethods(this.#admin, () => this.#brokers());
    const search = loggedSearches(config.logger, ports.clock, this.#stop.signal);
    this.#search = search(() => {
      this.#cluster.forgetInfo();
      return this.#cluster.brokers();
    });
  }

  /** The application topics, sorted; excludes the brokers' internal, retry and dead-letter topics. */
  async topics(): Promise<string[]> {
    return this.#askAll(() => this.#admin.topics.names());
  }

  /**
   * Returns the queues of a topic, and its settings such as priorities and retention. Null if the topic does
   * not exist.
   */
  async describeTopic(topic: string | Topic<unknown>): Promise<TopicDescription | null> {
    return this.#askAll(() => describeTopic(this.#cluster, this.#admin.topics, nameOf(topic)));
  }

  /**
   * Creates a topic, or gives an existing one these settings and at least `options.queues` queues. By default
   * the queues are spread over all broker groups. An existing topic never loses queues. Resolves when
   * producers and consumers can find the topic. The result lists its queues in the broker groups that are
   * running.
   *
   * A change needs all broker groups of the topic. If one is down, the call waits for it until `timeout`, and
   * then rejects without a change.
   */
  async ensureTopic(
    topic: string | Topic<unknown>,
    options: EnsureTopicOptions = {},
  ): Promise<TopicDescription> {
    const name = nameOf(topic);
    const { logger } = this.#config;
    const growth = new TopicGrowth(
      { cluster: this.#cluster, topics: this.#admin.topics, schedules: this.#admin.schedules, logger },
      name,
      options,
    );
    const found = await this.#declare((brokers) => growth.run(brokers));
    if (found.length > (options.queues ?? Infinity)) {
      const details = { topic: name, queues: found.length, wanted: options.queues };
      logger.warn(details, 'a topic has more queues than wanted, and keeps them');
    }
    return { topic: name, queues: found };
  }

  /** Deletes nothing, and returns the number of stored messages that deleting the topic would remove. */
  deleteTopic(
    topic: string | Topic<unknown>,
    options: { readonly dryRun: true },
  ): Promise<{ readonly messages: number }>;
  /** Deletes a topic with all its messages, unless `dryRun` is set. Succeeds if it does not exist. */
  deleteTopic(topic: string | Topic<unknown>, options?: DryRunOptions): Promise<void>;
  async deleteTopic(
    topic: string | Topic<unknown>,
    options: DryRunOptions = {},
  ): Promise<{ readonly messages: number } | void> {
    const dryRun = isDryRun(options);
    const name = nameOf(topic);
    const brokers = await this.#brokers();
    if (!dryRun) {
      await this.#admin.topics.delete(name, brokers);
      return undefined;
    }
    const holders = brokersOf(await this.#admin.topics.find(name, brokers));
    const queues = holders.length === 0 ? [] : (await this.#admin.topics.stats(name, holders)).queues;
    return { messages: queues.reduce((sum, { minOffset, maxOffset }) => sum + maxOffset - minOffset, 0) };
  }

  /**
   * Removes the messages that a topic has now, with its delayed messages and waiting retries, and forgets their deduplication keys.
   * Its settings, groups, schedules, dead letters and open transactions stay. Clients keep running, and consumers may finish the
   * messages that they have received. A later send is never removed. It needs the permission `Delete` on the topic.
   *
   * @throws MQClientException if the topic does not exist.
   */
  purgeTopic(topic: string | Topic<unknown>): Promise<PurgeResult>;
  async purgeTopic(topic: string | Topic<unknown>, options?: unknown): Promise<PurgeResult> {
    refuseOptions(
      options,
      'purgeTopic takes no options, and has removed nothing; `ledgermq topics purge --dry-run` shows a plan',
    );
    const { purges } = this.#admin;
    await this.#brokers();
    return purges.purge(nameOf(topic), await purges.brokersOf(nameOf(topic)));
  }

  /**
   * Makes sure that the brokers send a message to a topic at planned times. Every instance of an application may call this at each start:
   * equal options change nothing. Each planned time is stored at most once, and a failover only delays it. A pattern or zone
   * that other schedulers read differently is logged as a warning, with the next planned times.
   *
   * @param name identifies the schedule within its topic
   * @throws MQClientException if the topic does not exist; MQBrokerException for an invalid pattern or zone.
   */
  ensureSchedule(topic: string, name: string, options: ScheduleOptions): Promise<ScheduleDescription>;
  /**
   * Makes sure that the brokers send a value to a typed topic at planned times. Every instance of an
   * application may call this at each start: equal options change nothing. Each planned time is stored at
   * most once, and a failover only delays it.
   *
   * @param name identifies the schedule within its topic
   * @throws MQClientException if the topic does not exist; MQBrokerException for an invalid pattern or zone.
   */
  ensureSchedule<T>(
    topic: Topic<unknown, T>,
    name: string,
    options: ScheduleOptions<{ readonly value: T }>,
  ): Promise<ScheduleDescription>;
  async ensureSchedule(
    topic: string | Topic<unknown>,
    name: string,
    options: ScheduleOptions<object>,
  ): Promise<ScheduleDescription> {
    const schedule = await this.#changeSchedule(topic, name, scheduleChangeOf(topic, options));
    if (schedule.warning !== undefined)
      this.#config.logger.warn({ topic: schedule.topic, schedule: name }, schedule.warning);
    return schedule;
  }

  /** The schedules of a topic, or of all topics, sorted. Those of a broker group that is down are missing. */
  async schedules(topic?: string | Topic<unknown>): Promise<ScheduleDescription[]> {
    const only = topic === undefined ? undefined : nameOf(topic);
    return (await this.#askAll(() => this.#admin.schedules.list(only))).map(describeSchedule);
  }

  /**
   * Pauses a schedule. It sends nothing until `resumeSchedule`, or until `ensureSchedule` is called with
   * `paused: false`.
   */
  pauseSchedule(topic: string | Topic<unknown>, name: string): Promise<ScheduleDescription>;
  async pauseSchedule(
    topic: string | Topic<unknown>,
    name: string,
    options?: unknown,
  ): Promise<ScheduleDescription> {
    refuseOptions(options, 'pauseSchedule takes no options, and has changed nothing');
    return this.#changeSchedule(topic, name, { paused: true });
  }

  /** Resumes a paused schedule at its next planned time. It sends nothing for the times of the pause. */
  resumeSchedule(topic: string | Topic<unknown>, name: string): Promise<ScheduleDescription>;
  async resumeSchedule(
    topic: string | Topic<unknown>,
    name: string,
    options?: unknown,
  ): Promise<ScheduleDescription> {
    refuseOptions(options, 'resumeSchedule takes no options, and has changed nothing');
    return this.#changeSchedule(topic, name, { paused: false });
  }

  /** Deletes a schedule. Succeeds if it does not exist. Deleting a topic deletes its schedules too. */
  deleteSchedule(topic: string | Topic<unknown>, name: string): Promise<void>;
  async deleteSchedule(topic: string | Topic<unknown>, name: string, options?: unknown): Promise<void> {
    refuseOptions(options, 'deleteSchedule takes no options, and has changed nothing');
    await this.#brokers();
    await this.#admin.schedules.delete(nameOf(topic), name);
  }

  /** The consumer groups, sorted by name. */
  async groups(): Promise<GroupDescription[]> {
    const groups = await this.#askAll((brokers) => this.#admin.groups.list('all', brokers));
    return [...groups.values()]
      .flatMap((places) => places.slice(0, 1))
      .map(({ config }) => describeGroup(config))
      .sort((a, b) => (a.group < b.group ? -1 : 1));
  }

  /**
   * Makes sure that a consumer group exists in all broker groups and has these settings. They apply to running consumers
   * at once. If a change is needed while a broker group is down, the call waits for it until `timeout`, and then rejects
   * without a change. If one fails during the call, the others may have the new settings; call it again.
   */
  async ensureGroup(group: string, options: EnsureGroupOptions = {}): Promise<void> {
    checkGroupOptions(options);
    const { maxReconsumeTimes: retryMaxTimes, retryPolicy } = options;
    const attributes = collectOptions(GROUP_OPTIONS, (_row, name) => options[name]);
    const wish = { retryMaxTimes, retryPolicy, limits: options.limits ?? {}, ...attributes };
    const parts = { cluster: this.#cluster, groups: this.#admin.groups };
    await this.#declare((brokers) => declareGroup(parts, group, wish, brokers));
  }

  /**
   * How far a group is behind, in all its topics or in one.
   *
   * @throws MQClientException if the group does not exist.
   */
  async lag(consumerGroup: string, topic?: string | Topic<unknown>): Promise<GroupLag> {
    const only = topic === undefined ? undefined : nameOf(topic);
    const progress = await this.#askAll(async (brokers) => {
      const found = await this.#admin.offsets.byQueue(consumerGroup, only, brokers);
      if (found.length === 0) await this.#admin.groups.require(consumerGroup, brokers);
      return found;
    });
    const queues = progress.map(({ topic: name, brokerName, queueId, consumerOffset, brokerOffset, lag }) => {
      return { messageQueue: { topic: name, brokerName, queueId }, consumerOffset, brokerOffset, lag };
    });
    return { lag: queues.reduce((sum, queue) => sum + queue.lag, 0), ...setAsideIn(progress), queues };
  }

  /**
   * Gives a group copies of messages that it has finished, in the order of their sharding keys. It only adds deliveries: the offsets stay,
   * and no other group gets the copies. Resolves when they are stored, not when they are handled.
   *
   * @throws MQClientException if the group or the topic does not exist, or if the options select nothing.
   * @throws MQBrokerException if the group would not get the copies, or if the run stops half way. The text then says where to go on.
   */
  async replay(group: string, topic: string | Topic<unknown>, options: ReplayOptions): Promise<ReplayResult> {
    const replay = readReplay(group, nameOf(topic), options, this.#cluster.ports.clock.now());
    await this.#brokers();
    const plan = await this.#admin.replays.plan(replay);
    return options.dryRun === true ? this.#admin.replays.count(plan) : this.#admin.replays.run(plan);
  }

  /**
   * Resets the offsets of a group in all queues of a topic. Running members are notified and resume immediately. Returns the new
   * offset of each queue. With `dryRun`, it returns these offsets and changes nothing.
   *
   * @throws MQClientException if the group or the topic does not exist, or if `to` is no position.
   * @throws MQBrokerException if a time in the past lies after messages that the group has not finished, unless `skip` is true.
   */
  async resetOffsets(
    group: string,
    topic: string | Topic<unknown>,
    to: ResetPosition,
    options: ResetOptions = {},
  ): Promise<{ readonly messageQueue: MessageQueue; readonly offset: number }[]> {
    const { dryRun = false, skip } = readResetOptions(options);
    const position = readResetPosition(to, this.#cluster.ports.clock.now());
    if (position.type === 'invalid') throw badOptions(position.problem);
    const name = nameOf(topic);
    const reset = this.#admin.offsets.decided({ group, topic: name, to: position.to, skip });
    await this.#brokers();
    const route = await this.#cluster.routes.refresh(name);
    if (route === null) throw new NotFoundError('topic', name);
    await this.#admin.groups.require(group);
    const brokers = brokersOf(route.subscribeQueues);
    if (dryRun) {
      const planned = await this.#admin.offsets.planReset(reset, brokers);
      return planned.map(({ brokerName, queueId, toOffset }) => ({
        messageQueue: { topic: name, brokerName, queueId },
        offset: toOffset,
      }));
    }
    const offsets = await this.#admin.offsets.reset(reset, brokers);
    return offsets.map(([messageQueue, offset]) => ({ messageQueue, offset }));
  }

  /** Cancels the delayed messages of a topic that have a deduplication key, like `recall` of a producer. */
  async recall(key: RecallKey): Promise<RecallOutcome> {
    await this.#brokers();
    return this.#admin.timers.recall(key);
  }

  /**
   * Explains why a consumer group has, or has not, got a message. If a broker does not answer, the result has
   * the state `unknown`, or says so in its `doubts`.
   *
   * @param id the `msgId` or the `offsetMsgId` of a send
   * @throws MQClientException if no topic is given, and no stored message has this id.
   */
  async explain(id: string, group: string, options: ExplainOptions = {}): Promise<Explanation> {
    requireNames(options, EXPLAIN_OPTIONS);
    await this.#brokers();
    const { explainer } = this.#admin;
    const gaps = new Gaps(this.#cluster);
    const topic = options.topic === undefined ? undefined : nameOf(options.topic);
    return explainer.explain(await explainer.locate(id, topic, gaps), group, gaps);
  }

  /**
   * The newest dead letters of a group that meet the conditions, oldest first.
   *
   * @throws MQClientException if the group has no dead letters and does not exist.
   */
  deadLetters(group: string, query: DeadLetterQuery = {}): Promise<DeadLetterDescription[]> {
    return this.#letters.list(group, query);
  }

  /**
   * Delivers dead letters again, only to their group, in order by sharding key and with the full number of attempts. Those that were
   * resent before are left out, so a call that has failed can be repeated.
   *
   * @throws MQBrokerException if some could not be sent. The later letters of their sharding keys are then not sent either.
   */
  resendDeadLetters(
    group: string,
    selection: DeadLetterSelection,
    options: DeadLetterResendOptions = {},
  ): Promise<DeadLetterResendResult> {
    return this.#letters.resend(group, selection, options);
  }

  /**
   * Resends one dead letter with another body. The letter keeps its own body, and counts as resent.
   *
   * @param id the `id` of the letter, or a `msgId` for the newest letter of that message
   * @throws MQBrokerException if it was resent before, unless `force` is true.
   */
  correctDeadLetter<T>(
    group: string,
    id: string,
    correction: DeadLetterCorrection<T>,
    options: CorrectionOptions = {},
  ): Promise<DeadLetterResendResult> {
    return this.#letters.correct(group, id, correction, options);
  }

  /** Deletes dead letters for good, and returns their number. An id without a letter is no error. */
  deleteDeadLetters(
    group: string,
    selection: DeadLetterSelection<DeadLetterDeletion>,
    options: DryRunOptions = {},
  ): Promise<{ readonly deleted: number }> {
    return this.#letters.delete(group, selection, options);
  }

  /**
   * Tells the story of a key over all topics: the messages that have it among their `keys`, as their sharding
   * key or as their deduplication key, the outputs that steps emitted from them, and what each consumer group
   * did with them. A long story has pages, the newest first. `missing` says what could not be searched.
   *
   * @throws MQError if no broker group can be searched, or the topic of the options does not exist.
   */
  async timeline(key: string, options: TimelineOptions = {}): Promise<Timeline> {
    await this.#brokers();
    return this.#admin.timelines.of(key, options);
  }

  /** Closes all connections. Never rejects. */
  async shutdown(): Promise<void> {
    this.#stop.abort();
    this.#cluster.close();
  }

  /** Calls `shutdown` at the end of an `await using` block. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.shutdown();
  }

  async #changeSchedule(
    topic: string | Topic<unknown>,
    name: string,
    change: ScheduleChange,
  ): Promise<ScheduleDescription> {
    await this.#brokers();
    return describeSchedule(await this.#admin.schedules.put(nameOf(topic), name, change));
  }

  /** Makes a call that asks all broker groups, and that may be repeated. */
  #askAll<T>(call: (brokers: string[]) => Promise<T>): Promise<T> {
    return throughRetirement(this.#cluster, call, () => this.#brokers());
  }

  /** As `#askAll`, and waits until the timeout for the broker groups that a change needs, as during an election. */
  async #declare<T>(call: (brokers: string[]) => Promise<T>): Promise<T> {
    const { clock } = this.#cluster.ports;
    const deadline = clock.monotonic() + this.#timeoutMs;
    for (let pauses = 0; ; pauses += 1) {
      try {
        return await this.#askAll(call);
      } catch (error) {
        const leftMs = deadline - clock.monotonic();
        const isDown = error instanceof NoResponseError && reasonOf(error)?.type === 'waited';
        if (!isDown || leftMs <= 0 || this.#cluster.isClosed) throw error;
        await sleep(clock, Math.min(leftMs, pauseMs(pauses)));
      }
    }
  }

  /** The current brokers. Waits for a cluster that is starting. */
  async #brokers(): Promise<string[]> {
    const { signal } = this.#config;
    if (signal?.aborted === true) throw shutDownError();
    return this.#search.find(this.#cluster.ports.clock.monotonic() + this.#timeoutMs, signal);
  }
}

/** Whoever guesses an option such as `dryRun` must not get the change. */
function refuseOptions(options: unknown, text: string): void {
  if (options === true || (isRecord(options) && Object.keys(options).length > 0)) throw badOptions(text);
}

/** Whoever asks for a dry run in another way must not get the change. */
function isDryRun(options: DryRunOptions): boolean {
  if (!isRecord(options))
    throw badOptions(`expected options such as { dryRun: true }, not ${inspect(options)}`);
  requireNames(options, DRY_RUN_OPTIONS);
  const { dryRun = false } = options;
  if (typeof dryRun !== 'boolean') throw badOptions(`dryRun must be true or false, not ${inspect(dryRun)}`);
  return dryRun;
}
