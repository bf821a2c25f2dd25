import { readText, SCHEDULE_CHANGE, SCHEDULE_MOVE, SCHEDULE_PAGE, type ExtFields } from '@ledgermq/protocol';
import { authorOf } from '../../service/common/client-address.ts';
import { perform } from '../../service/common/operation.ts';
import { refused, type NotDone } from '../../service/common/refusal.ts';
import type { ScheduleChanged } from '../../service/schedules/schedule-operations.ts';
import { answering } from '../request/reply.ts';
import type { RequestContext } from '../request/request-context.ts';
import type { ProcessorParts, Processors } from './processor.ts';

type Name =
  | 'LEDGERMQ_PUT_SCHEDULE'
  | 'LEDGERMQ_DELETE_SCHEDULE'
  | 'LEDGERMQ_GET_SCHEDULES'
  | 'LEDGERMQ_LIST_SCHEDULES'
  | 'LEDGERMQ_MOVE_SCHEDULE'
  | 'LEDGERMQ_HAND_OVER_SCHEDULE';

export function scheduleProcessors({ service: { schedules }, group }: ProcessorParts): Processors<Name> {
  return {
    LEDGERMQ_PUT_SCHEDULE({ extFields, body }, context) {
      perform(
        schedules.put(namedIn(extFields), SCHEDULE_CHANGE.decode(body), authorOf(context), context.quota),
        withPage(context),
      );
    },

    LEDGERMQ_DELETE_SCHEDULE({ extFields }, context) {
      perform(schedules.delete(namedIn(extFields)), withPage(context));
    },

    LEDGERMQ_MOVE_SCHEDULE({ extFields, body }, context) {
      perform(schedules.move(namedIn(extFields), SCHEDULE_MOVE.decode(body)), withPage(context));
    },

    LEDGERMQ_HAND_OVER_SCHEDULE({ extFields, body }, context) {
      // Another group may have got the port.
      if (readText(extFields, 'brokerName') === group.brokerName)
        perform(schedules.move(namedIn(extFields), SCHEDULE_MOVE.decode(body)), withPage(context));
      else withPage(context)(refused('parameter-illegal', `this is ${group.brokerName}`));
    },

    LEDGERMQ_GET_SCHEDULES({ extFields }) {
      const selection = { topic: readText(extFields, 'topic'), name: extFields['name'] };
      const { cron, timeZone = 'UTC', after = '' } = extFields;
      const check = cron === undefined ? undefined : schedules.check(namedIn(extFields), cron, timeZone);
      return { body: SCHEDULE_PAGE.encode({ ...schedules.page(selection, after), check }) };
    },

    LEDGERMQ_LIST_SCHEDULES: ({ extFields }) => ({
      body: SCHEDULE_PAGE.encode(schedules.page({}, extFields['after'] ?? '')),
    }),
  };
}

function namedIn(extFields: ExtFields): { topic: string; name: string } {
  return { topic: readText(extFields, 'topic'), name: readText(extFields, 'name') };
}

function withPage(context: RequestContext): (result: ScheduleChanged | NotDone) => void {
  return answering<ScheduleChanged>(context, ({ schedule }) => ({
    body: SCHEDULE_PAGE.encode({ schedules: schedule === null ? [] : [schedule], after: null }),
  }));
}
