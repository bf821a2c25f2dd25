import { Buffer } from 'node:buffer';
import test from 'ava';
import {
  RequestCode,
  SCHEDULE_PAGE,
  type ScheduleDefinition,
  type SchedulePage,
  type StoredSchedule,
} from '@ledgermq/protocol';
import { close, putTopic, type Request } from '../conformance/changing-requests.ts';
import {
  definition,
  deleteSchedule,
  moveSchedule,
  pairsOf,
  putSchedule,
} from '../conformance/job-samples.ts';
import { JobGroup, PRIORITIES, propertyOf } from './job-group.ts';

const SECOND = 1_000;
const HOUR = 3_600_000;
const GET: Request = { code: RequestCode.LEDGERMQ_GET_SCHEDULES, fields: { topic: 'T', name: 's' } };

function declare(change: Partial<ScheduleDefinition> = {}, name = 's'): Request {
  return putSchedule({ definition: definition({ everyMs: SECOND, ...change }) }, { topic: 'T', name });
}

async function pageOf(group: JobGroup, request: Request): Promise<SchedulePage> {
  return SCHEDULE_PAGE.decode((await group.done(request)).body);
}

async function scheduleOf(group: JobGroup, request: Request): Promise<StoredSchedule> {
  return (await pageOf(group, request)).schedules[0] as StoredSchedule;
}

/** The planned times of the messages, in seconds after `from`. */
async function runsOf(group: JobGroup, from: number, name = 's'): Promise<number[]> {
  const records = (await group.records()).filter((record) => propertyOf(record, 'SCHEDULE_NAME') === name);
  return records.map((record) => (Number(propertyOf(record, 'SCHEDULED_AT')) - from) / SECOND);
}

/** From the first second to the last one that has begun. */
function secondsSince(group: JobGroup, from: number): number[] {
  return Array.from({ length: Math.floor((group.now - from) / SECOND) + 1 }, (_, i) => i);
}

/** Lets time pass until the middle of a second, when no message is under way. */
function settleFor(group: JobGroup, seconds: number): Promise<void> {
  return group.pass(seconds * SECOND + 1_500 - (group.now % SECOND));
}

function setWallClocks({ served }: JobGroup, aheadMs: number, ids = ['n1', 'n2', 'n3']): void {
  for (const { clock } of ids.map((id) => served.cluster.member(id)))
    if (clock !== null) clock.wallAheadMs = aheadMs;
}

test('each planned time has one message, not early, through failovers, a short outage and repeated declarations', async (t) => {
  const group = await JobGroup.start();
  const { nextAt } = await scheduleOf(group, declare());
  for (const pauseMs of [0, 970, 400]) {
    await group.pass(pauseMs);
    await group.failOver();
    await group.done(declare());
  }
  await group.outage(10 * SECOND);
  await settleFor(group, 1);
  const expected = secondsSince(group, nextAt);
  t.deepEqual(await runsOf(group, nextAt), expected);
  for (const record of await group.records())
    t.true(record.storeTimestamp >= Number(propertyOf(record, 'SCHEDULED_AT')));
});

test('after a long outage a schedule sends one message, or only those within its catch-up time, and goes on', async (t) => {
  const group = await JobGroup.start();
  const everyMs = 10 * SECOND;
  const { nextAt } = await scheduleOf(group, declare({ everyMs }));
  await group.done(declare({ everyMs, catchUpMs: 15 * SECOND, afterOutage: 'none' }, 'skips'));
  await group.outage(nextAt + HOUR - 5 * SECOND - group.now);
  await group.pass(nextAt + HOUR + SECOND - group.now);
  t.deepEqual(await runsOf(group, nextAt), [0, 3_600]);
  t.deepEqual(await runsOf(group, nextAt, 'skips'), [3_590, 3_600]);
});

test('one wall clock that jumps ahead sends nothing early, and clocks that are set back repeat nothing', async (t) => {
  const group = await JobGroup.start();
  const { nextAt } = await scheduleOf(group, declare());
  setWallClocks(group, HOUR, ['n1']);
  await settleFor(group, 1);
  t.deepEqual(await runsOf(group, nextAt), secondsSince(group, nextAt));
  setWallClocks(group, -2 * SECOND);
  await settleFor(group, 3);
  t.deepEqual(await runsOf(group, nextAt), secondsSince(group, nextAt + 2 * SECOND));
});

test('a schedule that has run while all clocks were far ahead says why it is silent', async (t) => {
  const group = await JobGroup.start();
  await group.done(declare());
  setWallClocks(group, 24 * HOUR);
  await settleFor(group, 3);
  t.is((await scheduleOf(group, GET)).problem, null);
  setWallClocks(group, 0);
  await settleFor(group, 1);
  t.regex((await scheduleOf(group, GET)).problem ?? '', /clocks were set back/);
});

test('an equal declaration writes nothing, and different ones that arrive together all succeed', async (t) => {
  const group = await JobGroup.start();
  const revision = async (): Promise<unknown> =>
    (await group.tables()).schedules.all().map((one) => one.revision);
  const equal = await group.together(Array.from({ length: 50 }, () => declare()));
  const first = await revision();
  await group.done(declare());
  t.deepEqual(await revision(), first);
  const different = await group.together(Array.from({ length: 20 }, (_, flag) => declare({ flag })));
  t.deepEqual(
    [...equal, ...different].filter(({ code }) => code !== 0),
    [],
  );
  t.is((await group.tables()).schedules.size, 1);
});

test('a declaration keeps a pause, and a resumed schedule catches nothing up', async (t) => {
  const group = await JobGroup.start();
  const { nextAt } = await scheduleOf(group, declare());
  await group.done(putSchedule({ paused: true }));
  t.like(await scheduleOf(group, declare({ flag: 1 })), { paused: true, flag: 1 });
  await group.pass(nextAt + 2_500 - group.now);
  await group.done(putSchedule({ paused: false }));
  await group.pass(SECOND);
  await group.done(deleteSchedule());
  await group.pass(SECOND);
  t.deepEqual(await runsOf(group, nextAt), [3]);
  t.deepEqual((await pageOf(group, putSchedule({ paused: true }))).schedules, []);
});

test('a moved schedule goes on at its successor with the next planned time, and each step may be repeated', async (t) => {
  const [source, successor] = [await JobGroup.start(), await JobGroup.start()];
  const { nextAt } = await scheduleOf(source, declare());
  await source.done(close(true));
  await source.pass(nextAt + 1_500 - source.now);
  const hold = moveSchedule({ action: 'hold', to: 'broker-b' });
  const schedule = await scheduleOf(source, hold);
  await source.pass(2 * SECOND);
  t.deepEqual(await scheduleOf(source, hold), schedule);
  const accept = moveSchedule({ action: 'accept', schedule });
  for (const change of [declare({ flag: 1 }), deleteSchedule(), accept])
    t.regex(await source.refusal(change), /^\[SCHEDULE_MOVING\]/);
  await successor.pass(source.now - successor.now);
  for (let i = 0; i < 2; i += 1) {
    await successor.done(accept);
    await successor.pass(200);
    await source.done(moveSchedule({ action: 'release' }));
  }
  t.deepEqual(
    [await runsOf(source, nextAt), await runsOf(successor, nextAt)],
    [
      [0, 1],
      [2, 3],
    ],
  );
  t.is((await source.tables()).schedules.size, 0);
  t.not(await scheduleOf(successor, moveSchedule({ action: 'release' })), undefined);
  for (const damage of [{ everyMs: 0 }, { catchUpMs: 2 ** 40 }, { lastAt: schedule.nextAt }, { body: '' }]) {
    const move = moveSchedule({ action: 'accept', schedule: { ...schedule, ...damage } });
    t.regex(await source.refusal(move), /interval|catch-up|planned time|needs a body/);
  }
});

test('a schedule that cannot send says why, holds up no other, and catches up later', async (t) => {
  const group = await JobGroup.start(PRIORITIES);
  const { nextAt } = await scheduleOf(group, declare({ properties: pairsOf({ _SYS_MSG_PRIORITY_: '2' }) }));
  await group.done(declare({}, 'plain'));
  await group.done(putTopic('T', '+message.type=NORMAL'));
  await settleFor(group, 1);
  t.regex((await scheduleOf(group, GET)).problem ?? '', /has no priorities/);
  t.deepEqual(await runsOf(group, nextAt, 'plain'), secondsSince(group, nextAt));
  await group.done(putTopic('T', PRIORITIES));
  await settleFor(group, 1);
  t.is((await group.records('T', 2)).length, secondsSince(group, nextAt).length);
  t.is((await scheduleOf(group, GET)).problem, null);
});

test('a bad declaration is refused with a sentence', async (t) => {
  const group = await JobGroup.start();
  const cron = { everyMs: null, cron: '0 9 * * *' };
  const bad: readonly (readonly [Request, RegExp])[] = [
    [declare({}, 'no name'), /the name of a schedule/],
    [declare({ everyMs: null }), /either a cron pattern or an interval/],
    [declare({ cron: '* * * * *' }), /either a cron pattern or an interval/],
    [declare({ ...cron, cron: ' ' }), /either a cron pattern or an interval/],
    [declare({ everyMs: 999 }), /from a second to 366 days/],
    [declare({ timeZone: 'Europe/Berlin' }), /an interval has no time zone/],
    [declare({ ...cron, timeZone: 'Mars/Olympus' }), /is not a time zone/],
    [declare({ ...cron, cron: '0 0 30 2 *' }), /never matches/],
    [declare({ catchUpMs: 0 }), /catch-up time/],
    [declare({ body: '' }), /needs a body/],
    [declare({ body: Buffer.alloc(65_537).toString('base64') }), /65536 bytes/],
    [declare({ properties: pairsOf({ DEDUP_KEY: 'k' }) }), /deduplication key/],
    [declare({ properties: pairsOf({ DELAY: '1' }) }), /cannot be delayed/],
    [declare({ properties: pairsOf({ TRAN_MSG: 'true' }) }), /transaction/],
    [putSchedule({ definition: definition() }, { topic: 'missing', name: 's' }), /has no queues/],
    [{ ...declare(), body: Buffer.from('{"definition":{}}') }, /not a change of a schedule/],
  ];
  for (const [request, remark] of bad) t.regex(await group.refusal(request), remark);
  t.is((await group.tables()).schedules.size, 0);
});

test('a misread pattern is refused, but a schedule that has it goes on and may be declared again', async (t) => {
  const group = await JobGroup.start();
  const timing = { everyMs: null, cron: '0 12 * * ? *' };
  const schedule = { ...(await scheduleOf(group, declare({ everyMs: HOUR }, 'other'))), ...timing };
  t.regex(await group.refusal(declare(timing)), /write "0 12 \* \* \*"/);
  await group.done(moveSchedule({ action: 'accept', schedule }, { topic: 'T', name: 's' }));
  for (const change of [{}, { flag: 1 }])
    t.regex(
      (await scheduleOf(group, declare({ ...timing, ...change }))).warning ?? '',
      /EventBridge.*:12:00 /,
    );
  t.regex(await group.refusal(declare({ ...timing, cron: '0 13 * * ? *' })), /EventBridge/);
  t.is((await scheduleOf(group, declare({ ...timing, cron: '@midnight' }))).warning, undefined);
});

test('the list of all schedules has pages and no messages, and a deleted topic takes its schedules along', async (t) => {
  const group = await JobGroup.start();
  await group.together(Array.from({ length: 300 }, (_, i) => declare({ everyMs: HOUR }, `s${i}`)));
  const code = RequestCode.LEDGERMQ_LIST_SCHEDULES;
  const first = await pageOf(group, { code });
  const second = await pageOf(group, { code, fields: { after: first.after ?? '' } });
  const all = [...first.schedules, ...second.schedules];
  t.deepEqual([all.length, new Set(all.map(({ name }) => name)).size, second.after], [300, 300, null]);
  t.true(all.every(({ body }) => body === ''));
  await group.done({ code: RequestCode.DELETE_TOPIC_IN_BROKER, fields: { topic: 'T' } });
  t.deepEqual((await pageOf(group, { code })).schedules, []);
});
