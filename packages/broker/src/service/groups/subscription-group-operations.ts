import {
  defaultSubscriptionGroup,
  isRetryTopic,
  isSystemGroup,
  retryPolicyFault,
  validateGroup,
  validateTopic,
} from '@ledgermq/protocol';
import type { SubscriptionGroupConfig } from '@ledgermq/protocol';
import { poppedTopics, REQUEST_MODE_PREFIX, type RequestModeChange } from '@ledgermq/protocol/internal';
import { normalizeAttributes } from '../../machine/attributes.ts';
import { ClusterVersion } from '../../machine/cluster-version.ts';
import type { Caller } from '../common/caller.ts';
import { needsUpgrade, refused } from '../common/refusal.ts';
import type { Done, NotDone } from '../common/refusal.ts';
import { machineLimits } from '../../machine/machine-limits.ts';
import type { TopicParts } from '../topics/topic-auto-creation.ts';
import type { GroupPort } from '../../replica/group-port.ts';
import { type Operation, proposed } from '../common/operation.ts';
import { announcedChange } from '../topics/announced-change.ts';

/** Creates, changes and deletes consumer groups. */
export class SubscriptionGroupOperations {
  readonly #replica: GroupPort;
  /** Its announcer is needed because the retry topic appears and disappears with its group. */
  readonly #parts: TopicParts;
  /** The last change of each group that is not applied yet. The next one builds on it. */
  readonly #proposed = new Map<string, SubscriptionGroupConfig>();

  constructor(replica: GroupPort, parts: TopicParts) {
    this.#replica = replica;
    this.#parts = parts;
  }

  /** Replaces the settings of a group. Its request modes change only if the attributes name them. */
  *put(wanted: SubscriptionGroupConfig, caller: Caller): Operation<Done | NotDone> {
    const { announcer, quotas } = this.#parts;
    const { groupName } = wanted;
    const known = this.#replica.groups.get(groupName) !== undefined;
    if (!known) validateGroup(groupName);
    const fault = faultOf(wanted);
    if (fault !== null) return refused('parameter-illegal', fault);
    const group = withRequestModes(wanted, this.#latest(groupName));
    const popped = poppedTopics(group).length;
    if (popped > 0 && this.#replica.clusterVersion < ClusterVersion.V3)
      return needsUpgrade('POP consumption', ClusterVersion.V3, this.#replica);
    if (popped > machineLimits.attributesMax)
      return refused(
        'limit',
        `[LIMIT]a group can have the mode POP for ${machineLimits.attributesMax} topics`,
      );
    const creator = quotas.requesterOf(caller);
    const refusal = known ? null : quotas.admit('groups', creator);
    if (refusal !== null) return refusal;
    const command = {
      type: 'putSubscriptionGroup',
      group,
      autoCreate: false,
      creator: creator ?? '',
    } as const;
    this.#proposed.set(groupName, group);
    try {
      return yield* announcedChange(announcer, yield* proposed(this.#replica, command));
    } finally {
      if (this.#proposed.get(groupName) === group) this.#proposed.delete(groupName);
    }
  }

  /** Creates the group if necessary. */
  setRequestMode(
    { consumerGroup, topic, mode }: RequestModeChange,
    caller: Caller,
  ): Operation<Done | NotDone> {
    const group = this.#latest(consumerGroup) ?? defaultSubscriptionGroup(consumerGroup);
    return this.put({ ...group, attributes: { [REQUEST_MODE_PREFIX + topic]: mode } }, caller);
  }

  #latest(groupName: string): SubscriptionGroupConfig | undefined {
    return this.#proposed.get(groupName) ?? this.#replica.groups.get(groupName);
  }

  /**
   * Deletes a group. Succeeds if the group does not exist; it may have left offsets.
   *
   * @param cleanOffset also deletes its offsets and its retry topic
   */
  *delete(groupName: string, cleanOffset: boolean): Operation<Done | NotDone> {
    if (groupName === '' || isSystemGroup(groupName))
      return refused('parameter-illegal', `group[${groupName}] is a system group and cannot be deleted`);
    this.#proposed.delete(groupName);
    const outcome = yield* proposed(this.#replica, {
      type: 'deleteSubscriptionGroup',
      groupName,
      cleanOffset,
    });
    return yield* announcedChange(this.#parts.announcer, outcome);
  }
}

const INT_MAX = 2 ** 31 - 1;
const UINT_MAX = 2 ** 32 - 1;
/** What both the log and the fields of RocketMQ's tools can hold. */
const RANGES = [
  ['retryQueueNums', 0, machineLimits.topicQueuesMax],
  ['retryMaxTimes', -INT_MAX, INT_MAX],
  ['brokerId', 0, UINT_MAX],
  ['whichBrokerWhenConsumeSlowly', 0, UINT_MAX],
  ['groupSysFlag', 0, INT_MAX],
  ['consumeTimeoutMinute', 0, INT_MAX],
] as const;

function faultOf(group: SubscriptionGroupConfig): string | null {
  for (const [name, min, max] of RANGES) {
    if (group[name] < min || group[name] > max)
      return `${name}[${group[name]}] must be from ${min} to ${max}`;
  }
  const policyFault = group.retryPolicy === null ? null : retryPolicyFault(group.retryPolicy);
  if (policyFault !== null) return policyFault;
  for (const [name, value] of Object.entries(group.attributes)) {
    if (!name.startsWith(REQUEST_MODE_PREFIX))
      return `unknown attribute ${name}: groups have only ${REQUEST_MODE_PREFIX}TOPIC`;
    if (value !== 'POP' && value !== 'PULL') return `attribute ${name} must be POP or PULL, not "${value}"`;
    const topic = name.slice(REQUEST_MODE_PREFIX.length);
    validateTopic(topic);
    if (value === 'POP' && isRetryTopic(topic))
      return `${topic} is a retry topic, which consumers always pull`;
  }
  return null;
}

function withRequestModes(
  group: SubscriptionGroupConfig,
  before: SubscriptionGroupConfig | undefined,
): SubscriptionGroupConfig {
  const attributes = { ...before?.attributes, ...group.attributes };
  const topics = poppedTopics({ ...group, attributes });
  const modes = topics.map((topic) => [REQUEST_MODE_PREFIX + topic, 'POP'] as const);
  return { ...group, attributes: normalizeAttributes(Object.fromEntries(modes)) };
}
