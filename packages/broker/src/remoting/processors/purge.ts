import { PURGE_HEADER, PURGE_STATUS, readText } from '@ledgermq/protocol';
import { perform } from '../../service/common/operation.ts';
import { answering } from '../request/reply.ts';
import type { ProcessorParts, Processors } from './processor.ts';

export function purgeProcessors({
  service: { purges },
}: ProcessorParts): Processors<'LEDGERMQ_GET_PURGE' | 'LEDGERMQ_PURGE_TOPIC'> {
  return {
    LEDGERMQ_GET_PURGE({ extFields }) {
      const status = purges.status(readText(extFields, 'topic'));
      return 'reason' in status ? status : { extFields: PURGE_STATUS.encode(status) };
    },
    LEDGERMQ_PURGE_TOPIC({ extFields }, context) {
      perform(purges.purge(PURGE_HEADER.decode(extFields)), answering(context));
    },
  };
}
