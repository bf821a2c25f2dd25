import {
  allLimitsOf,
  collectOptions,
  givenOptions,
  GROUP_OPTIONS,
  isInRange,
  newRetryPolicyFault,
  optionFaults,
  type GroupLimits,
  type RetryPolicy,
  type SubscriptionGroupConfig,
} from '@ledgermq/protocol';
import { requireNoFaults } from '../../options/config.ts';
import { isRecord, requireNames, type Names } from '../../options/option-names.ts';

/** Options of `ensureGroup`. A setting that is not given keeps its value. */
export interface EnsureGroupOptions {
  /** Number of redeliveries before a message is moved to the dead letters, from 0. Default: unchanged; 16 for a new group. */
  readonly maxReconsumeTimes?: number | undefined;
  /**
   * The delays of redeliveries. Null removes the policy: the delays are then 10 s, 30 s, 1 min and so on. Default: unchanged; null
   * for a new group.
   */
  readonly retryPolicy?: RetryPolicy | null | undefined;
  /**
   * The percentage of requests for messages that begin at the highest priority, from 0 to 100. The other
   * requests begin at each level in turn, so that low levels do not starve. Default: unchanged; 100 for a new
   * group.
   */
  readonly priorityFactor?: number | undefined;
  /**
   * How long the group waits for a filter whose last member has gone, ms, from a minute to 30 days. During
   * this time, the messages that only this filter accepts count as lag, and block later messages that must
   * follow them in order. Afterwards they are still kept for the filter, but block nothing. Default:
   * unchanged; 60,000 for a new group.
   */
  readonly filterWaitMs?: number | undefined;
  /**
   * Whether retention may delete messages that the group has not finished. Otherwise they are kept, however
   * long its consumers are away. Default: unchanged; false for a new group.
   */
  readonly temporary?: boolean | undefined;
  /**
   * Limits on concurrency and rate over all workers of the group, by the name of the topic, which must exist.
   * Null removes the limits of a topic. While a topic has limits, the group cannot read it with a consumer
   * that pulls. Limits are divided among the broker groups of the topic. Default: unchanged; none for a new
   * group.
   */
  readonly limits?: Readonly<Record<string, GroupLimits | null>> | undefined;
}

/** A consumer group, as the brokers know it. */
export interface GroupDescription {
  /** The name of the consumer group. */
  readonly group: string;
  /** Number of redeliveries before a message is moved to the dead letters. */
  readonly maxReconsumeTimes: number;
  /** The delays of redeliveries. Null if the group has the default delays: 10 s, 30 s, 1 min and so on. */
  readonly retryPolicy: RetryPolicy | null;
  /** The group's limits on concurrency and rate, by the name of the topic. Absent if it has none. */
  readonly limits?: Readonly<Record<string, GroupLimits>>;
  /** The percentage of requests for messages that begin at the highest priority. Absent if it is 100. */
  readonly priorityFactor?: number;
  /**
   * How long the messages of a filter whose last member has gone count as lag and block later messages in
   * order, ms. Absent if it is the default of a minute.
   */
  readonly filterWaitMs?: number;
  /** True if retention may delete messages that the group has not finished. Absent otherwise. */
  readonly temporary?: boolean;
}

const ENSURE_GROUP_OPTIONS: Names<EnsureGroupOptions> = {
  maxReconsumeTimes: true,
  retryPolicy: true,
  limits: true,
  ...GROUP_OPTIONS,
};

export function checkGroupOptions(options: EnsureGroupOptions): void {
  requireNames(options, ENSURE_GROUP_OPTIONS);
  requireNoFaults(faultsOf(options));
}

export function describeGroup(config: SubscriptionGroupConfig): GroupDescription {
  const limits = Array.from(
    allLimitsOf(config),
    ([topic, { part: _part, parts: _parts, ...whole }]) => [topic, whole] as const,
  );
  const options = collectOptions(GROUP_OPTIONS, (row) => {
    const value = row.read(config.attributes);
    // Early releases stored these attributes unchecked.
    const isValid = row.range === null || isInRange(row.range, value);
    return isValid && value !== row.default ? value : undefined;
  }) as Pick<GroupDescription, keyof typeof GROUP_OPTIONS>;
  return {
    group: config.groupName,
    maxReconsumeTimes: config.retryMaxTimes,
    retryPolicy: config.retryPolicy,
    ...(limits.length > 0 && { limits: Object.fromEntries(limits) }),
    ...options,
  };
}

function faultsOf(options: EnsureGroupOptions): string[] {
  const { maxReconsumeTimes = 0, retryPolicy = null } = options;
  const isCount = Number.isInteger(maxReconsumeTimes) && maxReconsumeTimes >= 0;
  return [
    isCount ? null : `maxReconsumeTimes must be a whole number from 0, not ${maxReconsumeTimes}`,
    isRecord(options.limits ?? {}) ? null : 'limits must be an object with a property for each topic',
    retryPolicy === null ? null : newRetryPolicyFault(retryPolicy),
    ...optionFaults(givenOptions(GROUP_OPTIONS, options)),
  ].filter((fault) => fault !== null);
}
