import { MQClientException } from './errors.ts';
import { unknownText } from './unknown-name.ts';

/** The options of all kinds of clients. */
const OPTIONS = [
  'allocateMessageQueueStrategy',
  'autoCommit',
  'autoCommitIntervalMillis',
  'batch',
  'compressMsgBodyOverHowmuch',
  'concurrency',
  'consumeConcurrentlyMaxSpan',
  'consumeFromWhere',
  'consumeMessageBatchMaxSize',
  'consumeTimestamp',
  'enableMsgTrace',
  'handlerTimeout',
  'handoverTimeout',
  'heartbeatBrokerInterval',
  'instanceName',
  'logger',
  'maxInFlight',
  'maxMessageSize',
  'maxReconsumeTimes',
  'messageModel',
  'namesrvAddr',
  'openTelemetry',
  'orderly',
  'persistConsumerOffsetInterval',
  'pollNameServerInterval',
  'pollTimeoutMillis',
  'pullBatchSize',
  'pullThresholdForQueue',
  'pullThresholdSizeForQueue',
  'rebalanceLockInterval',
  'rebalanceLockMaxLiveTime',
  'retryDeadline',
  'sendMsgTimeout',
  'signal',
  'suspendCurrentQueueTimeMillis',
  'timeout',
] as const;

type OptionName = (typeof OPTIONS)[number];

const KNOWN: ReadonlySet<string> = new Set(OPTIONS);

/**
 * Adds an error to `faults` for each option that no client has. Each kind of client ignores the options of the others, so that one
 * object can serve all. The type requires that the list above is complete.
 */
export function checkOptionNames<Options extends object>(
  options: Options & Readonly<Record<Exclude<keyof Options, OptionName>, never>>,
  faults: string[],
): void {
  for (const name of Object.keys(options)) if (!KNOWN.has(name)) faults.push(unknownText(name, KNOWN));
}

/** The names of all properties of a type, for `requireNames`. */
export type Names<T> = Readonly<Record<keyof T, true>>;

/** @throws MQClientException ERR_MQ_BAD_OPTIONS for a property with another name. */
export function requireNames(given: object, names: Readonly<Record<string, true>>): void {
  for (const name of Object.keys(given)) {
    if (Object.hasOwn(names, name)) continue;
    throw new MQClientException('ERR_MQ_BAD_OPTIONS', unknownText(name, Object.keys(names)), {
      outcome: 'rejected',
    });
  }
}
