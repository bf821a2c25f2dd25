import { randomUUID } from 'node:crypto';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import test from 'ava';
import { blockingMs, isShortTurn } from '@ledgermq/protocol/testing';
import { LeaseEnding } from '../../src/machine/tables/leases/lease-table.ts';
import { machineLimits } from '../../src/machine/machine-limits.ts';
import { ENTRY, range, Subject } from './lease-subject.ts';

test.serial(
  'a million messages in flight take less than 100 bytes each, and no step with them is long',
  (t) => {
    setFlagsFromString('--expose-gc');
    const collect = runInNewContext('gc') as () => void;
    const used = (): number => {
      collect();
      collect();
      const { heapUsed, arrayBuffers } = process.memoryUsage();
      return heapUsed + arrayBuffers;
    };
    const subject = new Subject();
    const { table, needs } = subject;
    const before = used();
    for (const group of ['g', 'h']) {
      for (let taken = 0; taken < 500_000; taken += 100) {
        const from = taken % 100_000;
        const change = {
          group,
          lease: 1_000,
          owner: `client-${(taken / 100) % 200}`,
          attemptKey: `${group}/T/${randomUUID()}`,
        };
        subject.take(range(from, from + 100), from, from + 100, change, Math.floor(taken / 100_000));
      }
    }
    t.is(table.count, 1_000_000);
    const bytes = (used() - before) / table.count;
    table.takeChanges();
    const clients = range(0, 5).map((i) => `client-${i}`);
    const command = { type: 'releaseOwners', group: 'g', time: 1 } as const;
    // The first calls include compilation, and any may include a garbage collection.
    const leastOf = (work: () => unknown): number => Math.min(...range(0, 5).map(() => blockingMs(work)));
    const steps = {
      checkpoint: leastOf(() => subject.write()),
      owner: leastOf(() =>
        table.commands.releaseOwners.apply({ ...command, owners: clients.splice(-1) }, needs, ENTRY),
      ),
      // A message in every block of a group, while the checkpoint has yet to write them.
      scattered: Math.min(
        ...['g', 'h'].map((group) =>
          blockingMs(() => {
            for (const queueId of range(0, 5))
              subject.settle(
                range(0, 390).map((i) => i * 256),
                1_000,
                LeaseEnding.EXTEND,
                1,
                group,
                queueId,
              );
          }),
        ),
      ),
    };
    while (subject.write());
    subject.stored.clear();
    const acknowledged = range(0, 100_000).filter((offset) => offset % 5 < 2);
    for (const group of ['g', 'h']) {
      for (const queueId of range(0, 5))
        subject.settle(acknowledged, 1_000, LeaseEnding.ACKNOWLEDGE, 1, group, queueId);
    }
    table.takeChanges();
    const thinned = (used() - before) / table.count;
    const deletion = Math.min(...['g', 'h'].map((group) => blockingMs(() => table.deleteGroup(group))));
    t.log({ bytes, thinned, ...steps, deletion });
    t.true(bytes < 100 && thinned < 100);
    for (const [name, ms] of Object.entries({ ...steps, deletion })) t.true(isShortTurn(ms), name);
  },
);

test.serial('no step is long when a queue with a row in each of 100,000 blocks is deleted', (t) => {
  const subject = new Subject();
  const { queueLeasesMax } = machineLimits;
  subject.take(
    range(0, queueLeasesMax).map((i) => i * 256),
    0,
    queueLeasesMax * 256,
  );
  const deletion = blockingMs(() => subject.table.deleteGroup('g'));
  const claim = blockingMs(() => subject.table.takeChanges());
  const write = Math.min(...range(0, 3).map(() => blockingMs(() => subject.write())));
  for (const [name, ms] of Object.entries({ deletion, claim, write })) t.true(isShortTurn(ms), name);
});
