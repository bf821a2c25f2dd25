import { settle } from '@ledgermq/harness';
import test from 'ava';
import { LATE_TAKES_MAX, LateTakes } from '../src/callers/late-takes.ts';

test('a broker group that owes too many responses gets no further take until one has ended', async (t) => {
  const takes = new LateTakes();
  const take = (brokerName: string): Promise<string> =>
    takes.admit(brokerName, () => Promise.resolve('sent'));
  let fail = (_: Error): void => undefined;
  for (let i = 0; i < LATE_TAKES_MAX; i += 1) takes.add('a', new Promise((_, reject) => (fail = reject)));
  await t.throwsAsync(take('a'), { message: 'no response' });
  t.is(await take('b'), 'sent');
  fail(new Error('refused'));
  await settle();
  t.is(await take('a'), 'sent');
});
