import type { TopicOnBroker } from '@ledgermq/client/internal';
import { DRAINING, MOVING_TO, staysInOneBrokerGroup, TopicPerm, type TopicConfig } from '@ledgermq/protocol';

export { DRAINING };

/** The permission of a topic, less what its routes have no queues for. */
export function usablePerm(config: TopicConfig): number {
  const { perm, readQueueNums, writeQueueNums } = config;
  const takesSends = writeQueueNums > 0 && !isDraining(config);
  return perm & ((readQueueNums > 0 ? TopicPerm.read : 0) | (takesSends ? TopicPerm.write : 0));
}

export function isDraining({ attributes }: TopicConfig): boolean {
  return attributes[DRAINING] === 'true';
}

export function isMoving(places: readonly TopicOnBroker[]): boolean {
  return places.some(({ config }) => config.attributes[MOVING_TO]);
}

export function isSingle(places: readonly TopicOnBroker[]): boolean {
  return places.some(({ config }) => staysInOneBrokerGroup(config.attributes));
}
