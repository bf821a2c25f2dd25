import test from 'ava';
import * as fc from 'fast-check';
import { storiesWithPromotions, storiesWithRestores } from './steps.ts';
import { tell, WALL_MS_MAX } from './story.ts';

test('a group that is restored at any point of a story keeps to the reference model', async (t) => {
  await t.notThrowsAsync(
    fc.assert(fc.property(storiesWithRestores, tell), {
      seed: 1,
      numRuns: 10,
      plugins: [fc.interruptAfterTimeLimit(WALL_MS_MAX, { failOnInterrupt: true })],
    }),
  );
});

test('a group whose slave is promoted at any point of a story keeps to the reference model', async (t) => {
  await t.notThrowsAsync(
    fc.assert(fc.property(storiesWithPromotions, tell), {
      seed: 1,
      numRuns: 10,
      plugins: [fc.interruptAfterTimeLimit(WALL_MS_MAX, { failOnInterrupt: true })],
    }),
  );
});
