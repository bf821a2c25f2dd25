import { TopicPerm } from '@ledgermq/protocol';
import { Order } from '../../../machine/tables/leases/lease-rows.ts';
import { refused, type Refusal } from '../../common/refusal.ts';
import type { ServiceContext } from '../../common/service-context.ts';
import { consumeDisabled, groupMissing } from '../../pull/pull-results.ts';
import type { LeaseParts } from '../lease-parts.ts';
import { leaseRequestLimits, type ReceiveRequest, type WatchRequest } from '../lease-requests.ts';
import { isDuration } from '../settle/settle-leases.ts';

/** The refusal for a receive with an invalid number or id; null if all are valid. */
export function receiveFault({
  countMax,
  invisibleMs,
  owner,
  attemptId,
  attemptsMax,
  repetition = 0,
  runMax = 1,
}: ReceiveRequest): Refusal | null {
  const { durationMsMax, idLengthMax } = leaseRequestLimits;
  const illegal = (remark: string): Refusal => refused('parameter-illegal', remark);
  if (!Number.isInteger(countMax) || countMax < 0) return illegal(`the count must not be ${countMax}`);
  if (!isDuration(invisibleMs))
    return illegal(`the invisible time must be 0 to ${durationMsMax} ms, not ${invisibleMs}`);
  if (attemptsMax !== null && !(attemptsMax >= 1)) return illegal('a message must have at least one attempt');
  if (repetition < 0 || runMax < 1) return illegal('repetition must be at least 0, and runMax at least 1');
  const isId = (id: string | null): boolean => id === null || (id.length > 0 && id.length <= idLengthMax);
  return isId(owner) && isId(attemptId)
    ? null
    : illegal(`a client id or attempt id must have 1 to ${idLengthMax} characters`);
}

/** The refusal for a group that may not receive from the topic now; null if it may. */
export function accessFault(
  { replica, config }: ServiceContext,
  { topics }: Pick<LeaseParts, 'topics'>,
  request: Pick<WatchRequest, 'group' | 'topic'>,
): Refusal | null {
  const group = replica.groups.get(request.group);
  const topic = topics.get(request.topic);
  if ((config.brokerPermission & TopicPerm.read) === 0)
    return refused('forbidden', 'the broker pulling message is forbidden');
  if (group === undefined) return groupMissing(request);
  if (!group.consumeEnable) return consumeDisabled(request);
  if (topic === undefined)
    return refused('topic-missing', `topic[${request.topic}] not exist, apply first please!`);
  return (topic.perm & TopicPerm.read) === 0
    ? refused('forbidden', `the topic[${request.topic}] pulling message is forbidden`)
    : null;
}

/** The `Order` that the settings of the group or of the topic ask for. */
export function declaredOrder({ replica }: ServiceContext, group: string, topic: string): number {
  const isFifo = replica.topics.get(topic)?.attributes['message.type'] === 'FIFO';
  return isFifo || replica.groups.get(group)?.consumeMessageOrderly === true ? Order.KEY : Order.NONE;
}
