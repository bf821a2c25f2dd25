import test from 'ava';
import * as fc from 'fast-check';
import { TextSearch } from '../../../../src/service/filter/sql/text-search.ts';

const SEED = 9_202;

test('long texts that repeat themselves are searched like short ones', async (t) => {
  const text = fc.string({ unit: fc.constantFrom('a', 'b'), maxLength: 12 });
  const wanted = fc.string({ unit: fc.constantFrom('a', 'b'), minLength: 1, maxLength: 12 });
  let found = 0;
  await fc.assert(
    fc.property(text, wanted, text, wanted, fc.nat(3), (before, part, after, last, repeats) => {
      const long = before + 'ab'.repeat(10_000) + part.repeat(repeats) + after;
      const sought = 'ab'.repeat(130) + part + last;
      const search = new TextSearch(sought);
      t.is(search.isIn(long), long.includes(sought));
      if (search.isIn(long)) found += 1;
    }),
    { seed: SEED, numRuns: 300 },
  );
  t.true(found > 20 && found < 280, `${found} of 300`);
});
