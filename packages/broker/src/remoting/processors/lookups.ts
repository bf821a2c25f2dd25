import { runAtOnce } from '@ledgermq/platform';
import {
  readOffset,
  readText,
  type EntryOfReplica,
  type EntryPlace,
  type FoundClients,
} from '@ledgermq/protocol';
import { Buffer } from 'node:buffer';
import { findClients } from '../../service/clients/find-clients.ts';
import { perform, type Operation } from '../../service/common/operation.ts';
import { answer, answerInTurns, type Reply } from '../request/reply.ts';
import type { ProcessorParts, Processors } from './processor.ts';

type Name = 'LEDGERMQ_GET_LOG_ENTRY' | 'LEDGERMQ_FIND_CLIENTS';

/** What the search field of the console and the receipt of a message ask. */
export function lookupProcessors({ service, group, clock }: ProcessorParts): Processors<Name> {
  function* entryAt(place: EntryPlace): Operation<Reply> {
    const { monitor } = group;
    yield (resume) => (monitor.fetchEntry === undefined ? resume() : monitor.fetchEntry(place, resume));
    return encode({ nodeId: group.memberId, entry: runAtOnce(monitor.appliedEntry(place)) });
  }
  return {
    LEDGERMQ_GET_LOG_ENTRY({ extFields }, context) {
      const place =
        extFields['index'] === undefined
          ? { offset: readOffset(extFields, 'offset') }
          : { index: readOffset(extFields, 'index') };
      perform(entryAt(place), (reply) => answer(context, reply));
    },
    LEDGERMQ_FIND_CLIENTS({ extFields }, context) {
      return answerInTurns(
        clock,
        context,
        encoded(findClients(service.clients, readText(extFields, 'text'))),
      );
    },
  };
}

function* encoded(steps: Generator<void, FoundClients>): Generator<void, Reply> {
  return encode(yield* steps);
}

function encode(found: EntryOfReplica | FoundClients): Reply {
  return { body: Buffer.from(JSON.stringify(found)) };
}
