import test from 'ava';
import { casesOfDay } from '../testing/cases-of-day.ts';

const CASES = ['a', 'b', 'c', 'd', 'e'];

test('some cases are tested every day, and the others in turn', (t) => {
  const days = [0, 1, 2, 3].map((onDay) => casesOfDay(CASES, 0, 1, { all: false, onDay }));
  t.deepEqual(days, [
    ['a', 'b'],
    ['a', 'c'],
    ['a', 'd'],
    ['a', 'e'],
  ]);
  t.deepEqual(casesOfDay(CASES, 3, 2, { all: false, onDay: 1 }), ['d', 'e', 'b']);
  const alone = [10, 11, 12, 13, 14].flatMap((onDay) => casesOfDay(CASES, 7, 0, { all: false, onDay }));
  t.deepEqual(alone.sort(), CASES);
});

test('a group of cases can take its turn only every few days, and completes all the same', (t) => {
  for (const ordinal of [0, 1, 2]) {
    const days = Array.from({ length: 15 }, (_, onDay) =>
      casesOfDay(CASES, ordinal, 0, { everyDays: 3, all: false, onDay }),
    );
    t.deepEqual(days.flat().sort(), CASES);
    t.deepEqual(
      days.flatMap((chosen, onDay) => (chosen.length > 0 ? [onDay % 3] : [])),
      Array.from({ length: 5 }, () => (3 - ordinal) % 3),
    );
  }
  t.deepEqual(casesOfDay(CASES, 1, 2, { everyDays: 3, all: false, onDay: 0 }), ['b', 'c']);
});

test('all cases are tested on request, and if there are few', (t) => {
  t.deepEqual(casesOfDay(CASES, 3, 1, { all: true, onDay: 2 }), CASES);
  t.deepEqual(casesOfDay(['a'], 3, 1, { all: false, onDay: 2 }), ['a']);
  t.deepEqual(casesOfDay([], 3, 0, { all: false, onDay: 2 }), []);
});
