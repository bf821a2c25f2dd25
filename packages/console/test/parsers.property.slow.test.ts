import { BodyText, jsonPieces } from '@ledgermq/admin';
import test from 'ava';
import * as fc from 'fast-check';
import { jsonFields } from '../src/api/messages/json-fields.ts';
import { Mask } from '../src/display/mask.ts';
import { Problem } from '../src/errors.ts';
import { requireFewValues } from '../src/server/validation.ts';

const RUNS = { seed: 76, numRuns: 500 };
const mask = new Mask(['pin']);
const soup = fc.string({
  unit: fc.constantFrom(
    '"',
    '\\',
    '\\"',
    ':',
    ',',
    '{',
    '}',
    '[',
    ']',
    ' ',
    '\n',
    'é',
    '1',
    '"pin":',
    '"***masked-1***"',
  ),
  size: 'medium',
});
const noise = fc.oneof(
  fc.jsonValue({ maxDepth: 2 }),
  fc.string({ unit: fc.constantFrom('"', '\\', ':', ',', '}', ']', '\n') }),
);

test('a masked value never shows, also in JSON within strings and in a body that is cut', async (t) => {
  await fc.assert(
    fc.property(noise, noise, fc.nat(2), fc.nat(30), (before, within, levels, cut) => {
      let json = JSON.stringify({ before, pin: [within, 'SECRET'], after: 'SHOWN' });
      for (let level = 0; level < levels; level += 1) json = JSON.stringify({ json });
      const body = Buffer.from(json);
      t.false(mask.body(body.subarray(0, body.length - cut)).includes('SECRET'), json);
      const edited = Buffer.from(mask.body(body).toString().replace('SHOWN', 'EDITED'));
      t.is(mask.restoredBody(edited, body).toString(), json.replace('SHOWN', 'EDITED'));
    }),
    RUNS,
  );
});

test('any edit of any body is refused, or is restored without growing beyond both', async (t) => {
  await fc.assert(
    fc.property(soup, soup, (edited, original) => {
      try {
        const restored = mask.restoredBody(Buffer.from(edited), Buffer.from(original));
        t.true(restored.length <= Buffer.byteLength(edited + original));
      } catch (error) {
        if (!(error instanceof Problem)) throw error;
      }
    }),
    RUNS,
  );
});

test('after too many masked values the rest of a body is hidden', (t) => {
  t.true(
    mask
      .body(Buffer.from('"pin":1,'.repeat(70_000)))
      .toString()
      .endsWith('"***masked-65536***"'),
  );
});

test('fields are found as they are written, whatever follows them', async (t) => {
  await fc.assert(
    fc.property(noise, fc.integer(), soup, (before, value, after) => {
      const json = JSON.stringify({ before, list: [before, { value }] }) + after;
      t.deepEqual(jsonFields(json, ['list.1.value']), [String(value)]);
    }),
    RUNS,
  );
});

test('the values of a request are counted, and not what its strings contain', async (t) => {
  await fc.assert(
    fc.property(soup, (text) => {
      const request = (keys: number): Buffer => Buffer.from(`[${JSON.stringify(text)}${',0'.repeat(keys)}]`);
      requireFewValues(request(4_095));
      t.throws(() => requireFewValues(request(4_096)), { code: 'too-large' });
    }),
    { ...RUNS, numRuns: 100 },
  );
});

test('JSON in pieces is the same text, and no piece is large', async (t) => {
  const encodings = fc.constantFrom('utf8', 'base64');
  await fc.assert(
    fc.property(
      fc.jsonValue(),
      fc.string({ unit: 'binary', minLength: 1 }),
      encodings,
      (other, text, encoding) => {
        const body = new BodyText(Buffer.alloc(140_000, text), encoding);
        const value = { absent: undefined, other, items: [{ body, other }, undefined, []] };
        t.true([...jsonPieces(value)].join('') === JSON.stringify(value));
      },
    ),
    { ...RUNS, numRuns: 50 },
  );
  for (const piece of jsonPieces({ body: BodyText.of(Buffer.alloc(2 ** 20), 'utf8') }))
    t.true(piece.length < 2 ** 19);
});
