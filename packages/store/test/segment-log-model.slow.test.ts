import test from 'ava';
import * as fc from 'fast-check';
import type { Disk } from '../src/disk/disk.ts';
import { CountingDisk } from './log-fixture.ts';
import { LogModelRun, logEvents } from './segment-log-model.ts';

const SEED = 20_261_121;

function model(plant?: (disk: Disk) => Disk): fc.Property<[Parameters<LogModelRun['run']>[0], number]> {
  return fc.property(logEvents, fc.integer({ min: 1, max: 2 ** 31 }), async (events, seed) => {
    await new LogModelRun(seed, plant).run(events);
  });
}

test('random histories with crashes: synced entries exist, and no others appear', async (t) => {
  await fc.assert(model(), { seed: SEED, numRuns: 600 });
  t.pass();
});

test('planted bug: a sync that resolves too early is detected', async (t) => {
  const found = await t.throwsAsync(
    fc.assert(
      model((disk) => new CountingDisk(disk, 'file-sync')),
      { seed: SEED, numRuns: 600 },
    ),
    { message: /^Property failed/ },
  );
  t.regex(String(found.cause), /synced entries after|segment header|is truncated|ends at entry/);
});

test('planted bug: a directory that is never synced is detected', async (t) => {
  const found = await t.throwsAsync(
    fc.assert(
      model((disk) => new CountingDisk(disk, 'directory-sync')),
      {
        seed: SEED,
        numRuns: 600,
      },
    ),
    { message: /^Property failed/ },
  );
  t.regex(String(found.cause), /synced entries after|LOG_CORRUPT|missing|ends at entry|a vote floor/);
});
