import test from 'ava';
import { GroupRetention, type GroupRetentionPorts } from '../../../src/replica/retention/group-retention.ts';

const OWN = 100;
const REPORT = { logHeldTo: 0, logKeptFrom: 0, logDeletedTo: 0, leasesMissingBefore: 0 };

test('only a recent report of its present leader lets a full member delete log that it needs', (t) => {
  const state = { leader: 'n1', isFull: false, now: 0 };
  const retention = new GroupRetention({
    others: () => ['n1', 'n2'],
    logRefuses: () => state.isFull,
    consensus: () => state,
    clock: { monotonic: () => state.now },
  } as unknown as GroupRetentionPorts);
  retention.heard('n1', { ...REPORT, logNeededFrom: 900 });
  t.is(retention.neededFrom(OWN), OWN);
  state.isFull = true;
  t.is(retention.neededFrom(OWN), 900);
  // The promotion of n2 discards the end of the log of n1.
  state.leader = 'n2';
  retention.heard('n2', { ...REPORT, logNeededFrom: 200 });
  t.is(retention.neededFrom(OWN), 200);
  state.now = 60_000;
  t.is(retention.neededFrom(OWN), OWN);
});
