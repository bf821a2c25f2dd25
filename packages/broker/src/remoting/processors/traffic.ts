import { readText, type ReplicaTrafficPoints } from '@ledgermq/protocol';
import { Buffer } from 'node:buffer';
import type { Reply } from '../request/reply.ts';
import type { ProcessorParts, Processors } from './processor.ts';

type Name = 'LEDGERMQ_GET_TRAFFIC' | 'LEDGERMQ_GET_TOPIC_TRAFFIC' | 'LEDGERMQ_GET_GROUP_TRAFFIC';

/** What the charts of the console ask. */
export function trafficProcessors({ service: { lastHour } }: ProcessorParts): Processors<Name> {
  return {
    LEDGERMQ_GET_TRAFFIC: () => replyWith({ points: lastHour.total() }),
    LEDGERMQ_GET_TOPIC_TRAFFIC: ({ extFields }) =>
      replyWith({ points: lastHour.ofTopic(readText(extFields, 'topic')) }),
    LEDGERMQ_GET_GROUP_TRAFFIC: ({ extFields }) =>
      replyWith({
        points: lastHour.ofGroup(readText(extFields, 'consumerGroup'), extFields['topic'] || null),
      }),
  };
}

function replyWith(points: ReplicaTrafficPoints): Reply {
  return { body: Buffer.from(JSON.stringify(points)) };
}
