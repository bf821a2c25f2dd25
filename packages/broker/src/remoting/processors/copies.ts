import {
  readRecords,
  readText,
  RESENT_MARKS,
  RESENT_QUESTION,
  STORE_COPIES,
  STORED_COPIES,
  type CopyObstacle,
} from '@ledgermq/protocol';
import { Since } from '../../machine/cluster-version.ts';
import { perform } from '../../service/common/operation.ts';
import { needsUpgrade } from '../../service/common/refusal.ts';
import { CopyOperation, type CopiesResult, type Obstacle } from '../../service/send/store-copies.ts';
import { answering, responseCodeOf } from '../request/reply.ts';
import type { ProcessorParts, Processors } from './processor.ts';

type Name = 'LEDGERMQ_STORE_COPIES' | 'LEDGERMQ_GET_RESENT';

/** Resends of dead letters, and replays. */
export function copyProcessors({ service, group }: ProcessorParts): Processors<Name> {
  const operation = new CopyOperation(service.context, service);
  return {
    LEDGERMQ_STORE_COPIES({ extFields, body }, context) {
      const request = {
        ...STORE_COPIES.decode(extFields),
        topic: readText(extFields, 'topic'),
        letterTopic: extFields['letterTopic'] ?? '',
        copies: readRecords(body),
      };
      const settle = answering<CopiesResult>(context, ({ obstacles, ids }) => ({
        extFields: STORED_COPIES.encode({ obstacles: Array.from(obstacles, obstacleOf), ids }),
      }));
      perform(operation.store(request, context), settle);
    },
    LEDGERMQ_GET_RESENT({ extFields }) {
      if (group.clusterVersion < Since.RESENT_MARKS)
        return needsUpgrade('marking resent dead letters', Since.RESENT_MARKS, group);
      const { queueId, offsets } = RESENT_QUESTION.decode(extFields);
      const { topics, resentLetters, configuration } = group.tables;
      const queue = topics.topic(readText(extFields, 'topic'))?.queues.get(queueId);
      const times = offsets.map((offset) => (queue === undefined ? 0 : resentLetters.timeOf(queue, offset)));
      return { extFields: RESENT_MARKS.encode({ times, markedFrom: configuration.marksResentSince }) };
    },
  };
}

function obstacleOf([at, why]: readonly [number, Obstacle]): CopyObstacle {
  return typeof why === 'number'
    ? { at, resentAt: why }
    : { at, code: responseCodeOf(why.reason), remark: why.remark };
}
