import test from 'ava';
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

const ROOT = new URL('../../../../', import.meta.url);
const MEASURES = /\b(cpuUsage|memoryUsage|resourceUsage|isShortTurn|blockingMs)\(|env(\.|\[')CI\b/;

test('only tests that run alone, or at night, measure CPU time or memory of their process', async (t) => {
  const { findTests } = (await import(new URL('scripts/test-plan.mjs', ROOT).href)) as {
    findTests: (root: string) => { file: string; name: string; tier: string; lane: string }[];
  };
  const measuring = findTests(fileURLToPath(ROOT)).filter(({ file }) =>
    MEASURES.test(readFileSync(file, 'utf8')),
  );
  t.true(measuring.length > 0);
  t.deepEqual(
    measuring.filter(({ tier, lane }) => lane !== 'alone' && tier !== 'nightly').map(({ name }) => name),
    [],
  );
});
