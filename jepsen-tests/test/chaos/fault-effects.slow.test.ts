import test, { type ExecutionContext } from 'ava';
import { HistoryRecorder } from '@ledgermq/checker';
import { Producer } from '@ledgermq/client';
import { scratchFolder } from '@ledgermq/harness';
import type { FaultKind } from '../../src/chaos/faults/fault-kinds.ts';
import { faultPlanners } from '../../src/chaos/faults/fault-planners.ts';
import { FaultInjector } from '../../src/chaos/faults/injector.ts';
import { ChaosCluster } from '../../src/chaos/run/chaos-cluster.ts';

const fault = (kind: FaultKind) => ({ id: 1, kind, atMs: 0, lastsMs: 0, group: 0, pick: 0, during: null });

async function start(t: ExecutionContext) {
  const recorder = new HistoryRecorder({ clock: () => Math.round(performance.now() * 1e6) });
  const size = { nodes: 1, groups: 1, namesrvs: 1, directory: scratchFolder(t) };
  const cluster = await ChaosCluster.start(
    { ...size, flushDiskType: 'SYNC_FLUSH', network: 'proxies', faultyNodes: true },
    recorder,
  );
  t.teardown(() => cluster.stop());
  await cluster.caughtUp();
  return { cluster, recorder };
}

test.serial('the effect of a fault counts although its node was killed and restarted', async (t) => {
  const { cluster } = await start(t);
  await using producer = new Producer('shop', { namesrvAddr: cluster.namesrvAddr, retryDeadline: 60_000 });
  for (const kind of ['slow-sync', 'clock-jump', 'disk-full'] as const) {
    const planned = await faultPlanners[kind](cluster, fault(kind));
    if (typeof planned === 'string') throw new Error(planned);
    await planned.begin();
    if (kind === 'slow-sync') for (const body of 'abcde') await producer.send({ topic: 'T', body });
    await cluster.kill('n1');
    await cluster.revive('n1');
    t.like(await planned.end(), { effective: true }, kind);
  }
});

test.serial('two combined faults are tried again if one had no effect', async (t) => {
  const { cluster, recorder } = await start(t);
  // The first attempt finds nothing to kill, and starts the name server at its end.
  await cluster.kill('namesrv-1');
  const lines: string[] = [];
  const schedule = [fault('clock-jump'), { ...fault('namesrv-kill'), id: 2, during: 1 }];
  await new FaultInjector(cluster, recorder, (line) => lines.push(line)).run(schedule, Infinity);
  const effects = (kind: string) =>
    lines.filter((line) => line.startsWith(kind)).map((line) => !line.includes('WITHOUT EFFECT'));
  t.deepEqual(effects('namesrv-kill'), [false, true]);
  t.deepEqual(effects('clock-jump'), [true, true]);
});
