import test from 'ava';
import { ManualClock, settle } from '@ledgermq/harness';
import { AdaptiveTimeout, CONFIRMED_SILENCE_MS } from '../src/callers/adaptive-timeout.ts';

function watched() {
  const clock = new ManualClock();
  const timeout = new AdaptiveTimeout(CONFIRMED_SILENCE_MS, 100, clock);
  const pass = async (ms: number) => {
    for (let passed = 0; passed < ms; passed += 50) {
      clock.advance(50);
      await settle();
    }
  };
  /** What the console concludes if the node responds after this time. */
  const verdict = async (responseMs: number, meanwhile = () => {}) => {
    const answer = new Promise<string>((resolve) => clock.setTimer(responseMs, () => resolve('responds')));
    const result = timeout.wait('n1', answer, () => new Error('late')).catch(() => 'silent');
    meanwhile();
    await pass(5_000);
    return result;
  };
  return { clock, timeout, pass, verdict };
}

test('a node that stalls for a moment raises no alarm', async (t) => {
  const { verdict, clock } = watched();
  for (const ms of [10, 800, 2_500]) t.is(await verdict(ms), 'responds');
  t.is(clock.timerCount, 0);
});

test('a stall of the console itself is not the silence of a node', async (t) => {
  const { verdict, clock } = watched();
  t.is(await verdict(4_500, () => clock.stall(4_000)), 'responds');
});

test('a node that hangs is waited for once, and again when it has responded', async (t) => {
  const { verdict } = watched();
  t.deepEqual(
    [await verdict(Infinity), await verdict(800), await verdict(800)],
    ['silent', 'silent', 'responds'],
  );
});

test('a silence of long ago does not count against a node', async (t) => {
  const { verdict, pass } = watched();
  t.is(await verdict(Infinity), 'silent');
  await pass(20_000);
  t.is(await verdict(800), 'responds');
});

test('a node that the console has paused is not waited for', async (t) => {
  const { verdict, timeout } = watched();
  t.is(await verdict(800, () => timeout.markSilent('n1')), 'silent');
});
