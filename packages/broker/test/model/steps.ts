import * as fc from 'fast-check';

export const TOPICS: readonly string[] = ['T', `U${'u'.repeat(126)}`];
export const GROUPS: readonly string[] = ['java', 'go'];
export const TAGS: readonly string[] = ['plain', '订单', 'café'];

/** What happens to the first attempt of a request. The client repeats it until it has a definite answer. */
export type Mishap =
  | { readonly type: 'none' }
  /** It reaches a follower, which forwards it. */
  | { readonly type: 'follower' }
  /** It reaches the master that was last replaced, if that one has not noticed it yet. */
  | { readonly type: 'former master' }
  | { readonly type: 'answer lost'; readonly pauseMs: number }
  | { readonly type: 'master killed'; readonly afterMs: number };

export type Delay =
  | { readonly type: 'DELAY'; readonly level: 1 | 2 }
  | { readonly type: 'TIMER_DELAY_SEC' | 'TIMER_DELAY_MS' | 'TIMER_DELIVER_MS'; readonly ms: number };

export interface Draft {
  readonly topic: string;
  readonly queue: number;
  readonly tag: string;
  readonly flag: number;
  /** The property `note` consists of this text, and as many ASCII characters as `padding` says. */
  readonly text: string;
  readonly padding: number;
  readonly bodyBytes: number;
  /** The application forwards a message that it has received, with the properties that the broker added to it. */
  readonly forwarded: boolean;
  readonly delay: Delay | null;
  readonly priority: number | null;
  readonly deduplicationKey: string | null;
  /** It has the property by which a broker knows a message that it has stored before, so its key does not count. */
  readonly resent: boolean;
}

export interface Limit {
  readonly concurrency: number | null;
  readonly perSecond: number | null;
}

/** `pause` also resumes. */
export type ScheduleAction = 'declare' | 'pause' | 'move' | 'delete';

export type LeaseStep =
  | { readonly type: 'take'; readonly topic: string; readonly count: number; readonly ms: number }
  | {
      readonly type: 'settle';
      readonly pick: number;
      readonly action: 'acknowledge' | 'extend' | 'retry';
      readonly ms: number;
    };

/** `pick` selects one of the things that a step applies to, counted from the newest. */
export type Step = { readonly mishap: Mishap } & (
  | { readonly type: 'send'; readonly draft: Draft; readonly count: number }
  | { readonly type: 'batch'; readonly topic: string; readonly drafts: readonly Draft[] }
  | { readonly type: 'recall'; readonly pick: number }
  | { readonly type: 'begin'; readonly draft: Draft; readonly immunitySec: number | null }
  /** `silent`: the broker learns the decision only from a check. */
  | { readonly type: 'end'; readonly pick: number; readonly commit: boolean; readonly silent: boolean }
  /** The message object of a transaction that was rolled back is sent again. */
  | { readonly type: 'begin again'; readonly pick: number }
  /** `fails`: how many of the messages are sent back, to be retried or as dead letters. */
  | { readonly type: 'consume'; readonly group: string; readonly fails: number; readonly level: -1 | 0 | 1 }
  | LeaseStep
  /** The group of `take` is reset to a message that it has got. */
  | { readonly type: 'reset leases'; readonly pick: number }
  /** That group acknowledges a message and sends others, in one step. */
  | { readonly type: 'emit'; readonly pick: number; readonly drafts: readonly Draft[] }
  | { readonly type: 'limit'; readonly topic: string; readonly limit: Limit }
  | {
      readonly type: 'schedule';
      readonly topic: string;
      readonly action: ScheduleAction;
      readonly everyMs: number;
    }
  | {
      readonly type: 'configure';
      readonly topic: string;
      readonly priorities: boolean;
      readonly windowSec: number;
    }
  /** See `Team`. */
  | { readonly type: 'work'; readonly ms: number; readonly retries: number }
  | { readonly type: 'restart consumer'; readonly group: string; readonly outage: boolean }
  | { readonly type: 'resubscribe' | 'delete group'; readonly group: string }
  | { readonly type: 'rewind' | 'skip'; readonly group: string; readonly topic: string }
  | { readonly type: 'put topic'; readonly topic: string; readonly queues: number }
  | { readonly type: 'retain'; readonly topic: string; readonly seconds: number | null }
  | { readonly type: 'delete topic'; readonly topic: string }
  | { readonly type: 'delete letter'; readonly group: string; readonly pick: number }
  | { readonly type: 'set'; readonly setting: string }
  | { readonly type: 'pass'; readonly ms: number }
  | { readonly type: 'back up' }
  /** All disks are lost. `mistake`: the topic T is deleted first, a later backup has that, and the time before it is restored. */
  | { readonly type: 'restore'; readonly mistake: boolean }
  /** A fixed master is cut off from its slaves, serves the steps in `lost`, and is replaced by one of them. */
  | { readonly type: 'promote'; readonly lost: readonly LeaseStep[] }
  | { readonly type: 'kill master' | 'replace master' | 'restart all' | 'hand over' }
);

export interface Story {
  /** Bytes of log that the members keep; 0 for all. */
  readonly retained: number;
  /** Default: masters are elected. */
  readonly fixedMaster?: boolean;
  readonly steps: readonly Step[];
}

const one = fc.constantFrom;
const weighted = <T>(...choices: (readonly [number, fc.Arbitrary<T>])[]): fc.Arbitrary<T> =>
  fc.oneof(...choices.map(([weight, arbitrary]) => ({ weight, arbitrary })));

const mishap = weighted<Mishap>(
  [8, one({ type: 'none' })],
  [2, one({ type: 'follower' })],
  [3, one({ type: 'former master' })],
  [4, fc.record({ type: one('answer lost'), pauseMs: one(0, 1_500) })],
  [1, fc.record({ type: one('master killed'), afterMs: one(0, 5, 10, 20) })],
);
const delay = weighted<Delay | null>(
  [3, one(null)],
  [1, fc.record({ type: one('DELAY'), level: one(1, 2) })],
  [1, fc.record({ type: one('TIMER_DELAY_SEC'), ms: one(1_000, 4_000) })],
  [2, fc.record({ type: one('TIMER_DELAY_MS', 'TIMER_DELIVER_MS'), ms: one(500, 1, 1_200, 3_000, 15_000) })],
);
const topic = weighted([3, one('T')], [1, one(...TOPICS)]);
const group = one(...GROUPS);
const pick = weighted([3, one(0)], [1, fc.nat(9)]);
const draftTo = (target: fc.Arbitrary<string>): fc.Arbitrary<Draft> =>
  fc.record({
    topic: target,
    queue: fc.nat(3),
    tag: one(...TAGS),
    flag: one(0, -1, 2 ** 31 - 1),
    text: one('n', 'ü'.repeat(20), 'a\u0001b', '😀"\\\n\u0000', 'DELAY'),
    padding: weighted(
      [8, one(0)],
      [1, fc.integer({ min: 30_000, max: 31_600 })],
      [1, fc.integer({ min: 32_300, max: 32_700 })],
    ),
    bodyBytes: one(0, 0, 300, 20_000),
    forwarded: weighted([4, one(false)], [1, one(true)]),
    delay,
    priority: one(null, 0, 1, 3, 9),
    deduplicationKey: one(null, null, 'order', 'order', 'größe'),
    resent: weighted([7, one(false)], [1, one(true)]),
  });
const drafts = fc.array(draftTo(topic), { minLength: 1, maxLength: 4 });
const limit = fc.record({ concurrency: one(1, 2, 2, null), perSecond: one(null, null, 2) });
const scheduleAction = one<ScheduleAction>('declare', 'declare', 'pause', 'move', 'delete');
const retryTopic = group.map((name) => `%RETRY%${name}`);
const setting = one(
  'transactionCheckInterval=1000',
  'transactionCheckInterval=3000',
  'transactionCheckMax=3',
  'transactionCheckMax=15',
  'timerMaxDelaySec=2',
  'timerMaxDelaySec=3600',
  'autoCreateTopicEnable=false',
  'autoCreateTopicEnable=true',
  'slaveReadEnable=true',
);

const take = { type: one('take'), topic, count: one(1, 4), ms: one(0, 1_000, 10_000) };
const settle = {
  type: one('settle'),
  pick,
  action: one('acknowledge', 'extend', 'retry'),
  ms: one(0, 3_000),
};

const KINDS: readonly (readonly [number, fc.Arbitrary<Step>])[] = [
  [
    8,
    fc.record({
      type: one('send'),
      mishap,
      draft: draftTo(weighted([5, topic], [1, retryTopic])),
      count: one(1, 1, 3),
    }),
  ],
  [2, fc.record({ type: one('batch'), mishap, topic, drafts })],
  [3, fc.record({ type: one('recall'), mishap, pick })],
  [4, fc.record({ type: one('begin'), mishap, draft: draftTo(topic), immunitySec: one(null, null, 1, 8) })],
  [4, fc.record({ type: one('end'), mishap, pick, commit: fc.boolean(), silent: one(false, false, true) })],
  [2, fc.record({ type: one('begin again'), mishap, pick })],
  [6, fc.record({ type: one('consume'), mishap, group, fails: one(0, 1, 5), level: one(1, 1, 0, -1) })],
  [5, fc.record({ type: take.type, mishap, topic, count: take.count, ms: take.ms })],
  [5, fc.record({ type: settle.type, mishap, pick, action: settle.action, ms: settle.ms })],
  [4, fc.record({ type: one('emit'), mishap, pick, drafts })],
  [2, fc.record({ type: one('limit'), mishap, topic, limit })],
  [
    3,
    fc.record({
      type: one('schedule'),
      mishap,
      topic,
      action: scheduleAction,
      everyMs: one(3_000, 3_000, 7_000),
    }),
  ],
  [
    3,
    fc.record({
      type: one('configure'),
      mishap,
      topic,
      priorities: fc.boolean(),
      windowSec: one(0, 2, 3_600, 3_600),
    }),
  ],
  [1, fc.record({ type: one('reset leases'), mishap, pick })],
  [4, fc.record({ type: one('work'), mishap, ms: one(1, 1, 1_500, 6_000), retries: one(0, 1) })],
  [1, fc.record({ type: one('restart consumer'), mishap, group, outage: one(false, false, true) })],
  [1, fc.record({ type: one('resubscribe'), mishap, group })],
  [1, fc.record({ type: one('delete group'), mishap, group })],
  [1, fc.record({ type: one('rewind'), mishap, group, topic })],
  [1, fc.record({ type: one('skip'), mishap, group, topic })],
  [2, fc.record({ type: one('put topic'), mishap, topic, queues: fc.integer({ min: 1, max: 4 }) })],
  [
    2,
    fc.record({
      type: one('retain'),
      mishap,
      topic: weighted([4, topic], [1, retryTopic]),
      seconds: one(2, 2, 10, 60, null),
    }),
  ],
  [1, fc.record({ type: one('delete topic'), mishap, topic })],
  [2, fc.record({ type: one('delete letter'), mishap, group, pick })],
  [1, fc.record({ type: one('hand over'), mishap })],
  [1, fc.record({ type: one('set'), mishap, setting })],
  [4, fc.record({ type: one('pass'), mishap, ms: one(200, 1_500, 1_500, 4_000, 12_000) })],
  [1, fc.record({ type: one('kill master', 'restart all'), mishap })],
  [2, fc.record({ type: one('replace master'), mishap })],
];

const OPTIONAL: readonly Step['type'][] = [
  ...(['recall', 'begin', 'end', 'consume', 'restart consumer', 'resubscribe', 'delete group'] as const),
  ...(['rewind', 'skip', 'put topic', 'delete topic', 'set', 'pass', 'kill master', 'restart all'] as const),
  'replace master',
  'retain',
  'delete letter',
  'hand over',
  'take',
  'work',
  'limit',
  'schedule',
  'configure',
];

/** Each story leaves out some kinds of steps, so that the others meet more often. */
export const stories: fc.Arbitrary<Story> = fc
  .record({
    retained: one(0, 0, 131_072),
    without: fc.oneof(one<Step['type'][]>([]), fc.subarray([...OPTIONAL])),
    steps: fc.array(weighted(...KINDS), { minLength: 1, maxLength: 80, size: 'max' }),
  })
  .map(({ retained, without, steps }) => ({
    retained,
    steps: steps.filter(({ type }) => !without.includes(type)),
  }));

const inT = { mishap, topic: one('T') };
const configureT = fc.record({
  type: one('configure'),
  ...inT,
  priorities: one(true, true, false),
  windowSec: one(0, 2, 2, 3_600),
});
const limitT = fc.record({ type: one('limit'), ...inT, limit });
const busyStep = weighted<Step>(
  [8, fc.record({ type: one('send'), mishap, draft: draftTo(inT.topic), count: one(1, 3) })],
  [12, fc.record({ type: take.type, ...inT, count: take.count, ms: one(1_000, 10_000) })],
  [4, fc.record({ type: settle.type, mishap, pick, action: settle.action, ms: settle.ms })],
  [3, fc.record({ type: one('emit'), mishap, pick, drafts })],
  [4, fc.record({ type: one('pass'), mishap, ms: one(600, 2_500) })],
  [1, configureT],
  [1, limitT],
  [8, weighted(...KINDS)],
);

/** One topic has features and limits from the start, and most steps are takes and sends in it. Other stories seldom reach a limit. */
export const storiesOfJobs: fc.Arbitrary<Story> = fc
  .tuple(configureT, limitT, fc.array(busyStep, { minLength: 10, maxLength: 50, size: 'max' }))
  .map(([configured, limited, steps]) => ({ retained: 0, steps: [configured, limited, ...steps] }));

const rescue: fc.Arbitrary<Step> = fc.oneof(
  fc.record({ type: one('back up'), mishap: one({ type: 'none' }) }),
  fc.record({ type: one('restore'), mishap: one({ type: 'none' }), mistake: fc.boolean() }),
);

const promotion: fc.Arbitrary<Step> = fc.record({
  type: one('promote'),
  mishap: one({ type: 'none' }),
  lost: fc.array(fc.oneof(fc.record(take), fc.record(settle)), { maxLength: 5 }),
});

function storiesWith(step: fc.Arbitrary<Step>): fc.Arbitrary<Story> {
  return fc
    .tuple(stories, fc.array(fc.tuple(fc.nat(80), step), { minLength: 3, maxLength: 6 }))
    .map(([{ retained, steps }, added]) => ({
      retained,
      steps: added.reduce((all, [at, next]) => all.toSpliced(1 + (at % (all.length + 1)), 0, next), steps),
    }));
}

/** With backups and restores between any steps. */
export const storiesWithRestores: fc.Arbitrary<Story> = storiesWith(rescue);

/** With a fixed master, and promotions between any steps. */
export const storiesWithPromotions: fc.Arbitrary<Story> = storiesWith(promotion).map(
  ({ retained, steps }) => ({
    retained,
    fixedMaster: true,
    steps: steps.filter(({ type }) => type !== 'replace master'),
  }),
);
