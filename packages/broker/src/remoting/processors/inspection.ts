import { Buffer } from 'node:buffer';
import {
  decodeFindMessagesHeader,
  encodeFindProgress,
  readOffset,
  readOptionalText,
  readText,
  type JourneyQuery,
  type NodeChanges,
  type TimerList,
} from '@ledgermq/protocol';
import { perform, type Operation } from '../../service/common/operation.ts';
import { refused } from '../../service/common/refusal.ts';
import { findMessages, type MessagesFound } from '../../service/journey/find-messages.ts';
import { journeyOf, type JourneyFound } from '../../service/journey/journey.ts';
import { answering, type Reply } from '../request/reply.ts';
import type { ProcessorParts, Processors } from './processor.ts';

type Name =
  | 'LEDGERMQ_FIND_MESSAGES'
  | 'LEDGERMQ_GET_JOURNEY'
  | 'LEDGERMQ_LIST_TIMERS'
  | 'LEDGERMQ_END_TIMER'
  | 'LEDGERMQ_LIST_CHANGES';

interface Listed {
  readonly type: 'listed';
  readonly list: TimerList;
}

/** What the console and `ledgermq messages explain` ask. */
export function inspectionProcessors({
  service,
  group,
  config,
  changes,
  clusterView,
}: ProcessorParts): Processors<Name> {
  return {
    LEDGERMQ_FIND_MESSAGES({ extFields }, context) {
      const { admission } = context;
      const restricted = admission?.isRestricted === true && !config.accessAuditOnly;
      const mayRead = restricted ? (topic: string) => admission.mayRead(topic) : null;
      const settle = answering<MessagesFound>(context, ({ hits, next, gap }) => ({
        extFields: encodeFindProgress({
          addresses: hits.map(({ address }) => address),
          next,
          gap,
          restricted,
        }),
        body: Buffer.concat(hits.map(({ record }) => record)),
      }));
      perform(findMessages(service, decodeFindMessagesHeader(extFields), mayRead), settle);
    },
    LEDGERMQ_GET_JOURNEY({ extFields }, context) {
      const copyId = readOptionalText(extFields, 'copyId');
      const consumerGroup = readOptionalText(extFields, 'consumerGroup');
      const query: JourneyQuery = {
        topic: readText(extFields, 'topic'),
        msgId: readText(extFields, 'msgId'),
        ...(copyId !== null && { copyId }),
        ...(consumerGroup !== null && consumerGroup !== '' && { consumerGroup }),
      };
      const settle = answering<JourneyFound>(context, ({ journey }) =>
        json({ ...journey, brokerNames: clusterView().groups.map(({ brokerName }) => brokerName) }),
      );
      perform(journeyOf(service, query, context), settle);
    },
    LEDGERMQ_LIST_TIMERS({ extFields }, context) {
      const count = readOffset(extFields, 'count');
      const settle = answering<Listed>(context, ({ list }) => json(list));
      perform(listed(service.timers.list(count)), settle);
    },
    LEDGERMQ_END_TIMER({ extFields }, context) {
      const offset = readOffset(extFields, 'offset');
      const action = readText(extFields, 'action');
      if (action !== 'deliver' && action !== 'cancel')
        return refused('parameter-illegal', 'the action must be deliver or cancel');
      return perform(service.timers.end(offset, action, context), answering(context));
    },
    LEDGERMQ_LIST_CHANGES(_command, { user }) {
      const kept = changes.list();
      // Only Super users may read the policies of others.
      const seesUsers = user === null || user.type === 'Super';
      const visible = kept.changes.filter(
        ({ resource }) => seesUsers || resource?.startsWith('User:') !== true,
      );
      return json({
        nodeId: group.memberId,
        droppedTo: kept.droppedTo,
        changes: visible,
      } satisfies NodeChanges);
    },
  };
}

function* listed(listing: Operation<TimerList>): Operation<Listed> {
  return { type: 'listed', list: yield* listing };
}

function json(value: object): Reply {
  return { body: Buffer.from(JSON.stringify(value)) };
}
