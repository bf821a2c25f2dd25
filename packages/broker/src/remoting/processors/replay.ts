import { Buffer } from 'node:buffer';
import { decodeFinishedQuery, REPLAY_HEADER, type Finished } from '@ledgermq/protocol';
import { perform } from '../../service/common/operation.ts';
import { finishedMessages } from '../../service/journey/finished-messages.ts';
import { answering } from '../request/reply.ts';
import type { ProcessorParts, Processors } from './processor.ts';

/** The copies of a replay are stored by LEDGERMQ_STORE_COPIES. */
export function replayProcessors({
  service,
}: ProcessorParts): Processors<'LEDGERMQ_GET_FINISHED' | 'LEDGERMQ_BEGIN_REPLAY'> {
  return {
    LEDGERMQ_GET_FINISHED({ extFields }, context) {
      const settle = answering<Finished & { readonly type: 'finished' }>(context, (finished) => ({
        body: Buffer.from(JSON.stringify(finished)),
      }));
      perform(finishedMessages(service, decodeFinishedQuery(extFields), context), settle);
    },
    LEDGERMQ_BEGIN_REPLAY({ extFields }) {
      REPLAY_HEADER.decode(extFields);
      return {};
    },
  };
}
