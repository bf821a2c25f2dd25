import { isDeepStrictEqual } from 'node:util';
import type { Cluster, GroupOnBroker } from '@ledgermq/client/internal';
import { defaultSubscriptionGroup, poppedTopics, type SubscriptionGroupConfig } from '@ledgermq/protocol';

export interface GroupSettings extends Pick<
  SubscriptionGroupConfig,
  'retryMaxTimes' | 'retryPolicy' | 'consumeEnable'
> {
  readonly fifo: boolean;
  readonly popTopics: readonly string[];
}

/** The settings at the first broker, except that a consumer group counts as paused only if it is paused everywhere. */
export interface SettingsInForce extends GroupSettings {
  /** One sentence for each setting on which the brokers disagree. */
  readonly differences: readonly string[];
}

/** @param topics those that the group consumes; a broker of theirs that lacks the group would create it with the defaults */
export async function settingsInForce(
  cluster: Cluster,
  places: readonly [GroupOnBroker, ...GroupOnBroker[]],
  topics: readonly string[],
): Promise<SettingsInForce> {
  const [{ config: first }] = places;
  const byBroker = new Map(places.map(({ brokerName, config }) => [brokerName, settingsOf(config)]));
  const defaults = settingsOf(defaultSubscriptionGroup(first.groupName));
  const routes = await Promise.all([...new Set(topics)].map((topic) => cluster.routes.refresh(topic)));
  for (const { brokerName } of routes.flatMap((route) => route?.subscribeQueues ?? []))
    if (!byBroker.has(brokerName)) byBroker.set(brokerName, defaults);
  const shown = {
    ...settingsOf(first),
    consumeEnable: [...byBroker.values()].some((one) => one.consumeEnable),
  };
  const differences = (Object.keys(shown) as (keyof GroupSettings)[]).flatMap((name) => {
    if ([...byBroker.values()].every((one) => isDeepStrictEqual(one[name], shown[name]))) return [];
    return `${name} is ${[...byBroker].map(([broker, one]) => `${JSON.stringify(one[name])} on ${broker}`).join(', ')}`;
  });
  return { ...shown, differences };
}

function settingsOf(config: SubscriptionGroupConfig): GroupSettings {
  const { retryMaxTimes, retryPolicy, consumeEnable, consumeMessageOrderly: fifo } = config;
  return { retryMaxTimes, retryPolicy, consumeEnable, fifo, popTopics: poppedTopics(config) };
}
