import { Buffer } from 'node:buffer';
import {
  MOVED_KEYS,
  MOVED_MESSAGES,
  readBoolean,
  readRecords,
  RELEASED_MESSAGES,
  RETIREMENT_STATUS,
  TAKEN_TIMERS,
} from '@ledgermq/protocol';
import { perform } from '../../service/common/operation.ts';
import { acceptMoved } from '../../service/retirement/accept-moved.ts';
import { Departures, type Taken } from '../../service/retirement/departures.ts';
import { answering } from '../request/reply.ts';
import type { ProcessorParts, Processors } from './processor.ts';

type Name =
  | 'LEDGERMQ_GET_RETIREMENT'
  | 'LEDGERMQ_CLOSE_BROKER'
  | 'LEDGERMQ_TAKE_TIMERS'
  | 'LEDGERMQ_FIND_MOVED'
  | 'LEDGERMQ_ACCEPT_MOVED'
  | 'LEDGERMQ_RELEASE_MOVED';

/** Closing a broker group, and moving its delayed messages and dead letters to others. */
export function retirementProcessors({ service, group }: ProcessorParts): Processors<Name> {
  const departures = new Departures(
    service.context,
    service.records,
    service.announcer,
    service.leases.departing,
  );
  return {
    LEDGERMQ_GET_RETIREMENT: () => ({ extFields: RETIREMENT_STATUS.encode(departures.status()) }),
    LEDGERMQ_CLOSE_BROKER({ extFields }, context) {
      service.leases.handOverFilters();
      perform(departures.setClosed(readBoolean(extFields, 'closed')), answering(context));
    },
    LEDGERMQ_TAKE_TIMERS(_request, context) {
      const settle = answering<Taken>(context, ({ now, timers, records }) => ({
        extFields: TAKEN_TIMERS.encode({ now, timers }),
        body: Buffer.concat(records),
      }));
      perform(departures.take(context), settle);
    },
    LEDGERMQ_FIND_MOVED({ extFields }) {
      const found = MOVED_KEYS.decode(extFields).filter((key) => group.tables.retirement.hasAccepted(key));
      return { extFields: MOVED_KEYS.encode(found) };
    },
    LEDGERMQ_ACCEPT_MOVED({ extFields, body }, context) {
      const accepting = acceptMoved(
        service.context,
        service,
        MOVED_MESSAGES.decode(extFields),
        readRecords(body),
      );
      perform(accepting, answering(context));
    },
    LEDGERMQ_RELEASE_MOVED({ extFields }, context) {
      perform(departures.release(RELEASED_MESSAGES.decode(extFields)), answering(context));
    },
  };
}
