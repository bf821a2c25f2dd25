import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import test from 'ava';

const SHELL = new URL('../../src/program/index.js', import.meta.url).href;

/** Runs a program in a process whose supervisor leaves when it is ready. */
async function run(create: string): Promise<{ code: unknown; said: string; messages: unknown[] }> {
  const source = `import { reportAs, runProgram, signalSelf } from '${SHELL}';
    await runProgram({ create: ${create}, report: reportAs('x') });`;
  const child = spawn(process.execPath, ['--input-type=module', '-e', source], {
    stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
  });
  const messages: unknown[] = [];
  child.on('message', (message) => {
    messages.push(message);
    child.disconnect();
  });
  const [[code], said] = await Promise.all([
    once(child, 'exit') as Promise<unknown[]>,
    text(child.stderr ?? process.stdin),
  ]);
  return { code, said, messages };
}

test('a server reports that it is ready and stops with its supervisor', async (t) => {
  const result = await run(
    '() => ({ start: async () => ({ port: 1 }), stop: async (why) => console.error(why) })',
  );
  t.deepEqual(result, { code: 0, said: 'parent process exited\n', messages: [{ type: 'ready', port: 1 }] });
});

const FAILURES = [
  ['an invalid configuration', `() => { throw new Error('why'); }`, 2, /^x: why\n$/],
  ['a failed start', `() => ({ start: () => Promise.reject(new Error('why')) })`, 3, /^x: why\n$/],
  [
    'an uncaught exception',
    `() => ({ start: () => new Promise(() => setImmediate(() => { throw new Error('why'); })) })`,
    4,
    /^x: uncaught exception: Error: why\n +at /,
  ],
  [
    'a failed shutdown',
    `() => ({ start: async () => ({}), stop: () => Promise.reject(new Error('why')) })`,
    4,
    /^x: graceful shutdown failed: Error: why\n/,
  ],
  [
    'a start that a signal ends',
    `() => ({
      start: (stopping) => new Promise((_, reject) => {
        stopping.onabort = reject;
        signalSelf('SIGTERM');
      }),
      stop: () => new Promise(setImmediate),
    })`,
    0,
    /^$/,
  ],
] as const;

for (const [name, create, exitCode, output] of FAILURES) {
  test(`exit code ${exitCode} after ${name}`, async (t) => {
    const { code, said } = await run(create);
    t.is(code, exitCode);
    t.regex(said, output);
  });
}
