import test, { type ExecutionContext } from 'ava';
import { DeduplicationKeyTable } from '../../src/machine/tables/deduplication/key-table.ts';
import { ScheduleTable } from '../../src/machine/tables/schedules.ts';
import { EntryBatch } from '../../src/replica/propose/entry-batch.ts';
import { DispatchRound } from '../../src/service/leases/receive/dispatch-round.ts';
import { DeliveryLimits } from '../../src/service/leases/limits/delivery-limits.ts';
import { LeaseTable } from '../../src/machine/tables/leases/lease-table.ts';
import { ScheduleOperations } from '../../src/service/schedules/schedule-operations.ts';
import { ScheduleRuns } from '../../src/service/schedules/schedule-runs.ts';
import { ConditionalSends } from '../../src/service/send/conditional-sends.ts';
import { SendOperation } from '../../src/service/send/send-operation.ts';
import type { Draft, ScheduleAction, Step } from './steps.ts';
import { tell } from './story.ts';
import { NO_MISHAP as mishap } from './unreliable-cluster.ts';

interface PlantedBug {
  readonly name: string;
  readonly rule: string;
  readonly steps: readonly Step[];
  readonly plant: (t: ExecutionContext) => void;
}

const topic = 'T';
const DRAFT: Draft = {
  ...{ topic, queue: 0, tag: 'plain', flag: 0, text: 'n', padding: 0, bodyBytes: 0 },
  ...{ forwarded: false, resent: false, delay: null, priority: null, deduplicationKey: null },
};
const send = (change: Partial<Draft>, count = 1): Step => ({
  type: 'send',
  mishap,
  draft: { ...DRAFT, ...change },
  count,
});
const take = (count: number, ms: number): Step => ({ type: 'take', mishap, topic, count, ms });
const pass = (ms: number): Step => ({ type: 'pass', mishap, ms });
const schedule = (action: ScheduleAction): Step => ({
  type: 'schedule',
  mishap,
  topic,
  action,
  everyMs: 3_000,
});
const keysFor = (windowSec: number): Step => ({
  type: 'configure',
  mishap,
  topic,
  priorities: false,
  windowSec,
});
const limit = (concurrency: number | null, perSecond: number | null): Step => ({
  type: 'limit',
  mishap,
  topic,
  limit: { concurrency, perSecond },
});
const PRIORITIES: Step = { type: 'configure', mishap, topic, priorities: true, windowSec: 0 };
const KEYED = send({ deduplicationKey: 'order' });
const EMIT: Step = { type: 'emit', mishap, pick: 0, drafts: [DRAFT, DRAFT] };
/** After a checkpoint. */
const RESTART: readonly Step[] = [pass(1_500), { type: 'restart all', mishap }];

/** Replaces a method until the test ends. `wrong` gets the right one, bound to its object. */
function replace<Name extends string, Owner extends Record<Name, (...args: never[]) => unknown>>(
  t: ExecutionContext,
  { prototype }: { readonly prototype: Owner },
  name: Name,
  wrong: (right: Owner[Name], ...args: Parameters<Owner[Name]>) => unknown,
): void {
  const right = prototype[name];
  function planted(this: Owner, ...args: Parameters<Owner[Name]>): unknown {
    return wrong(right.bind(this) as Owner[Name], ...args);
  }
  Object.assign(prototype, { [name]: planted });
  t.teardown(() => void Object.assign(prototype, { [name]: right }));
}

const BUGS: readonly PlantedBug[] = [
  {
    name: 'a delayed message or a half message loses its priority',
    rule: 'a message loses its priority',
    steps: [PRIORITIES, send({ priority: 3, delay: { type: 'DELAY', level: 1 } })],
    plant: (t) =>
      replace(t, SendOperation, 'send', (right, message, ...rest) => {
        const waits = /DELAY|TRAN_MSG/.test(message.properties);
        right({ ...message, properties: message.properties.replace(waits ? '_SYS_MSG' : '', '') }, ...rest);
      }),
  },
  {
    name: 'receives ignore levels',
    rule: 'a lower level goes first',
    steps: [PRIORITIES, ...[0, 1, 3].map((priority) => send({ priority })), take(1, 10_000), take(1, 10_000)],
    plant: (t) =>
      replace(t, DispatchRound, 'dispatch', (dispatch, plan, request, maySuspect) =>
        dispatch(plan, request, maySuspect, 1),
      ),
  },
  {
    name: 'a restart forgets keys',
    rule: 'a key is stored twice within its window',
    steps: [keysFor(3_600), KEYED, ...RESTART, KEYED],
    plant: (t) => replace(t, DeduplicationKeyTable, 'prepareRestore', (restore) => restore([])),
  },
  {
    name: 'keys do not expire',
    rule: 'a key outlives its window',
    steps: [keysFor(2), KEYED, pass(4_000), KEYED],
    plant: (t) =>
      replace(t, DeduplicationKeyTable, 'add', (add, topic, key, ...rest) =>
        add(topic, { ...key, windowMs: 2 ** 31 }, ...rest),
      ),
  },
  {
    name: 'a step stores only its first output',
    rule: 'an accepted message never appears',
    steps: [send({}), take(1, 10_000), EMIT],
    plant: (t) =>
      replace(t, ConditionalSends, 'append', (append, command, messages, settle) =>
        append(command, messages.slice(0, 1), settle),
      ),
  },
  {
    name: 'outputs do not depend on the lease',
    rule: 'a message appears that was the output of a stale step',
    steps: [
      send({}),
      take(1, 10_000),
      { type: 'settle', mishap, pick: 0, action: 'acknowledge', ms: 0 },
      EMIT,
    ],
    plant(t) {
      replace(t, LeaseTable, 'has', () => true);
      replace(t, EntryBatch, 'addRecord', (addRecord, at, sender) => addRecord(at, sender));
    },
  },
  {
    name: 'a restart forgets schedules',
    rule: 'a planned time has no message',
    steps: [schedule('declare'), ...RESTART],
    plant: (t) => replace(t, ScheduleTable, 'prepareRestore', (restore) => restore([])),
  },
  {
    name: 'a moved schedule skips a planned time',
    rule: 'a planned time has no message',
    steps: [schedule('declare'), schedule('move')],
    plant: (t) =>
      replace(t, ScheduleOperations, 'move', (move, named, step) => {
        if (step.action !== 'accept') return move(named, step);
        const { nextAt, everyMs } = step.schedule;
        return move(named, { ...step, schedule: { ...step.schedule, nextAt: nextAt + (everyMs ?? 0) } });
      }),
  },
  {
    name: 'schedules run early',
    rule: 'a message is early',
    steps: [schedule('declare')],
    plant: (t) => replace(t, ScheduleRuns, 'now', (now) => now() + 50),
  },
  {
    name: 'the concurrency is one too high',
    rule: 'a group exceeds its concurrency',
    steps: [limit(2, null), send({}, 3), take(4, 10_000)],
    plant: (t) =>
      replace(t, DeliveryLimits, 'allowance', (allowanceOf, ...args) => {
        const allowance = allowanceOf(...args);
        return allowance === null || allowance.limit === null
          ? allowance
          : { ...allowance, count: allowance.count + 1, limit: null };
      }),
  },
  {
    name: 'leases whose time is over keep their places',
    rule: 'leases whose time is over block a group',
    steps: [limit(1, null), send({}, 3), take(1, 1_000), pass(1_500), take(1, 1_000)],
    plant: (t) =>
      replace(t, DeliveryLimits, 'allowance', (allowanceOf, ...args) => {
        const allowance = allowanceOf(...args);
        return allowance && { ...allowance, expired: [] };
      }),
  },
  {
    name: 'deliveries do not count towards the rate',
    rule: 'a group exceeds its rate',
    steps: [limit(null, 2), send({}, 3), pass(1_500), take(1, 10_000), take(1, 10_000), take(1, 10_000)],
    plant: (t) => replace(t, DeliveryLimits, 'delivered', () => undefined),
  },
];

for (const { name, rule, steps, plant } of BUGS) {
  test.serial(`the model notices that ${name}`, async (t) => {
    await tell({ retained: 0, steps });
    plant(t);
    t.like(await t.throwsAsync(tell({ retained: 0, steps })), { rule });
  });
}
