import { poll } from '@ledgermq/platform';
import {
  KEY_GUARD_STATUS,
  KEY_PARTNERS,
  RequestCode,
  ResponseCode,
  type KeyGuardStatus,
} from '@ledgermq/protocol';
import type { Cluster } from '../cluster.ts';
import { refusalBy } from '../errors.ts';

/** Longer than an election takes, or the news of a new broker group. */
export const GUARD_PATIENCE_MS = 30_000;

const OF_ROCKETMQ: KeyGuardStatus = {
  partners: [],
  switching: false,
  unread: null,
  lagging: [],
  clusterVersion: 0,
  isLimited: false,
};

/** @param readQueues asks for `unread` */
export async function guardStatus(
  cluster: Cluster,
  brokerName: string,
  topic: string,
  readQueues?: number,
): Promise<KeyGuardStatus> {
  const header = { topic, ...(readQueues !== undefined && { readQueueNums: String(readQueues) }) };
  const response = await cluster.askBroker(brokerName, RequestCode.LEDGERMQ_GET_KEY_GUARD, header, {
    retryMs: GUARD_PATIENCE_MS,
  });
  if (response.code === ResponseCode.REQUEST_CODE_NOT_SUPPORTED) return OF_ROCKETMQ;
  if (response.code !== ResponseCode.SUCCESS) throw refusalBy(brokerName, response);
  return KEY_GUARD_STATUS.decode(response.extFields);
}

/** What a move of the topic's keys means for the consumer groups that its broker groups report as lagging. */
export function laggingRisks(topic: string, statuses: readonly KeyGuardStatus[]): string[] {
  return [...new Set(statuses.flatMap(({ lagging }) => lagging))].map(
    (group) =>
      `${group} consumes ${topic} in order, and is stuck or far behind. Newer messages wait for the older ones of their key, ` +
      'which can stop the whole group unless it consumes by key and is at most 10,000 messages behind',
  );
}

/** Tries again while the broker group cannot reach the others, or an earlier change is under way. */
export async function putGuard(
  cluster: Cluster,
  brokerName: string,
  topic: string,
  brokers: readonly string[],
): Promise<void> {
  const header = { topic, ...KEY_PARTNERS.encode(brokers) };
  await poll(cluster.ports.clock, GUARD_PATIENCE_MS, async (last) => {
    const response = await cluster.askBroker(brokerName, RequestCode.LEDGERMQ_GUARD_KEYS, header, {
      retryMs: GUARD_PATIENCE_MS,
    });
    if (response.code === ResponseCode.SUCCESS) return true;
    if (last || response.code !== ResponseCode.SYSTEM_ERROR) throw refusalBy(brokerName, response);
    return false;
  });
}

/** Whether these broker groups can keep the order of keys, add levels to a topic, and move it among themselves. */
export function arePartners(brokers: readonly string[], statuses: readonly KeyGuardStatus[]): boolean {
  return statuses.every(({ partners }) => brokers.every((name) => partners.includes(name)));
}
