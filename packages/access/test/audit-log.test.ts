import test from 'ava';
import { AuditLog, type Change } from '../src/audit/audit-log.ts';
import type { Denial } from '../src/guard/denial.ts';
import { RefusalLog } from '../src/guard/refusal-log.ts';
import { RecentChanges } from '../src/audit/recent-changes.ts';

const ATTEMPT = { user: 'one', client: '10.0.0.1', request: 'UPDATE_AND_CREATE_TOPIC' };

function open(): {
  readonly audit: AuditLog;
  readonly take: () => Record<string, unknown>[];
  readonly timers: [number, () => void][];
} {
  const lines: string[] = [];
  const timers: [number, () => void][] = [];
  const audit = new AuditLog({
    logger: { info() {}, warn() {} },
    file: { write: (line) => lines.push(line) },
    node: 'n1',
    clock: { now: () => 7, setTimer: (ms, fn) => timers.push([ms, fn]), clearTimer() {} },
  });
  return {
    audit,
    timers,
    take: () => lines.splice(0).map((line) => JSON.parse(line) as Record<string, unknown>),
  };
}

test('each different refusal is written once a minute, a flood hides no missing permission, and all are counted', (t) => {
  const { audit, take, timers } = open();
  const log = new RefusalLog(audit);
  const add = (denial: Denial, host: string): void =>
    log.add({ denial, code: 310, request: 'SEND_MESSAGE_V2', host, brokerName: 'a', outcome: 'audited' });
  const lacking: Denial = { reason: 'permission', user: 'one', action: 'Pub', resource: 'Topic:T' };
  const origin = { time: 7, node: 'n1' };
  const entry = {
    ...origin,
    audit: 'refusal',
    ...lacking,
    request: 'SEND_MESSAGE_V2',
    client: '10.0.0.1',
    group: 'a',
    outcome: 'audited',
  };
  for (let i = 0; i < 1_000; i += 1) add({ reason: 'anonymous', user: null }, `10.0.${i >> 8}.${i & 255}`);
  t.is(take().length, 100);
  for (let i = 0; i < 3; i += 1) add(lacking, '10.0.0.1');
  t.deepEqual(take(), [entry]);
  t.deepEqual(
    timers.map(([ms]) => ms),
    [60_000],
  );
  timers.pop()?.[1]();
  add(lacking, '10.0.0.1');
  t.deepEqual(take(), [
    { ...origin, audit: 'suppressed', reason: 'anonymous', count: 900 },
    { ...origin, audit: 'suppressed', reason: 'permission', count: 2 },
    entry,
  ]);
  t.deepEqual(
    log.counts.filter(({ count }) => count > 0),
    [
      { reason: 'anonymous', outcome: 'audited', count: 1_000 },
      { reason: 'permission', outcome: 'audited', count: 4 },
    ],
  );
});

test('only changes that were rejected without an effect are rate-limited', (t) => {
  const { audit, take } = open();
  const written = (outcome: Change['outcome'], after: object | null): number => {
    for (let i = 0; i < 200; i += 1)
      audit.change({ ...ATTEMPT, resource: 'Topic:T', outcome, before: null, after });
    return take().length;
  };
  t.deepEqual(
    [written('rejected', null), written('rejected', {}), written('unknown', null), written('done', null)],
    [1, 200, 200, 200],
  );
});

test('an entry shows what differs, keeps text as it is, and has a bounded size', (t) => {
  const { audit, take } = open();
  const change = (resource: string, before: object, after: object): unknown => {
    audit.change({ ...ATTEMPT, resource, outcome: 'done', before, after });
    return take().flatMap((entry) => [entry['resource'], JSON.stringify([entry['before'], entry['after']])]);
  };
  const forged = 'Topic:"}\n{"audit":"change"} %s 订单';
  const after = JSON.parse('{"same":[1],"attributes":{"a":"1","__proto__":"2"}}') as object;
  t.deepEqual(change(forged, { same: [1], gone: 1, attributes: { a: '1' } }, after), [
    forged,
    '[{"gone":1,"attributes":{}},{"attributes":{"__proto__":"2"}}]',
  ]);
  t.deepEqual(change(`x${'😀'.repeat(1_000)}`, {}, { a: 'x'.repeat(100_000) }), [
    `x${'😀'.repeat(149)}…`,
    '[{},{"tooLarge":100008}]',
  ]);
});

test('the recent changes are limited in number and size, and say up to when some were dropped', (t) => {
  const recent = new RecentChanges();
  const change = {
    user: null,
    client: '',
    request: 'R',
    resource: null,
    outcome: 'done',
    before: null,
  } as const;
  for (let time = 1; time <= 1_005; time += 1) recent.add({ ...change, time, after: null });
  t.deepEqual([recent.list().changes.length, recent.list().droppedTo], [1_000, 5]);
  for (let time = 2_001; time <= 2_020; time += 1)
    recent.add({ ...change, time, after: { text: 'x'.repeat(65_000) } });
  t.deepEqual([recent.list().changes.length, recent.list().droppedTo], [15, 2_005]);
});

test('a flood of changes pushes out neither those of other users nor those of other kinds', (t) => {
  const recent = new RecentChanges();
  const add = (time: number, user: string | null, request: string): void =>
    recent.add({
      time,
      user,
      request,
      client: '',
      resource: null,
      outcome: 'done',
      before: null,
      after: null,
    });
  add(1, 'operator', 'END_TRANSACTION');
  add(2, null, 'DELETE_TOPIC_IN_BROKER');
  for (let time = 3; time <= 5_000; time += 1) add(time, time % 2 === 0 ? 'shop' : null, 'END_TRANSACTION');
  const { changes, droppedTo } = recent.list();
  t.deepEqual([changes.length, droppedTo], [1_000, 4_002]);
  t.deepEqual(
    changes.slice(0, 3).map(({ time }) => time),
    [1, 2, 4_003],
  );
});
