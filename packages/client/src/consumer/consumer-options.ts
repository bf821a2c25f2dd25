import { readCompactTime } from '@ledgermq/platform';
import type { MessageModel } from '@ledgermq/protocol';
import type { ClientPorts } from '../options/client-ports.ts';
import {
  checkGroup,
  parseClientOptions,
  requireNoFaults,
  type ClientConfig,
  type ClientOptions,
} from '../options/config.ts';
import { checkOptionNames } from '../options/option-names.ts';
import { allocateQueuesAveragely, type AllocateMessageQueueStrategy } from './allocate-queues.ts';

/** Start position of a group in a queue without a committed offset. */
export type ConsumeFromWhere =
  | 'CONSUME_FROM_LAST_OFFSET'
  | 'CONSUME_FROM_FIRST_OFFSET'
  | 'CONSUME_FROM_TIMESTAMP';

/** Options of the consumers that pull whole queues: `DefaultMQPushConsumer` and `DefaultLitePullConsumer`. */
export interface ConsumerOptions extends ClientOptions {
  /**
   * Whether the members of the group share the messages (CLUSTERING), or each gets all of them
   * (BROADCASTING). With CLUSTERING, the members divide the queues, and the cluster stores the offsets. With
   * BROADCASTING, offsets are kept only in memory, so each start begins at `consumeFromWhere`. Failed
   * messages are then logged but not redelivered, unless the subscription has an `order`. Default CLUSTERING.
   */
  readonly messageModel?: MessageModel | undefined;
  /**
   * Where a group starts in a topic that it has not consumed before. With CONSUME_FROM_FIRST_OFFSET it gets all stored messages, with
   * CONSUME_FROM_LAST_OFFSET only later ones, and CONSUME_FROM_TIMESTAMP starts at `consumeTimestamp`. Queues that are added later are
   * consumed from their beginning. Without this option, a `consumeTimestamp` applies, and a broadcasting consumer gets only later
   * messages, because it would otherwise get all messages again at each start. Default CONSUME_FROM_FIRST_OFFSET.
   */
  readonly consumeFromWhere?: ConsumeFromWhere | undefined;
  /**
   * Assigns queues to the members of the group, which must all use the same strategy:
   * `allocateQueuesAveragely`, `allocateQueuesByCircle`, `allocateQueuesByHash` or a function of your own. If
   * all members use the default, they divide the old queues of a moved topic separately from the new ones.
   * Default `allocateQueuesAveragely`.
   */
  readonly allocateMessageQueueStrategy?: AllocateMessageQueueStrategy | undefined;
  /**
   * The time at which a new group starts: a `Date`, `yyyyMMddHHmmss` in local time, or text such as `2026-12-24 18:00+01:00`. It needs no
   * `consumeFromWhere`. Default: half an hour ago, with CONSUME_FROM_TIMESTAMP.
   */
  readonly consumeTimestamp?: Date | string | undefined;
  /** Pulling from a queue pauses while more of its messages than this are unfinished. Default 1000. */
  readonly pullThresholdForQueue?: number | undefined;
  /** Pulling from a queue pauses while its unfinished messages have more MiB than this. Default 100. */
  readonly pullThresholdSizeForQueue?: number | undefined;
  /**
   * Time in which this member may finish the messages in progress of a queue that goes to another member, ms. The other member waits
   * for their commit, so that they are not delivered again. Use the same value for all members. With 0, queues that are not consumed in
   * order change hands at once. Default 5000.
   */
  readonly handoverTimeout?: number | undefined;
}

/** Options of `DefaultMQPushConsumer`. */
export interface PushConsumerOptions extends ConsumerOptions {
  /** Maximum number of concurrent handler calls. Default 20. */
  readonly concurrency?: number | undefined;
  /**
   * Time after which a handler counts as failed, ms: its `signal` is aborted, and its message is delivered
   * again later. In a subscription with an `order`, the message is delivered again only when the handler has
   * ended. A handler that runs for a minute is logged in any case. Default: none.
   */
  readonly handlerTimeout?: number | undefined;
  /** Records each handler call for RocketMQ's message trace, in the topic `RMQ_SYS_TRACE_TOPIC`. Default false. */
  readonly enableMsgTrace?: boolean | undefined;
  /** Maximum number of messages per call of a registered listener. Default 1. */
  readonly consumeMessageBatchMaxSize?: number | undefined;
  /**
   * Maximum number of messages per pull. Without this option, pulls grow while the handlers finish a whole pull within 2 ms. A broker
   * returns at most 800 messages or 256 KiB. Default: 32 at first.
   */
  readonly pullBatchSize?: number | undefined;
  /** Pulling from a queue pauses while this many of its messages follow an unfinished one. Default 2000. */
  readonly consumeConcurrentlyMaxSpan?: number | undefined;
  /** Interval between commits of changed offsets, ms. Default 5000. */
  readonly persistConsumerOffsetInterval?: number | undefined;
  /**
   * Number of redeliveries before a message is moved to the dead letters. If this option is not set, a
   * `Consumer` with an `order` retries without limit, except that a resent dead letter gets 16 retries.
   * Default: the setting of the consumer group (16).
   */
  readonly maxReconsumeTimes?: number | undefined;
  /**
   * Whether subscriptions without an `order` of their own get `order: 'queue'`, so that the messages of each
   * queue are processed in sequence. Default false.
   */
  readonly orderly?: boolean | undefined;
  /**
   * Delay before a failed message is retried in a subscription with an `order`, ms, from 10 to 30000. Default
   * 1000.
   */
  readonly suspendCurrentQueueTimeMillis?: number | undefined;
  /**
   * Interval between renewals of the locks that this member holds on the queues that it consumes in order,
   * ms. Default 20000.
   */
  readonly rebalanceLockInterval?: number | undefined;
  /**
   * Time for which this member relies on a queue lock after its last renewal, ms. After 60000 the master can give
   * the queue to another member, so that value or more counts as 59000. Default 30000.
   */
  readonly rebalanceLockMaxLiveTime?: number | undefined;
}

/** The configuration of the components that all consumers share. */
export interface ConsumerConfig extends ClientConfig {
  readonly consumerGroup: string;
  readonly messageModel: MessageModel;
  readonly consumeFromWhere: ConsumeFromWhere;
  readonly allocateMessageQueueStrategy: AllocateMessageQueueStrategy;
  /** Ms since 1970. */
  readonly consumeTimestamp: number;
  readonly pullBatchSize: number;
  /** Pulls grow from `pullBatchSize` up to this while the application waits for them. */
  readonly pullBatchSizeMax: number;
  readonly pullThresholdForQueue: number;
  readonly pullThresholdBytesForQueue: number;
  readonly consumeConcurrentlyMaxSpan: number;
  readonly handoverTimeout: number;
  /** Null if only the application commits offsets. */
  readonly persistConsumerOffsetInterval: number | null;
}

export interface PushConsumerConfig extends ConsumerConfig {
  readonly concurrency: number;
  /** `Infinity`: none. */
  readonly handlerTimeout: number;
  readonly enableMsgTrace: boolean;
  readonly consumeMessageBatchMaxSize: number;
  /** -1: the setting of the consumer group on the broker; unlimited for ordered messages. */
  readonly maxReconsumeTimes: number;
  readonly orderly: boolean;
  readonly suspendCurrentQueueTimeMillis: number;
  readonly rebalanceLockInterval: number;
  readonly rebalanceLockMaxLiveTime: number;
}

const MIB = 1_048_576;
/** Time after which a broker gives a locked queue to another member. */
const BROKER_LOCK_MS = 60_000;
/** Leaves a second for clocks that run at different speeds. */
const LOCK_RELIANCE_MS = BROKER_LOCK_MS - 1_000;
const DEFAULT_REWIND_MS = 1_800_000;
const MESSAGE_MODELS: readonly string[] = ['CLUSTERING', 'BROADCASTING'];
const FROM_WHERE: readonly string[] = [
  'CONSUME_FROM_LAST_OFFSET',
  'CONSUME_FROM_FIRST_OFFSET',
  'CONSUME_FROM_TIMESTAMP',
];

/** @throws MQClientException ERR_MQ_BAD_OPTIONS with all errors. */
export function parseConsumerOptions(
  consumerGroup: string,
  options: PushConsumerOptions,
  ports: Pick<ClientPorts, 'clock' | 'process'>,
): PushConsumerConfig {
  const faults: string[] = [];
  const shared = parseSharedOptions(consumerGroup, options, faults, ports);
  const consumeConcurrentlyMaxSpan = options.consumeConcurrentlyMaxSpan ?? 2000;
  const heldMax = Math.min(shared.pullThresholdForQueue, consumeConcurrentlyMaxSpan);
  const config: PushConsumerConfig = {
    ...shared,
    concurrency: options.concurrency ?? 20,
    handlerTimeout: options.handlerTimeout ?? Number.POSITIVE_INFINITY,
    enableMsgTrace: options.enableMsgTrace ?? false,
    consumeMessageBatchMaxSize: options.consumeMessageBatchMaxSize ?? 1,
    pullBatchSize: options.pullBatchSize ?? 32,
    pullBatchSizeMax: options.pullBatchSize ?? Math.min(Math.max(heldMax, 32), 1024),
    consumeConcurrentlyMaxSpan,
    persistConsumerOffsetInterval: options.persistConsumerOffsetInterval ?? 5000,
    maxReconsumeTimes: options.maxReconsumeTimes ?? -1,
    orderly: options.orderly ?? false,
    suspendCurrentQueueTimeMillis: options.suspendCurrentQueueTimeMillis ?? 1000,
    rebalanceLockInterval: options.rebalanceLockInterval ?? 20_000,
    rebalanceLockMaxLiveTime: lockLifeOf(options, shared),
  };
  requireWithin(faults, 'concurrency', config.concurrency, 1, 10_000);
  if (!(config.handlerTimeout >= 1)) faults.push('handlerTimeout must be at least 1 ms');
  requireWithin(faults, 'consumeMessageBatchMaxSize', config.consumeMessageBatchMaxSize, 1, 1024);
  requireWithin(faults, 'pullBatchSize', config.pullBatchSize, 1, 1024);
  requireWithin(faults, 'consumeConcurrentlyMaxSpan', config.consumeConcurrentlyMaxSpan, 1, 65_535);
  requireWithin(faults, 'maxReconsumeTimes', config.maxReconsumeTimes, -1, 0x7fffffff);
  requireWithin(faults, 'suspendCurrentQueueTimeMillis', config.suspendCurrentQueueTimeMillis, 10, 30_000);
  requireInterval(faults, 'persistConsumerOffsetInterval', config.persistConsumerOffsetInterval);
  const { rebalanceLockInterval, rebalanceLockMaxLiveTime } = config;
  if (!(rebalanceLockInterval >= 1000 && rebalanceLockInterval < rebalanceLockMaxLiveTime)) {
    faults.push('rebalanceLockInterval must be at least 1000 ms and less than rebalanceLockMaxLiveTime');
  }
  checkOptionNames(options, faults);
  requireNoFaults(faults);
  return Object.freeze(config);
}

/** A member that relied on a lock for longer than brokers keep it could consume a queue together with its next holder. */
function lockLifeOf(options: PushConsumerOptions, { logger }: Pick<ClientConfig, 'logger'>): number {
  const wanted = options.rebalanceLockMaxLiveTime ?? 30_000;
  if (!(wanted >= BROKER_LOCK_MS)) return wanted;
  logger.warn(
    { wanted, used: LOCK_RELIANCE_MS },
    'rebalanceLockMaxLiveTime is longer than brokers keep a lock',
  );
  return LOCK_RELIANCE_MS;
}

export type SharedConfig = Omit<
  ConsumerConfig,
  'pullBatchSize' | 'pullBatchSizeMax' | 'consumeConcurrentlyMaxSpan' | 'persistConsumerOffsetInterval'
>;

/** The options of all consumers. Adds their errors to `faults`. */
export function parseSharedOptions(
  consumerGroup: string,
  options: ConsumerOptions,
  faults: string[],
  ports: Pick<ClientPorts, 'clock' | 'process'>,
): SharedConfig {
  const config: SharedConfig = {
    ...parseClientOptions(options, faults, ports),
    consumerGroup,
    messageModel: options.messageModel ?? 'CLUSTERING',
    consumeFromWhere: options.consumeFromWhere ?? defaultStartOf(options),
    allocateMessageQueueStrategy: options.allocateMessageQueueStrategy ?? allocateQueuesAveragely,
    consumeTimestamp: parseConsumeTimestamp(options.consumeTimestamp, ports.clock.now(), faults),
    pullThresholdForQueue: options.pullThresholdForQueue ?? 1000,
    pullThresholdBytesForQueue: (options.pullThresholdSizeForQueue ?? 100) * MIB,
    handoverTimeout: options.handoverTimeout ?? 5000,
  };
  checkGroup(consumerGroup, faults);
  if (!MESSAGE_MODELS.includes(config.messageModel)) {
    faults.push(`messageModel must be one of ${MESSAGE_MODELS.join(', ')}`);
  }
  if (!FROM_WHERE.includes(config.consumeFromWhere)) {
    faults.push(`consumeFromWhere must be one of ${FROM_WHERE.join(', ')}`);
  }
  if (options.consumeTimestamp !== undefined && config.consumeFromWhere !== 'CONSUME_FROM_TIMESTAMP') {
    faults.push(`consumeTimestamp contradicts ${config.consumeFromWhere}; leave out one of the two options`);
  }
  requireWithin(faults, 'handoverTimeout', config.handoverTimeout, 0, 3_600_000);
  requireWithin(faults, 'pullThresholdForQueue', config.pullThresholdForQueue, 1, 65_535);
  if (!(config.pullThresholdBytesForQueue > 0 && config.pullThresholdBytesForQueue <= 1024 * MIB)) {
    faults.push('pullThresholdSizeForQueue must be above 0 and at most 1024 MiB');
  }
  return config;
}

function defaultStartOf({ consumeTimestamp, messageModel }: ConsumerOptions): ConsumeFromWhere {
  if (consumeTimestamp !== undefined) return 'CONSUME_FROM_TIMESTAMP';
  return messageModel === 'BROADCASTING' ? 'CONSUME_FROM_LAST_OFFSET' : 'CONSUME_FROM_FIRST_OFFSET';
}

export function requireInterval(faults: string[], name: string, ms: number | null): void {
  if (ms !== null && !(ms >= 10)) faults.push(`${name} must be at least 10 ms`);
}

export function requireWithin(faults: string[], name: string, value: number, min: number, max: number): void {
  if (Number.isInteger(value) && value >= min && value <= max) return;
  faults.push(`${name} must be a whole number from ${min} to ${max}, not ${value}`);
}

/** Adds to `faults` if the text is not a valid time. */
function parseConsumeTimestamp(text: unknown, now: number, faults: string[]): number {
  if (text === undefined) return now - DEFAULT_REWIND_MS;
  if (text instanceof Date && text.getTime() >= 0) return text.getTime();
  // Programs in JavaScript may pass the digits as a number.
  const reading = typeof text === 'string' || typeof text === 'number' ? readCompactTime(String(text)) : null;
  if (reading?.type === 'time') return reading.ms;
  faults.push(
    reading === null
      ? 'consumeTimestamp must be a valid Date, yyyyMMddHHmmss, such as "20261224180000", or a time such as "2026-12-24 18:00Z"'
      : `consumeTimestamp: ${reading.problem}`,
  );
  return Number.NaN;
}
