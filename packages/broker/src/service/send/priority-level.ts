import { MessageProperty, SysFlag } from '@ledgermq/protocol';
import { hasPriorities, JobProperty, priorityIn } from '@ledgermq/protocol/internal';
import { refused, type Refusal } from '../common/refusal.ts';
import { valueOf } from '../properties/stored-properties.ts';
import type { SendTarget } from './send-target.ts';
import type { SentMessage } from './sent-message.ts';

/** LedgerMQ's client and the gateway set one of these. */
const OWN_SENDER = SysFlag.UNIQ_KEY_PER_SEND | SysFlag.UNIQ_KEY_PER_CLIENT;

/**
 * The target of a message with the queue of its priority, if the topic has priorities. Without a priority it gets the lowest level,
 * unless its application may have chosen the queue, as with RocketMQ's remoting clients.
 */
export function withLevel(
  target: SendTarget,
  { sysFlag, queueId }: Pick<SentMessage, 'sysFlag' | 'queueId'>,
  properties: string | Buffer,
): SendTarget | Refusal {
  const { topic, config } = target;
  if (!hasPriorities(config.attributes)) return target;
  const pairs = properties.toString();
  if (valueOf(pairs, MessageProperty.SHARDING_KEY) !== null)
    return refused(
      'message-illegal',
      `topic[${topic}] has priorities, which would reorder the messages of a sharding key`,
    );
  const text = valueOf(pairs, JobProperty.PRIORITY);
  if (text === null) {
    const isChosen = (sysFlag & OWN_SENDER) === 0 || (sysFlag & SysFlag.QUEUE_BY_CALLER) !== 0;
    return isChosen && queueId >= 0 ? target : { ...target, queueId: 0 };
  }
  const priority = priorityIn(text);
  if (priority === null)
    return refused('message-illegal', `a priority must be a whole number from 0, not "${text.slice(0, 32)}"`);
  return { ...target, queueId: Math.min(priority, config.writeQueueNums - 1) };
}
