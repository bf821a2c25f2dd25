import {
  isSystemGroup,
  routedWriteQueues,
  TopicPerm,
  type KeyAnswer,
  type KeyQuestion,
} from '@ledgermq/protocol';
import { isSwitching, lastEnds } from '../../machine/tables/key-epochs.ts';
import type { GroupPort } from '../../replica/group-port.ts';
import type { ServiceContext } from '../common/service-context.ts';
import { progressOf } from './key-progress.ts';
import { GONE } from './other-groups.ts';
import type { QueueKeys } from './queue-keys.ts';

/** The queues of a topic that the routes offer to producers. */
export function writableQueues({ replica, config, retiring }: ServiceContext, topic: string): number {
  const own = replica.topics.get(topic);
  if (own === undefined || retiring()) return 0;
  return (config.brokerPermission & TopicPerm.write) === 0 ? 0 : routedWriteQueues(own);
}

/** The consumer groups of applications that have offsets in a topic. */
export function consumersOf({ offsets }: GroupPort, topic: string): string[] {
  return [...offsets.groupsOf(topic)].filter((group) => !isSystemGroup(group));
}

/** What this broker group tells its partners. */
export function keyAnswer(
  context: ServiceContext,
  keys: QueueKeys,
  { topic, group }: Omit<KeyQuestion, 'epoch'>,
): KeyAnswer {
  const { replica } = context;
  const row = replica.tables.keyEpochs.get(topic);
  const share = row?.guarded === true ? row.share : writableQueues(context, topic);
  if (row === undefined) return { ...GONE, share };
  const keepsEarlier = lastEnds(row).some(
    (end, queueId) => (replica.queues.bounds(topic, queueId)?.minOffset ?? end) < end,
  );
  const progress = group === null ? null : progressOf(replica, keys, row, group);
  return {
    guarded: row.guarded,
    switching: isSwitching(row),
    epoch: row.epoch,
    share,
    keepsEarlier,
    progress,
  };
}
