import { badOptions } from '../errors.ts';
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
  'credentials',
  'enableMsgTrace',
  'handlerTimeout',
  'handoverTimeout',
  'heartbeatBrokerInterval',
  'instanceName',
  'leaseTime',
  'logger',
  'maxInFlight',
  'maxInFlightBytes',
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
  'releaseOnDisconnect',
  'retryDeadline',
  'sendMsgTimeout',
  'signal',
  'suspendCurrentQueueTimeMillis',
  'timeout',
  'tls',
] as const;

type OptionName = (typeof OPTIONS)[number];

/**
 * Adds a fault for each option that no client has. Each kind of client ignores the options of the others, so that one object can serve
 * all. The type requires that the list above is complete.
 */
export function checkOptionNames<Options extends object>(
  options: Options & Readonly<Record<Exclude<keyof Options, OptionName>, never>>,
  faults: string[],
): void {
  for (const name of Object.keys(options))
    if (!(OPTIONS as readonly string[]).includes(name)) faults.push(unknownText(name, OPTIONS));
}

/** The names of all properties of a type, for `requireNames`. */
export type Names<T> = Readonly<Record<keyof T, true | object>>;

/**
 * Checks the names in an object of options.
 *
 * @param hints by the name of an option that does not exist: what to write in its place
 * @throws MQClientException ERR_MQ_BAD_OPTIONS for a property with another name.
 */
export function requireNames(given: object, names: object, hints?: ReadonlyMap<string, string>): void {
  for (const name of Object.keys(given)) {
    if (Object.hasOwn(names, name)) continue;
    const hint = hints?.get(name);
    throw badOptions(
      hint === undefined ? unknownText(name, Object.keys(names)) : `${name} is unknown; ${hint}`,
    );
  }
}
