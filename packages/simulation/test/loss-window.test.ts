import test from 'ava';
import type { HistoryRecord } from '@ledgermq/checker';
import { windowOf } from '../src/checks/promotion-check.ts';
import type { SimWorld } from '../src/world/sim-world.ts';

test('a response that is read after a loss window belongs to it only at the end of a pause that began in time', (t) => {
  const pauses = [
    { fromMs: 15, toMs: 30 },
    { fromMs: 40, toMs: 50 },
  ];
  const world = { layout: { producers: ['p1'] }, client: () => ({ pauses }) } as unknown as SimWorld;
  const windows = [{ address: 'lost', fromMs: 10, toMs: 20 }];
  const mayBeMissing = (ms: number, node = 'lost'): boolean =>
    windowOf(world, windows, { node, time: ms * 1e6 } as HistoryRecord) === 0;
  t.deepEqual(
    [5, 12, 25, 30, 31, 50].filter((ms) => mayBeMissing(ms)),
    [12, 30],
  );
  t.false(mayBeMissing(30, 'successor'));
});
