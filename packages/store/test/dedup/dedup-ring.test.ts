import test from 'ava';
import * as fc from 'fast-check';
import { ENTRY_BYTES } from '../../src/dedup/dedup-entry.ts';
import { DedupRing } from '../../src/dedup/dedup-ring.ts';

const CHUNK = 1_024;

/** Adds an entry and marks it with its sequence number. */
function push(ring: DedupRing): void {
  const sequence = ring.head;
  const slot = ring.push();
  ring.wordsOf(slot)[ring.wordOf(slot)] = sequence;
}

function markOf(ring: DedupRing, sequence: number): number | undefined {
  const slot = ring.slotOf(sequence);
  return ring.wordsOf(slot)[ring.wordOf(slot)];
}

test('entries do not change while others are added and removed, for any sizes', async (t) => {
  const step = fc.record({
    come: fc.integer({ min: 0, max: 30_000 }),
    go: fc.integer({ min: 0, max: 30_000 }),
  });
  await fc.assert(
    fc.property(
      fc.integer({ min: 1, max: 70_000 }),
      fc.integer({ min: 0, max: 1_000_000 }),
      fc.array(step, { maxLength: 12 }),
      (countMax, first, steps) => {
        const ring = new DedupRing(first, countMax);
        for (const { come, go } of steps) {
          for (let left = Math.min(come, countMax - ring.count); left > 0; left -= 1) push(ring);
          for (let left = Math.min(go, ring.count); left > 0; left -= 1) ring.shift();
          for (let sequence = ring.tail; sequence < ring.head; sequence += 997) {
            if (markOf(ring, sequence) !== sequence) return false;
          }
          if (ring.count > 0 && markOf(ring, ring.head - 1) !== ring.head - 1) return false;
          // The window may begin and end within a chunk, and one spare chunk is kept.
          if (ring.bytes > (ring.count + 3 * CHUNK) * ENTRY_BYTES) return false;
        }
        return true;
      },
    ),
    { seed: 1_048_576, numRuns: 60 },
  );
  t.pass();
});

test('memory use follows the number of entries', (t) => {
  const ring = new DedupRing(0, 1_048_576);
  t.is(ring.bytes, 0);
  for (let entry = 0; entry < 100_000; entry += 1) push(ring);
  t.true(ring.bytes <= (100_000 + CHUNK) * ENTRY_BYTES);
  for (let entry = 0; entry < 2_000_000; entry += 1) {
    ring.shift();
    push(ring);
  }
  t.true(ring.bytes <= (100_000 + 3 * CHUNK) * ENTRY_BYTES);
  while (ring.count > 0) ring.shift();
  t.true(ring.bytes <= 2 * CHUNK * ENTRY_BYTES);
  t.is(ring.tail, 2_100_000);
});

test('runs end at the end of a segment', (t) => {
  const ring = new DedupRing(0, 40_000);
  for (let entry = 0; entry < 40_000; entry += 1) push(ring);
  t.is(ring.runOf(0), CHUNK);
  t.is(ring.runOf(CHUNK - 1), 1);
  t.is(ring.runOf(CHUNK), CHUNK);
  const bytes = ring.bytesOf(CHUNK + 3, 2);
  t.is(bytes.length, 2 * ENTRY_BYTES);
  t.is(bytes.readUInt32LE(ENTRY_BYTES), CHUNK + 4);
});

test('an entry leads to the one that it hides while both are in the ring', (t) => {
  const ring = new DedupRing(0, 4);
  const advance = (): number => {
    if (ring.count === 4) ring.shift();
    return ring.push();
  };
  const [, , hidden = 0, , slot = 0] = Array.from({ length: 5 }, advance);
  ring.hide(slot, hidden);
  for (const expected of [hidden, hidden, -1, -1, -1]) {
    t.is(ring.hiddenBy(slot), expected);
    advance();
  }
});
