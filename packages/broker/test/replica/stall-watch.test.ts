import { ManualClock } from '@ledgermq/harness';
import type { Logger } from '@ledgermq/platform';
import { copyFaultOf, isStalled } from '@ledgermq/protocol';
import test from 'ava';
import { StallWatch, type StallWatchPorts } from '../../src/replica/membership/stall-watch.ts';

/** Watches n1. As leader it has the follower n2. */
function watched(leader: string) {
  const clock = new ManualClock();
  const n2 = { match: 5, state: 'replicate' };
  const raft = {
    ...{ lastIndex: 5, committed: 5, syncs: 0, syncMsLast: 1, syncRunningMs: 0, leaderSilent: false },
    snapshotTransfers: (): object[] => [],
    heardRecently: () => true,
    metrics: (): object => raft,
    status: (): object => ({ ...raft, id: 'n1', leader, progress: leader === 'n1' ? { n2 } : {} }),
  };
  const watch = new StallWatch(
    { tickMs: 50, slowSyncMs: 1_000, slowSyncCount: 3 },
    {
      consensus: raft as unknown as StallWatchPorts['consensus'],
      groupCommitIndex: () => raft.committed,
      logger: { warn() {}, error() {} } as unknown as Logger,
      clock,
    },
  );
  const pass = (ms: number, stepMs = 250): void => {
    for (let passed = 0; passed < ms; passed += stepMs) {
      clock.leap(stepMs);
      watch.tick();
    }
  };
  return { raft, n2, watch, pass };
}

test('a follower is stalled 10 s after it fell behind, however long the group was idle', (t) => {
  const { raft, n2, watch, pass } = watched('n1');
  pass(60_000);
  raft.lastIndex = 7;
  pass(9_500);
  t.false(isStalled(watch.stalledMsOf('n2')));
  pass(1_000);
  t.true(isStalled(watch.stalledMsOf('n2')));
  n2.match = 6;
  pass(250);
  t.is(watch.stalledMsOf('n2'), 0);
  n2.state = 'snapshot';
  pass(60_000);
  t.is(watch.stalledMsOf('n2'), 0);
});

test('a stall of the observer is held against no replica', (t) => {
  const { raft, watch, pass } = watched('n1');
  Object.assign(raft, { lastIndex: 6, syncRunningMs: 1 });
  pass(500);
  pass(60_000, 60_000);
  t.false(isStalled(watch.stalledMsOf('n2')));
  t.is(copyFaultOf(watch.own()), null);
});

test('a disk that moves is slow after three long syncs, and never hung', (t) => {
  const { raft, watch, pass } = watched('n1');
  for (const slowSyncMs of [0, 0, 8_000]) {
    Object.assign(raft, { syncs: raft.syncs + 1, syncMsLast: 8_000, syncRunningMs: 1 });
    pass(8_000);
    t.like(watch.own(), { slowSyncMs });
    t.is(copyFaultOf(watch.own()), null);
  }
  raft.syncRunningMs = 0;
  pass(60_000);
  t.like(watch.own(), { slowSyncMs: 0 });
});

test('a follower that gets no entries is stalled, unless it loads a snapshot or its master is away', (t) => {
  const { raft, watch, pass } = watched('n2');
  raft.committed = 6;
  pass(11_000);
  t.is(copyFaultOf(watch.own()), 'stalled');
  raft.snapshotTransfers = () => [{}];
  pass(60_000);
  t.like(watch.own(), { stalledMs: 0, awaitsSnapshot: true });
  Object.assign(raft, { snapshotTransfers: () => [], leaderSilent: true });
  pass(60_000);
  t.is(copyFaultOf(watch.own()), null);
});
