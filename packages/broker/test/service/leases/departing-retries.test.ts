import test from 'ava';
import { perform } from '../../../src/service/common/operation.ts';
import type { LeaseAction, ReceiveRequest } from '../../../src/service/leases/lease-requests.ts';
import { extend, LeaseCluster, release } from './lease-cluster.ts';

const HOUR = 3_600_000;
const RENEWAL = { ...release(HOUR), mayRenew: true };
const CASES: readonly [
  what: string,
  receive: Partial<ReceiveRequest>,
  action: LeaseAction,
  departs: boolean,
][] = [
  ['a retry', {}, release(HOUR), true],
  ['a message that was put off without a failure', {}, release(HOUR, false), true],
  ['a retry that is due soon', {}, release(1_000), false],
  ['a message in flight', {}, extend(HOUR), false],
  ['a retry in the order of keys', { order: 'key' }, release(HOUR), false],
  ['a retry in the order of its queue', { order: 'queue' }, release(HOUR), false],
  ['a message that a proxy has renewed', {}, RENEWAL, false],
  ['a retry of a group that never reads its retry topic', { withRetryTopic: false }, release(HOUR), false],
];

for (const [what, receive, action, departs] of CASES) {
  test(`${what} ${departs ? 'becomes one delayed message' : 'keeps its row'} in a retirement`, async (t) => {
    const cluster = await LeaseCluster.start();
    await cluster.send(['one']);
    await cluster.settle(await cluster.receive(receive), action);
    const { leases, context } = await cluster.master();
    const { timers, tables } = context.replica;
    const ended: boolean[] = [];
    // A repeated request may overlap the first.
    perform(leases.departing.convert(timers.now() + 2_000, ''), () => undefined);
    perform(leases.departing.convert(timers.now() + 2_000, ''), () => void ended.push(true));
    await cluster.result(ended);
    t.deepEqual([timers.size, tables.leases.count], departs ? [1, 0] : [0, 1]);
  });
}
