import test from 'ava';
import * as fc from 'fast-check';
import { BackupError } from '../src/backup/backup-error.ts';
import { decodeManifest, EMPTY_MANIFEST, encodeManifest, type Manifest } from '../src/backup/manifest.ts';
import { parseSqlExpression, SqlExpressionError } from '../src/service/filter/sql/sql-expression.ts';

const RUNS = { seed: 76, numRuns: 500 };

/** A valid text in which some tokens are replaced, added or removed. */
function damaged(valid: string, others: readonly string[]): fc.Arbitrary<string> {
  const tokens = valid.match(/"[^"]*"|'[^']*'|\w+|\S/g) ?? [];
  const token = fc.oneof(fc.constantFrom(...tokens), fc.constantFrom('', ...others), fc.string());
  return fc.array(fc.tuple(fc.nat(tokens.length), fc.nat(1), token), { maxLength: 3 }).map((edits) => {
    const edited = [...tokens];
    for (const [at, removed, added] of edits) edited.splice(at, removed, added);
    return edited.join(' ');
  });
}

test('a damaged manifest is refused with its path, or is read unchanged', async (t) => {
  const start = { index: 0, term: 0, address: 0, hash: 0 };
  const files = [{ first: 1, end: { ...start, index: 9 }, bytes: 70, sha256: 'ab' }];
  const runs = [{ time: 5, base: 0, index: 9, node: 'n1', retiring: false }];
  const history = { number: 1, placement: null, start, from: 1, snapshots: [], files, runs };
  const manifest: Manifest = { ...EMPTY_MANIFEST, groups: [{ brokerName: 'a', histories: [history] }] };
  const deep = '['.repeat(20_000) + ']'.repeat(20_000);
  const valid = encodeManifest(manifest).toString();
  const texts = damaged(valid, ['-1', '1e999', '"__proto__"', '{}', '"\\ud800"', deep]);
  const examples = [/(?<="version": )1/, /(?<="number": )1/].map((value): [string] => [
    valid.replace(value, deep),
  ]);
  await fc.assert(
    fc.property(texts, (text) => {
      try {
        t.deepEqual(decodeManifest(Buffer.from(text), 'PATH'), manifest);
      } catch (error) {
        if (!(error instanceof BackupError)) throw error;
        t.regex(error.message, /^PATH.{1,500}$/s);
      }
    }),
    { ...RUNS, examples },
  );
});

test('a damaged condition is refused with a position, or decides about every message', async (t) => {
  const valid = "(a BETWEEN 1 AND 9 OR NOT b IN ('x', 'y')) AND c IS NOT NULL AND d CONTAINS 'z' OR e = TRUE";
  const long = ['(', 'NOT ', '- ', '9', 'a=1 OR '].map((text) => text.repeat(2_000));
  const texts = damaged(valid, ['1e999', '0x', '077', '/*', '--', "'", '__proto__', ...long]);
  await fc.assert(
    fc.property(texts, fc.option(fc.string()), (text, value) => {
      try {
        t.is(typeof parseSqlExpression(text).matches({ get: () => value }), 'boolean');
      } catch (error) {
        if (!(error instanceof SqlExpressionError)) throw error;
        t.true(error.position >= 1 && error.position <= text.length + 1);
      }
    }),
    RUNS,
  );
});
