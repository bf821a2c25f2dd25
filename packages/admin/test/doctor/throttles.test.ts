import test from 'ava';
import { checkGroup } from '../../src/doctor/consumers.ts';
import type { GroupQueue } from '../../src/survey/group-activity.ts';

type Throttle = NonNullable<NonNullable<GroupQueue['leases']>['throttle']>;

const LONG_MS = 600_000;

/** A queue with an old backlog, and keys that wait behind throttled messages. */
function queue(brokerName: string, throttle: Partial<Throttle> | null): GroupQueue {
  const leases = { active: true, inFlight: 0, waitingForRetry: throttle ? 5 : 0, waitingForKey: 45 };
  return {
    ...{ topic: 'charges', brokerName, queueId: 0, holder: null, ordered: false },
    ...{ nextOffset: 0, lag: 50, oldestAgeMs: LONG_MS, stalledMs: 0 },
    leases: {
      ...leases,
      ...(throttle && { throttle: { leftMs: 500, fruitlessMs: 0, repeatedMs: 0, ...throttle } }),
    },
  };
}

function causes(...queues: GroupQueue[]): string[] {
  const facts = { group: 'billing', members: ['m'], broadcasting: false, consumeEnable: true, queues };
  return checkGroup(facts).map(({ check, cause }) => `${check}: ${cause}`);
}

test('doctor names a group that only throttles, and one that always throttles the same message', (t) => {
  const [only, ...others] = causes({
    ...queue('a', { fruitlessMs: LONG_MS, repeatedMs: LONG_MS }),
    stalledMs: LONG_MS,
  });
  t.regex(
    only ?? '',
    /^throttled: in charges its handlers have done nothing but throttle .* 50 messages waiting/,
  );
  t.deepEqual(others, []);
  t.regex(causes(queue('a', { repeatedMs: LONG_MS })).join(), /^throttled: in charges one message/);
});

test('doctor does not name a group that is throttled now and then, or gets on in another broker group', (t) => {
  t.deepEqual(causes(queue('a', { fruitlessMs: 299_000 })), []);
  t.deepEqual(causes(queue('a', { leftMs: LONG_MS })), []);
  t.deepEqual(causes(queue('a', { fruitlessMs: LONG_MS }), queue('b', {})), []);
  t.deepEqual(causes(queue('a', { fruitlessMs: LONG_MS }), queue('b', null)), []);
});
