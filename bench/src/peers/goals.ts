import { median, type Verdict } from '../report.ts';
import { LOADS, type LoadName } from './loads.ts';
import { RAMP_SECONDS, type Ramp } from './ramps.ts';
import type { Result } from './results.ts';
import type { SystemName } from './systems.ts';

const SENDS: readonly LoadName[] = ['send-1', 'send-64', 'send-512', 'batches'];
const RAMP_SHARE = 0.8;

interface Goal {
  readonly title: string;
  readonly ours: SystemName;
  readonly ownClient?: true;
  readonly theirs: SystemName;
  readonly loads: readonly LoadName[];
  readonly figure: 'messagesPerSecond' | 'p99Ms' | 'brokersMicros';
  /** For the ratio of the figures. */
  readonly bound: readonly ['>=' | '>' | '<=' | '<', number];
}

const UNITS = { messagesPerSecond: 'msg/s', p99Ms: 'ms', brokersMicros: 'us' };
const GOALS: readonly Goal[] = [
  {
    ...{ title: 'npm run up against RocketMQ', ours: 'default', theirs: 'rocketmq' },
    ...{ loads: [...SENDS, 'backlog'], figure: 'messagesPerSecond', bound: ['>=', 1.5] },
  },
  {
    ...{ title: 'p99 of npm run up against RocketMQ', ours: 'default', theirs: 'rocketmq' },
    ...{ loads: ['latency-1000', 'latency-10000'], figure: 'p99Ms', bound: ['<', 1] },
  },
  {
    ...{ title: 'CPU time of three nodes against RocketMQ', ours: 'default', theirs: 'rocketmq' },
    ...{ loads: ['send-512'], figure: 'brokersMicros', bound: ['<=', 0.5] },
  },
  {
    ...{ title: 'three groups against one', ours: 'default', theirs: 'one-group' },
    ...{ loads: [...SENDS, 'backlog'], figure: 'messagesPerSecond', bound: ['>=', 0.9] },
  },
  {
    ...{ title: 'without fsync against RocketMQ', ours: 'one-group-async', theirs: 'rocketmq-async' },
    ...{ loads: SENDS, figure: 'messagesPerSecond', bound: ['>', 1] },
  },
  {
    ...{ title: 'without fsync against Kafka', ours: 'one-group-async', theirs: 'kafka' },
    ...{ loads: SENDS, figure: 'messagesPerSecond', bound: ['>', 1] },
  },
  {
    ...{
      title: "@ledgermq/client against Kafka's",
      ours: 'one-group-async',
      ownClient: true,
      theirs: 'kafka',
    },
    ...{ loads: [...SENDS, 'backlog'], figure: 'messagesPerSecond', bound: ['>=', 1.5] },
  },
];

/** Judges the goals of which both sides were measured. A failure on either side voids a comparison. */
export function judge(results: readonly Result[], ramps: readonly Ramp[]): Verdict[] {
  const find = (system: SystemName, load: LoadName, ownClient = false): Result | undefined =>
    results.find(
      (one) =>
        one.system === system && one.load === load && (one.client === '@ledgermq/client') === ownClient,
    );
  const comparisons = GOALS.flatMap((goal) =>
    goal.loads.flatMap((load) => {
      const [ours, theirs] = [find(goal.ours, load, goal.ownClient), find(goal.theirs, load)];
      return ours === undefined || theirs === undefined ? [] : compare(goal, ours, theirs);
    }),
  );
  const climbs = [...new Set(ramps.map(({ event }) => event))].flatMap((event) => {
    const runs = ramps.filter((ramp) => ramp.event === event);
    const warm = runs[0] && find(runs[0].system, 'send-512');
    if (warm === undefined) return [];
    const reached = median(runs.map(({ bySecond }) => bySecond[RAMP_SECONDS - 1] ?? 0));
    const share = reached / warm.messagesPerSecond;
    return {
      figure: `rate in second ${RAMP_SECONDS} after ${event} (${warm.system})`,
      asked: `>= ${RAMP_SHARE.toFixed(2)}x`,
      reached: `${share.toFixed(2)}x (${reached} against ${warm.messagesPerSecond.toFixed(0)} msg/s)`,
      met: share >= RAMP_SHARE && runs.every(({ failed }) => failed === 0),
    };
  });
  return [...comparisons, ...climbs];
}

function compare({ title, figure, bound: [relation, bound] }: Goal, ours: Result, theirs: Result): Verdict {
  const ratio = ours[figure] / theirs[figure];
  const holds = { '>=': ratio >= bound, '>': ratio > bound, '<=': ratio <= bound, '<': ratio < bound };
  const [a, b] = [ours, theirs].map((one) => one[figure].toFixed(figure === 'messagesPerSecond' ? 0 : 1));
  const failed = ours.failed + theirs.failed;
  return {
    figure: `${title}, ${LOADS[ours.load].title}`,
    asked: `${relation} ${bound.toFixed(2)}x`,
    reached: `${ratio.toFixed(2)}x (${a} against ${b} ${UNITS[figure]}${failed > 0 ? `; ${failed} failed` : ''})`,
    met: holds[relation] && failed === 0,
  };
}
