import { readOffset, readText } from '@ledgermq/protocol';
import type { EntryOfReplica, EntryPlace, FoundClients } from '@ledgermq/protocol/internal';
import { Buffer } from 'node:buffer';
import { findClients } from '../../service/clients/find-clients.ts';
import { answerInTurns, type Reply } from '../request/reply.ts';
import type { ProcessorParts, Processors } from './processor.ts';

type Name = 'LEDGERMQ_GET_LOG_ENTRY' | 'LEDGERMQ_FIND_CLIENTS';

/** What the search field of the console and the receipt of a message ask. */
export function lookupProcessors({ service, group, clock }: ProcessorParts): Processors<Name> {
  function* entryAt(place: EntryPlace): Generator<void, EntryOfReplica> {
    return { nodeId: group.memberId, entry: yield* group.monitor.appliedEntry(place) };
  }
  return {
    LEDGERMQ_GET_LOG_ENTRY({ extFields }, context) {
      const place =
        extFields['index'] === undefined
          ? { offset: readOffset(extFields, 'offset') }
          : { index: readOffset(extFields, 'index') };
      return answerInTurns(clock, context, encoded(entryAt(place)));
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

function* encoded(steps: Generator<void, EntryOfReplica | FoundClients>): Generator<void, Reply> {
  return { body: Buffer.from(JSON.stringify(yield* steps)) };
}
