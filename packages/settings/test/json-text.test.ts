import test from 'ava';
import * as fc from 'fast-check';
import { readJson } from '../src/files/json-text.ts';

test('a fault in JSON has its line and its cause', (t) => {
  for (const [text, problem] of [
    ['{"a": 1,\r\n}', 'Expected a name in double quotes in JSON'],
    ['{"a": 1\n"b": 2}', "Expected ',' in JSON"],
    ['{\n// note\n}', 'Unexpected comment in JSON'],
    ['{\n"dataDir": "C:\\data"}', 'Invalid escape in JSON'],
    ['{}\n{}', "Unexpected '{' in JSON"],
    [`\n${'['.repeat(100_000)}`, 'More than 100 levels of nesting in JSON'],
  ] as const)
    t.deepEqual(readJson(text), { type: 'invalid', line: 2, problem });
});

test('exactly the texts that JSON.parse accepts are read', async (t) => {
  const piece = fc.constantFrom(
    ...'{}[]",:\\/*-+.0 1eEu\n\r\t\v\0\u00a0\u2028\ufeff'.split(''),
    'true',
    'null',
    '',
  );
  const property = fc.property(
    fc.json({ maxDepth: 2 }),
    fc.nat(),
    fc.nat(2),
    piece,
    (json, place, cut, added) => {
      const at = place % (json.length + 1);
      const text = json.slice(0, at) + added + json.slice(at + cut);
      let expected = 'json';
      try {
        JSON.parse(text);
      } catch {
        expected = 'invalid';
      }
      return readJson(text).type === expected;
    },
  );
  await t.notThrowsAsync(fc.assert(property, { numRuns: 5_000 }));
});
