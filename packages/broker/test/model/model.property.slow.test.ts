import test from 'ava';
import * as fc from 'fast-check';
import { stories, storiesOfJobs } from './steps.ts';
import { tell, WALL_MS_MAX } from './story.ts';

// `npm run model` tells more stories, for as long as it is asked to.
for (const seed of [1, 2, 3]) {
  test(`random stories of all features keep to the reference model (seed ${seed})`, async (t) => {
    await t.notThrowsAsync(
      fc.assert(fc.property(stories, tell), {
        seed,
        numRuns: 15,
        plugins: [fc.interruptAfterTimeLimit(WALL_MS_MAX, { failOnInterrupt: true })],
      }),
    );
  });
}

test('random stories of a topic with priorities, keys and limits keep to the reference model', async (t) => {
  await t.notThrowsAsync(
    fc.assert(fc.property(storiesOfJobs, tell), {
      seed: 1,
      numRuns: 15,
      plugins: [fc.interruptAfterTimeLimit(WALL_MS_MAX, { failOnInterrupt: true })],
    }),
  );
});
