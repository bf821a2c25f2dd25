import test from 'ava';
import { PullSize } from '../../src/consumer/pull-size.ts';

const LIMITS = { pullBatchSize: 32, pullBatchSizeMax: 1_000 };

/** The sizes of pulls from a backlog, if each is finished before the next one is sent. */
function sizesWith(msPerMessage: number, limits = LIMITS): number[] {
  const size = new PullSize(limits);
  return Array.from({ length: 7 }, () => {
    const count = size.next(0);
    size.received(count, 0, 0);
    size.finished(count * msPerMessage);
    return count;
  });
}

test('pulls double as long as the handlers finish them within 2 ms', (t) => {
  t.deepEqual(sizesWith(0), [32, 64, 128, 256, 512, 1_000, 1_000]);
  t.deepEqual(sizesWith(1 / 64), [32, 64, 128, 128, 128, 128, 128]);
  t.deepEqual(new Set(sizesWith(1)), new Set([32]));
  t.deepEqual(new Set(sizesWith(0, { pullBatchSize: 8, pullBatchSizeMax: 8 })), new Set([8]));
});

test('unfinished messages count towards the limit, and handlers that stall get small pulls again', (t) => {
  const size = new PullSize(LIMITS);
  size.received(400, 0, 0);
  size.finished(1);
  size.received(800, 0, 1);
  t.is(size.next(800), 200);
  size.received(200, 10, 2);
  t.is(size.next(210), 32);
});
