import test from 'ava';
import { lastingFaults } from '../src/scenarios/lasting.ts';
import { drawLastingParameters } from '../src/seed/parameter-drawing.ts';
import { SeededRandom } from '../src/seed/seeded-random.ts';

const VIRTUAL_MS = 9_000;

function windowsOf(seed: number): { drawn: number; used: number } {
  const root = new SeededRandom(seed);
  return {
    drawn: drawLastingParameters(root).inflightMessagesMax,
    used: lastingFaults(VIRTUAL_MS).parameters(root).inflightMessagesMax,
  };
}

test('a window of one entry is widened on links of 20 ms', (t) => {
  t.deepEqual(windowsOf(91_267), { drawn: 1, used: 2 });
});

test('a window of 1 KiB is widened if a delay of 174 ms outlasts the first phase', (t) => {
  t.deepEqual(windowsOf(89_183), { drawn: 1, used: 5 });
});

test('most windows of one message stay, and no other parameter changes', (t) => {
  let [narrow, kept] = [0, 0];
  for (let seed = 1; seed <= 1_000; seed++) {
    const root = new SeededRandom(seed);
    const drawn = drawLastingParameters(root);
    const used = lastingFaults(VIRTUAL_MS).parameters(root);
    t.deepEqual({ ...used, inflightMessagesMax: drawn.inflightMessagesMax }, drawn);
    if (drawn.inflightMessagesMax === 1) narrow += 1;
    if (used.inflightMessagesMax === 1) kept += 1;
  }
  t.true(kept > 0.8 * narrow, `${kept} of ${narrow}`);
});
