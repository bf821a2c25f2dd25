import test from 'ava';
import {
  checkHistory,
  HistoryRecorder,
  type AnomalyType,
  type JobFacts,
  type JobReceipt,
  type JobSend,
  type Period,
} from '../src/index.ts';
import { findingsOf } from '../src/checks/findings.ts';
import { JOB_ANOMALY_TYPES } from '../src/log/anomaly.ts';
import { allowedAnomalies } from '../src/rules/anomaly-table.ts';
import { STRICT } from '../src/rules/conditions.ts';

/** Not a multiple of the schedule's interval: planned times are 500, 1500, … ms of the history. */
const STARTED_AT = 1_700_000_000_500;

type Fact = { [F in keyof JobFacts]: readonly [F, JobFacts[F]] }[keyof JobFacts];
type Send = readonly ['send', number, JobSend, JobReceipt | 'fail' | 'info'];
type Line = Fact | Send | readonly ['outage', Period] | readonly ['caught-up'];
/** Named lines, so that a case can replace or remove some. */
type Lines = Readonly<Record<string, Line | null>>;

const stored = (queue: string, id: string, at: number, more: Partial<JobFacts['stored']> = {}): Fact => [
  'stored',
  { queue, offset: 0, id, at, ...more },
];
const item = (content: string): Fact => stored('a/items/0', 'i1', 30, { content });
const order = (id: string, at: number, more: Partial<JobReceipt> = {}): Send => [
  'send',
  at,
  { topic: 'orders', id, key: 'k' },
  { queue: 'a/orders/0', offset: 0, duplicate: true, position: 'A0', ...more },
];
const tick = (planned: number, at: number = planned): Fact =>
  stored('a/ticks/0', 'tick', at, { schedule: { name: 's', plannedAt: STARTED_AT + planned } });
const schedule = (more: Partial<JobFacts['schedule-promise']> = {}): Fact => {
  const times = {
    startedAt: STARTED_AT,
    due: { from: 0, to: 4_000 },
    skewMs: 10,
    lateMs: 100,
    pausedAt: 4_100,
  };
  return [
    'schedule-promise',
    { topic: 'ticks', name: 's', everyMs: 1_000, catchUpMs: 500, afterOutage: 'one', ...times, ...more },
  ];
};
const lease = (
  id: string,
  level: number,
  from: number,
  to: number,
  more: Partial<JobFacts['leased']> = {},
): Fact => [
  'leased',
  { group: 'w', queue: `a/work/${level}`, id, chosen: { from, to: from }, held: { from, to }, ...more },
];
const outage = (from: number, to: number): Line => ['outage', { from, to }];
const SHARDED = { shardingKey: 'x' };

const CORRECT: Lines = {
  keys: ['key-promise', { topic: 'orders', windowMs: 1_000, slackMs: 50 }],
  first: order('o1', 0, { duplicate: false }),
  second: order('o2', 500),
  o1: stored('a/orders/0', 'o1', 0, { key: 'k' }),

  steps: ['step-promise', { group: 'g', topic: 'in', outputs: ['out'], slackMs: 50 }],
  ...Object.fromEntries(['i1', 'i2', 'i3', 'i4'].map((id) => [id, stored('a/in/0', id, 0)])),
  h1: ['handled', { group: 'g', id: 'i1', at: 10 }],
  h2: ['handled', { group: 'g', id: 'i2', at: 20 }],
  h3: ['handled', { group: 'g', id: 'i3', at: 30, outputs: [{ topic: 'out', priority: 1, delayMs: 500 }] }],
  out1: stored('a/out/0', 'i1', 40, SHARDED),
  out2: stored('a/out/0', 'i2', 40, SHARDED),
  out3: stored('a/out/1', 'i3', 530),
  doomed: ['doomed', { group: 'g', id: 'i4' }],
  letter: stored('a/%DLQ%g/0', 'i4', 50),

  varied: ['varied-promise', { topic: 'items', atomic: false }],
  e1: ['emitted', { topic: 'items', id: 'i1', at: 10, contents: ['a', 'b', 'c'] }],
  e2: ['emitted', { topic: 'items', id: 'i1', at: 20, contents: ['a', 'a'] }],
  v1: item('a'),
  v2: item('a'),
  v3: item('b'),

  schedule: schedule(),
  ...Object.fromEntries([0, 1, 2, 3].map((at) => [`t${at}`, tick(500 + 1_000 * at)])),

  limits: [
    'limit-promise',
    { group: 'w', topic: 'work', concurrency: 2, rate: { count: 2, period: 100 }, stallMs: 500 },
  ],
  priorities: ['priority-promise', { group: 'w', topic: 'work' }],
  w1: stored('a/work/1', 'w1', 0),
  w2: stored('a/work/0', 'w2', 0),
  w3: stored('a/work/0', 'w3', 0),
  l1: lease('w1', 1, 10, 100),
  l2: lease('w2', 0, 20, 200),
  l3: lease('w3', 0, 110, 200),
  end: ['caught-up'],
};

function anomaliesWith(changes: Lines): AnomalyType[] {
  let now = 0;
  const recorder = new HistoryRecorder({ clock: () => now * 1e6 });
  const outages: Period[] = [];
  for (const line of Object.values({ ...CORRECT, ...changes }).filter((one) => one !== null)) {
    if (line[0] === 'outage') outages.push(line[1]);
    else if (line[0] === 'caught-up') recorder.mark('checker', 'caught-up', { workload: 'jobs' });
    else if (line[0] === 'send') {
      const [, at, send, result] = line;
      now = at;
      const open = recorder.invoke('send-job', send);
      if (typeof result === 'string') open[result]([]);
      else open.ok(result);
    } else recorder.mark('jobs', line[0], line[1]);
  }
  const verdict = checkHistory(recorder.records, { outages });
  const found = findingsOf(verdict).flatMap(({ counts }) => [...counts.keys()]);
  if (verdict.valid !== (found.length === 0)) throw new Error(`valid is ${verdict.valid}`);
  return found;
}

const plain = (result: Send[3]): Send => ['send', 600, { topic: 'orders', id: 'p' }, result];
const again = (queue: string, at: number, more: object = {}): Lines => ({
  second: order('o2', at, { queue, duplicate: false }),
  o2: stored(queue, 'o2', at, { key: 'k', ...more }),
});
const P = stored('a/orders/1', 'p', 600);
const DOWN: Lines = { down: outage(1_000, 3_400), t1: tick(1_500, 3_400), t2: null };

/** An anomaly, the changes that plant it, and further changes that make the history correct again. */
const CASES: readonly (readonly [AnomalyType, Lines, Lines])[] = [
  ['job-lost', { send: plain({ queue: 'a/orders/1', offset: 0 }) }, { send: plain('info') }],
  ['phantom', { P }, { send: plain('info') }],
  ['aborted-read', { P, send: plain('fail') }, { P: null }],
  ['duplicate', { P, copy: P, send: plain('info') }, { copy: null }],
  ['key-stored-twice', again('a/orders/1', 949), again('a/orders/1', 950)],
  ['key-stored-twice', again('b/orders/0', 500), again('b/orders/0', 500, SHARDED)],
  [
    'key-wrong-place',
    { second: order('o2', 500, { offset: -1 }) },
    { second: order('o2', 500, { offset: -1, queue: 'b/orders/0' }) },
  ],
  ['key-wrong-place', { second: order('o2', 500, { offset: 1 }) }, CORRECT],
  ['key-wrong-place', { second: order('o2', 500, { position: 'B0' }) }, CORRECT],
  ['key-wrong-place', { first: order('o1', 0) }, CORRECT],
  ['key-kept', { second: order('o2', 1_051) }, { down: outage(0, 1) }],
  [
    'job-unfinished',
    { letter: null, steps: ['step-promise', { group: 'g', topic: 'in', outputs: [], slackMs: 0 }] },
    { end: null },
  ],
  ['unearned-dead-letter', { doomed: ['doomed', { group: 'other', id: 'i4' }] }, CORRECT],
  ['output-lost', { out1: null }, { end: null }],
  ['output-lost', { v2: null }, { v4: item('c') }],
  [
    'output-twice',
    { v4: item('a') },
    { varied: ['varied-promise', { topic: 'items', atomic: false, moves: [{ from: 12, to: 15 }] }] },
  ],
  [
    'output-twice',
    { more: stored('a/out/0', 'i1', 90) },
    { more: ['handled', { group: 'g', id: 'i1', at: 90 }] },
  ],
  ['output-unearned', { v4: item('d') }, { v4: item('c') }],
  ['output-unearned', { varied: ['varied-promise', { topic: 'items', atomic: true }] }, { v3: null }],
  ['output-unearned', { out3: stored('a/out/1', 'i3', 479) }, { out3: stored('a/out/1', 'i3', 480) }],
  ['output-unearned', { out1: stored('a/out/0', 'i1', 9) }, { out1: stored('a/out/0', 'i1', 10) }],
  [
    'output-unearned',
    { h4: ['handled', { group: 'g', id: 'i4', at: 0 }], out4: stored('a/out/0', 'i4', 60) },
    { letter: null },
  ],
  [
    'output-level',
    { out3: stored('a/out/0', 'i3', 530) },
    { h3: ['handled', { group: 'g', id: 'i3', at: 30 }] },
  ],
  [
    'output-overtaken',
    { out1: null, last: stored('a/out/0', 'i1', 50, SHARDED) },
    { last: stored('a/out/0', 'i1', 50, { shardingKey: 'y' }) },
  ],
  ['schedule-twice', { more: tick(500, 510) }, { t0: null }],
  ['schedule-unplanned', { more: tick(4_500) }, { schedule: schedule({ pausedAt: 4_490 }) }],
  ['schedule-unplanned', { more: tick(1_000) }, { more: tick(-500) }],
  ['schedule-early', { t0: tick(500, 489) }, { t0: tick(500, 490) }],
  ['schedule-late', { t0: tick(500, 700) }, { down: outage(500, 600) }],
  ['schedule-missed', { t0: null }, { schedule: schedule({ due: { from: 495, to: 4_000 } }) }],
  ['schedule-missed', { t3: null }, { schedule: schedule({ due: { from: 0, to: 3_500 } }) }],
  ['schedule-missed', { t2: null }, DOWN],
  ['schedule-missed', { ...DOWN, schedule: schedule({ catchUpMs: 60_000 }) }, { t2: tick(2_500, 3_400) }],
  ['schedule-missed', { ...DOWN, t1: null }, { schedule: schedule({ afterOutage: 'none' }) }],
  ['schedule-surplus', { ...DOWN, t2: tick(2_500, 3_400), schedule: schedule({ restartedAt: 3_300 }) }, DOWN],
  ['limit-concurrency', { l1: lease('w1', 1, 10, 111) }, { l1: lease('w1', 1, 10, 110) }],
  [
    'limit-rate',
    { l3: lease('w3', 0, 109, 200) },
    { l1: lease('w1', 1, 10, 100, { chosen: { from: 9, to: 10 } }) },
  ],
  ['limit-stalled', { l3: lease('w3', 0, 521, 600) }, { w3: stored('a/work/0', 'w3', 21) }],
  ['limit-stalled', { l3: lease('w3', 0, 521, 600) }, { down: outage(100, 101) }],
  ['priority-passed', { l2: lease('w2', 0, 5, 200) }, { w1: stored('a/work/1', 'w1', 6) }],
  ['priority-passed', { l2: lease('w2', 0, 5, 200) }, { l2: lease('w2', 0, 5, 200, { suspect: true }) }],
  ['priority-passed', { l1: null }, { w1: stored('b/work/1', 'w1', 0) }],
  [
    'priority-passed',
    { retry: lease('w1', 1, 300, 400, { availableAt: 105 }) },
    { retry: lease('w1', 1, 300, 400) },
  ],
];

test('a correct history of jobs is valid, and every anomaly of jobs has a case', (t) => {
  t.deepEqual(anomaliesWith({}), []);
  for (const type of JOB_ANOMALY_TYPES)
    t.true(
      CASES.some(([planted]) => planted === type),
      type,
    );
});

for (const [at, [type, planted, corrected]] of CASES.entries()) {
  test(`jobs, case ${at}: ${type} is found, and a similar correct history is valid`, (t) => {
    t.deepEqual(anomaliesWith(planted), [type]);
    t.deepEqual(anomaliesWith({ ...planted, ...corrected }), []);
  });
}

test('a schedule may be early only if the clock of a single node jumps', (t) => {
  const allows = (singleNode: boolean, fault: string): boolean =>
    allowedAnomalies({ ...STRICT, singleNode, faults: new Set([fault]) }).includes('schedule-early');
  t.true(allows(true, 'clock-jump'));
  t.false(allows(false, 'clock-jump'));
  t.false(allows(true, 'kill-master'));
});

test('the error for a malformed record of jobs names the record and the field', (t) => {
  const malformed: readonly (readonly [unknown, RegExp])[] = [
    [['stored', null], /^record \d+, stored: value must be an object$/],
    [stored('orders', 'o', 0), /value.queue must be broker\/topic\/number/],
    [schedule({ everyMs: 0 }), /value.everyMs must be a positive integer/],
    [['handled', { group: 'g', id: 'i', at: 0, outputs: [{}] }], /value.outputs\[0\].topic must be a string/],
    [['key-promises', {}], /f must be one of stored, /],
    [['send', 0, { topic: 't' }, 'info'], /send-job: value.id must be a string/],
    [order('o', 0, { offset: -2 }), /value.offset must be an offset or -1/],
  ];
  for (const [line, message] of malformed)
    t.throws(() => anomaliesWith({ line: line as Line }), { code: 'OPERATION_INVALID', message });
});
