import {
  HistoryRecorder,
  judgeRun,
  parseRunDescription,
  RUN_FILES,
  writeHistoryFile,
  type Case,
} from '@ledgermq/checker';
import { scratchFolder } from '@ledgermq/harness';
import test, { type ExecutionContext } from 'ava';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Overtime } from '../../src/chaos/run/overtime.ts';

/** Each kind of write needs one per second. */
const RUN = JSON.stringify({
  ...{ format: 1, commit: 'abc', startedAt: 1, seed: 1, command: 'npm run chaos', clients: ['ledgermq'] },
  ...{ workload: 'log', workloads: ['log'], faults: [], durationMs: 100_000 },
  cluster: {
    nodes: 3,
    groups: 2,
    namesrvs: 1,
    roles: 'elected',
    flushDiskType: 'SYNC_FLUSH',
    profile: 'default',
  },
  machine: { cpus: 2, model: 'test', node: 'v20' },
  expected: { acknowledgedPerSecond: 10, faultsPerKind: 0, recoveryMs: 10_000 },
});

/** A run of 100 s in which broker-a is fast, and broker-b stores a message at this interval. */
async function runWith(
  t: ExecutionContext,
  intervalMs: number,
): Promise<Partial<Case> & { seconds: number }> {
  let now = 0;
  const overtime = new Overtime();
  const recorder = new HistoryRecorder({
    clock: () => now * 1e6,
    onRecord: (record) => overtime.note(record),
  });
  const send = (queue: string, offset: number): void => {
    const id = `${queue} ${offset}`;
    recorder.invoke('send', [queue, id, null]).ok([queue, id, offset]);
  };
  const sleep = async (ms: number): Promise<void> => {
    for (const end = now + ms; now < end; now += 100) {
      send('broker-a/T/0', now / 100);
      if (now % intervalMs === 0) send('broker-b/T/0', now / intervalMs);
    }
  };
  await sleep(100_000);
  await overtime.untilEnoughWrites(parseRunDescription(RUN), { recorder, sleep, report: () => undefined });
  const directory = scratchFolder(t);
  writeFileSync(join(directory, RUN_FILES.run), RUN);
  await writeHistoryFile(join(directory, RUN_FILES.history), recorder.records);
  const { cases } = await judgeRun(directory);
  return { ...cases.find(({ name }) => name === 'throughput'), seconds: now / 1_000 };
}

test('a run with enough writes ends as planned', async (t) => {
  t.like(await runWith(t, 500), { verdict: 'valid', seconds: 100 });
});

test('a slow run goes on until it has the writes that its planned length needs', async (t) => {
  t.like(await runWith(t, 2_000), { verdict: 'valid', seconds: 199 });
});

test('a run that is too slow even for its overtime stays unknown', async (t) => {
  const detail = 'broker-b: 80 writes acknowledged, at least 100 expected';
  t.like(await runWith(t, 5_000), { verdict: 'unknown', seconds: 400, detail });
});
