import test from 'ava';
import { holdsWithin, Program, retryUntil, runProgram, until } from '../src/index.ts';

test('until resolves to the first result, which may be 0', async (t) => {
  const results = [false, null, undefined, 0, 1];
  t.is(await until(() => results.shift(), 'there is a number'), 0);
});

test('until says what it waited for', async (t) => {
  await t.throwsAsync(
    until(() => false, 'n1 is master', 0),
    { message: 'timed out after 0 ms, waiting until n1 is master' },
  );
});

test('retryUntil goes on after an error, and reports the last one', async (t) => {
  const cause = new Error('refused');
  let calls = 0;
  t.is(await retryUntil(() => ((calls += 1) < 3 ? Promise.reject(cause) : calls), 'it answers'), 3);
  const timeout = await t.throwsAsync(retryUntil(() => Promise.reject(cause), 'it answers', 0));
  t.is(timeout.cause, cause);
});

test('a program is killed as soon as its standard error matches', async (t) => {
  const script = 'console.error("step 2"); setInterval(() => {}, 1000)';
  const result = await runProgram(process.execPath, ['-e', script], { interruptAt: /step 2/ });
  t.like(result, { code: null, stderr: 'step 2\n' });
});

test('a program that cannot be started is an error', async (t) => {
  await t.throwsAsync(runProgram('./no-such-program', []), { code: 'ENOENT' });
});

test('each line of a program is found once, and its end ends the wait', async (t) => {
  const program = new Program(process.execPath, ['-e', 'console.log("port 1\\nport 2")'], {}, t);
  t.is((await program.printed(/port (\d)/))[1], '1');
  t.is((await program.printed(/port (\d)/))[1], '2');
  await t.throwsAsync(program.printed(/port/), { message: /ended without printing/ });
  t.deepEqual(await program.stop('SIGKILL'), [0, null]);
});

test('a wait times out although its look never returns', async (t) => {
  const hang = () => new Promise<boolean>(() => {});
  const real = setTimeout;
  // Each wait sets its first timer before it returns.
  Object.assign(globalThis, { setTimeout: (fire: () => void) => real(fire, 0) });
  const waits = [until(hang, 'it answers'), retryUntil(hang, 'it answers'), holdsWithin(1_000, hang)];
  Object.assign(globalThis, { setTimeout: real });
  await Promise.all(waits.map((wait) => t.throwsAsync(wait, { message: /^timed out.*did not return$/ })));
});

test('holdsWithin resolves to false when its time is over', async (t) => {
  t.false(await holdsWithin(0, () => false));
});
