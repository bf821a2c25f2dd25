import test from 'ava';
import { withTopic } from '../../../server-fixture.ts';

/** The entries with confirmations while ten sends follow each other, and in the 200 ms after the last one. */
function confirmations(pauseMs: number): { during: string[]; after: string[] } {
  const fixture = withTopic();
  const taken = () => fixture.group.proposals.splice(0).filter((one) => one.startsWith('confirmAnswers'));
  const pass = (ms: number) => {
    for (let passed = 0; passed < ms; passed++) fixture.clock.advance(1);
  };
  for (let i = 0; i < 10; i++) {
    pass(pauseMs);
    fixture.send({ properties: `UNIQ_KEY\u0001${String(i).padStart(32, 'A')}\u0002` });
  }
  const during = taken();
  pass(200);
  return { during, after: taken() };
}

test('a confirmation shares the entry of a send that comes within 30 ms, and otherwise goes alone', (t) => {
  // The confirmations are due at 200, 300, 400 and 500 ms.
  t.deepEqual(confirmations(59).during, [
    'confirmAnswers',
    'confirmAnswers',
    'confirmAnswers with 1',
    'confirmAnswers',
  ]);
});

test('the confirmation of the last send waits for no other entry', (t) => {
  t.deepEqual(confirmations(1), { during: [], after: ['confirmAnswers'] });
});
