import { nearestName } from '@ledgermq/platform';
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

/** Limits the memory and the warnings of one `NameCheck`. */
const UNKNOWN_NAMES_MAX = 1_000;

interface Warnings {
  warn(details: object, message: string): void;
}

/** By the name of a property that does not exist: what to write in its place. */
export type Hints = ReadonlyMap<string, string>;

/** Warns once of each property that is ignored. */
export class NameCheck {
  readonly #known: ReadonlySet<string>;
  readonly #logger: Warnings;
  readonly #warnsOf: 'unknown' | 'misspelt';
  readonly #hints: Hints;
  readonly #unknown: Set<string> = new Set();

  /** @param warnsOf with `misspelt`, only names that resemble a known one or have a hint. */
  constructor(
    known: Iterable<string>,
    logger: Warnings,
    warnsOf: 'unknown' | 'misspelt' = 'unknown',
    hints: Hints = new Map(),
  ) {
    this.#known = new Set(known);
    this.#logger = logger;
    this.#warnsOf = warnsOf;
    this.#hints = hints;
  }

  check(given: object): void {
    for (const name in given) {
      if (this.#known.has(name) || this.#unknown.has(name)) continue;
      const hint = this.#hints.get(name);
      if (hint === undefined && this.#unknown.size >= UNKNOWN_NAMES_MAX) continue;
      this.#unknown.add(name);
      if (hint === undefined && this.#warnsOf === 'misspelt' && nearestName(name, this.#known) === null)
        continue;
      const reason = hint === undefined ? unknownText(name, this.#known) : `${name} is unknown; ${hint}`;
      this.#logger.warn({ reason }, 'a property is ignored');
    }
  }
}

/**
 * Warns of each option that no client has. Each kind of client ignores the options of the others, so that one object can serve
 * all. The type requires that the list above is complete.
 */
export function checkOptionNames<Options extends object>(
  options: Options & Readonly<Record<Exclude<keyof Options, OptionName>, never>>,
  logger: Warnings,
): void {
  new NameCheck(OPTIONS, logger).check(options);
}

/** The names of all properties of a type, for `requireNames`. */
export type Names<T> = Readonly<Record<keyof T, true | object>>;

/**
 * For methods that have never accepted other properties.
 *
 * @throws MQClientException ERR_MQ_BAD_OPTIONS for a property with another name.
 */
export function requireNames(given: object, names: object): void {
  for (const name of Object.keys(given)) {
    if (!Object.hasOwn(names, name)) throw badOptions(unknownText(name, Object.keys(names)));
  }
}
