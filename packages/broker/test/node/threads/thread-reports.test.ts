import { ManualClock, settle } from '@ledgermq/harness';
import test from 'ava';
import type { ThreadReport } from '../../../src/node/threads/thread-calls.ts';
import { REPORT_WAIT_MS, ThreadReports } from '../../../src/node/threads/thread-reports.ts';

test('a frozen thread delays status and metrics only briefly, and shows no old state', async (t) => {
  const clock = new ManualClock();
  const report = { isOpening: false } as ThreadReport;
  const addends = [{ labels: {}, value: 7 }];
  let running = Promise.resolve();
  let thaw = (): void => undefined;
  const reports = new ThreadReports(
    {
      report: () => running.then(() => report),
      pagePart: () => running.then(() => new Map([['m', { text: 'm 1', addends }]])),
    },
    clock,
  );
  t.true(await reports.refresh());
  await reports.pagePart();
  running = new Promise((resolve) => {
    thaw = resolve;
  });
  const [refreshed, page] = [reports.refresh(REPORT_WAIT_MS), reports.pagePart()];
  clock.advance(REPORT_WAIT_MS);
  t.false(await refreshed);
  t.is(reports.latest, null);
  await settle();
  clock.advance(REPORT_WAIT_MS);
  t.deepEqual([...(await page)], [['m', { text: '', addends }]]);
  thaw();
  await settle();
  t.is(reports.latest, report);
});
