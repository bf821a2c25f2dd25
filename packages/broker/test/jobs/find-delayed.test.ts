import { encodeFindMessagesHeader, readRecords, RequestCode } from '@ledgermq/protocol';
import test from 'ava';
import { JobGroup, message } from './job-group.ts';

test('a page with many delivered delayed messages costs one pass over the timers', async (t) => {
  const group = await JobGroup.start();
  await group.together([
    ...Array.from({ length: 20 }, () => message('past', { KEYS: 'k', TIMER_DELAY_MS: '100' })),
    message('timer', { KEYS: 'k', TIMER_DELAY_MS: '600000' }),
    message('level', { KEYS: 'k', DELAY: '10' }),
  ]);
  await group.pass(1_000);
  const { timers } = (await group.served.cluster.leader()).live;
  const visit = timers.visit.bind(timers);
  let passes = 0;
  const counting: typeof visit = (...given) => {
    if (given[1] === Infinity) passes += 1;
    return visit(...given);
  };
  Object.assign(timers, { visit: counting });
  const fields = encodeFindMessagesHeader({
    ...{ key: 'k', isInput: false, topic: 'T', withoutEnded: true, waitingOnly: true },
    ...{ begin: null, end: null, before: null, count: 100 },
  });
  const { body } = await group.done({ code: RequestCode.LEDGERMQ_FIND_MESSAGES, fields });
  t.deepEqual(
    readRecords(body)
      .map((one) => one.body.toString())
      .sort(),
    ['level', 'timer'],
  );
  t.is(passes, 1);
});
