import { Buffer } from 'node:buffer';
import test from 'ava';
import * as fc from 'fast-check';
import { parseTagExpression, tagsCode } from '@ledgermq/protocol';
import { TagFilter } from '../../../src/service/filter/tag-filter.ts';
import { recordOf } from '../../machine/entry-chain.ts';

const SEED = 9_200;

/** `Aa` and `BB` have the same hash code in Java, and so do all strings in which one replaces the other. */
const tag = fc
  .array(fc.constantFrom('Aa', 'BB', 'c', 'ü'), { minLength: 1, maxLength: 3 })
  .map((parts) => parts.join(''));

/** Surrounded by other properties of varying length. */
function recordWith(tags: string | null, keys: string): Buffer {
  const properties = { KEYS: keys, ...(tags === null ? {} : { TAGS: tags }), UNIQ_KEY: '0123' };
  return recordOf({ topic: 'T', body: 'TAGS\u0001c\u0002', properties });
}

test('both steps together accept exactly the tags of the expression', async (t) => {
  const messages = fc.array(fc.record({ tags: fc.option(tag), keys: fc.constantFrom('TAGS', 'k', 'key') }));
  await fc.assert(
    fc.property(fc.array(tag, { minLength: 1, maxLength: 4 }), messages, (wanted, sent) => {
      const filter = TagFilter.of(parseTagExpression(wanted.join(' || ')));
      if (filter === null) throw new Error('an expression of tags selects every message');
      t.true(filter.needsRecord);
      for (const { tags, keys } of sent) {
        const record = recordWith(tags, keys);
        const source = Buffer.concat([Buffer.from('before'), record, Buffer.from('TAGS\u0001c')]);
        const matches = filter.mayMatch(tagsCode(tags)) && filter.matches(source, 6, record.length);
        t.is(matches, tags !== null && wanted.includes(tags));
      }
    }),
    { seed: SEED, numRuns: 500 },
  );
});

test('an expression for all tags needs no filter', (t) => {
  t.is(TagFilter.of(parseTagExpression('*')), null);
});

test('a subscription that contains only hash codes is supported', (t) => {
  const filter = TagFilter.of({ tagsSet: [], codeSet: [tagsCode('Aa')] });
  t.true(filter?.mayMatch(tagsCode('BB')));
  t.false(filter?.needsRecord);
});
