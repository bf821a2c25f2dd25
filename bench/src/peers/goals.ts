import { median, sum, type Verdict } from '../report.ts';
import type { Client } from './clients.ts';
import { LOADS, type LoadName } from './loads.ts';
import { BURST, RAMP_SECONDS, type Ramp } from './ramps.ts';
import type { Result } from './results.ts';
import type { SystemName } from './systems.ts';

const SENDS: readonly LoadName[] = ['send-1', 'send-64', 'send-512', 'batches'];
const OWN = '@ledgermq/client';
const RAMP_SHARE = 0.7;

/** Without a `client`, the Java client of the system. Without a `load`, that of the goal. */
interface Side {
  readonly system: SystemName;
  readonly client?: Client['name'];
  readonly load?: LoadName;
}

const FIGURES = {
  'msg/s': (one: Result): number => one.messagesPerSecond,
  'ms at p99': (one: Result): number => one.p99Ms,
  'ms at p50': (one: Result): number => one.p50Ms,
  us: (one: Result): number => one.brokersMicros + one.othersMicros,
};

interface Goal {
  readonly title: string;
  readonly ours: Side;
  readonly theirs: Side;
  readonly loads: readonly LoadName[];
  /** Default: the rate. */
  readonly unit?: keyof typeof FIGURES;
  /** For the ratio of the figures. */
  readonly bound: readonly ['>=' | '<=', number];
}

const UP: Side = { system: 'default' };
const ASYNC: Side = { system: 'one-group-async' };
const GOALS: readonly Goal[] = [
  {
    title: 'against RocketMQ',
    ours: UP,
    theirs: { system: 'rocketmq' },
    loads: ['send-1', 'send-64', 'send-512', 'backlog'],
    bound: ['>=', 1],
  },
  {
    title: 'against RocketMQ',
    ours: UP,
    theirs: { system: 'rocketmq' },
    loads: ['batches'],
    bound: ['>=', 1.5],
  },
  {
    title: 'against RocketMQ',
    ours: UP,
    theirs: { system: 'rocketmq' },
    loads: ['latency-1000', 'latency-10000'],
    unit: 'ms at p99',
    bound: ['<=', 1],
  },
  {
    title: 'against DLedger mode',
    ours: UP,
    theirs: { system: 'dledger' },
    loads: [...SENDS, 'backlog'],
    bound: ['>=', 1],
  },
  {
    title: 'against Kafka with fsync',
    ours: UP,
    theirs: { system: 'kafka-fsync' },
    loads: SENDS,
    bound: ['>=', 1],
  },
  {
    title: 'own client against BullMQ',
    ours: { ...UP, client: OWN },
    theirs: { system: 'redis', client: 'BullMQ' },
    loads: ['jobs-0', 'jobs-10'],
    bound: ['>=', 1],
  },
  ...(['default', 'one-group'] as const).map((system): Goal => ({
    title: `${system} against a lone send`,
    ours: { system },
    theirs: { system, load: 'slow-1' },
    loads: ['slow-500', 'slow-2000'],
    unit: 'ms at p50',
    bound: ['<=', 1.3],
  })),
  {
    title: 'CPU time of servers against single messages',
    ours: UP,
    theirs: { ...UP, load: 'send-512' },
    loads: ['batches'],
    unit: 'us',
    bound: ['<=', 2 / 3],
  },
  {
    title: 'own client, three groups against one',
    ours: { ...UP, client: OWN },
    theirs: { system: 'one-group', client: OWN },
    loads: ['send-64'],
    bound: ['>=', 0.9],
  },
  {
    title: 'without fsync against RocketMQ',
    ours: ASYNC,
    theirs: { system: 'rocketmq-async' },
    loads: SENDS,
    bound: ['>=', 1],
  },
  {
    title: 'without fsync against Kafka',
    ours: ASYNC,
    theirs: { system: 'kafka' },
    loads: SENDS,
    bound: ['>=', 1],
  },
  {
    title: "own client without fsync against Kafka's",
    ours: { ...ASYNC, client: OWN },
    theirs: { system: 'kafka' },
    loads: [...SENDS, 'backlog'],
    bound: ['>=', 1],
  },
];

/** Judges the goals of which both sides were measured. A failure on either side voids a comparison. */
export function judge(results: readonly Result[], ramps: readonly Ramp[]): Verdict[] {
  const find = (side: Side, load: LoadName): Result | undefined =>
    results.find(
      ({ system, client, load: measured }) =>
        system === side.system &&
        measured === (side.load ?? load) &&
        (side.client === undefined ? client.endsWith('Java') : client === side.client),
    );
  const comparisons = GOALS.flatMap((goal) =>
    goal.loads.flatMap((load) => {
      const [ours, theirs] = [find(goal.ours, load), find(goal.theirs, load)];
      return ours === undefined || theirs === undefined ? [] : compare(goal, ours, theirs);
    }),
  );
  const climbs = [...new Set(ramps.map(({ event }) => event))].flatMap((event) => {
    const runs = ramps.filter((ramp) => ramp.event === event);
    const failed = sum(runs.map((run) => run.failed));
    if (event === 'a burst')
      return { figure: BURST.title, asked: 'none fails', reached: `${failed} failed`, met: failed === 0 };
    const warm = runs[0] && find(runs[0], 'send-512');
    if (warm === undefined) return [];
    const reached = median(runs.map(({ bySecond }) => bySecond[RAMP_SECONDS - 1] ?? 0));
    const share = reached / warm.messagesPerSecond;
    return {
      figure: `rate in second ${RAMP_SECONDS} after ${event} (${warm.system})`,
      asked: `>= ${RAMP_SHARE.toFixed(2)}x`,
      reached: `${share.toFixed(2)}x (${reached} against ${warm.messagesPerSecond.toFixed(0)} msg/s${failuresOf(failed)})`,
      met: share >= RAMP_SHARE && failed === 0,
    };
  });
  return [...comparisons, ...climbs];
}

function compare(
  { title, unit = 'msg/s', bound: [relation, bound] }: Goal,
  ours: Result,
  theirs: Result,
): Verdict {
  const [a, b] = [FIGURES[unit](ours), FIGURES[unit](theirs)];
  const digits = unit === 'msg/s' ? 0 : 1;
  const failed = ours.failed + theirs.failed;
  return {
    figure: `${title}, ${LOADS[ours.load].title}`,
    asked: `${relation} ${bound.toFixed(2)}x`,
    reached: `${(a / b).toFixed(2)}x (${a.toFixed(digits)} against ${b.toFixed(digits)} ${unit}${failuresOf(failed)})`,
    met: (relation === '>=' ? a / b >= bound : a / b <= bound) && failed === 0,
  };
}

function failuresOf(failed: number): string {
  return failed > 0 ? `; ${failed} failed` : '';
}
