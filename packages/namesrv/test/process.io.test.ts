import { spawn } from 'node:child_process';
import { signalServer } from '@ledgermq/platform/program';
import { once } from 'node:events';
import { closeSync, existsSync, openSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import test from 'ava';
import { Program, runProgram, scratchFolder, testIf } from '@ledgermq/harness';

const MAIN = fileURLToPath(new URL('../program/main.js', import.meta.url));
const EXIT_START_FAILED = 3;

test('a second name server with the same data directory exits with an error that names the directory', async (t) => {
  const dataDir = scratchFolder(t);
  const args = [MAIN, '--listen', '127.0.0.1:0', '--data', dataDir];
  const first = new Program(process.execPath, args, {}, t);
  await first.printed(/"ready"/);
  const { code, stderr } = await runProgram(process.execPath, args);
  t.is(code, EXIT_START_FAILED);
  t.true(stderr.includes(`${dataDir} is in use by process ${first.child.pid} on `), stderr);
  t.is(first.child.exitCode, null);
});

for (const output of ['a full disk', 'a closed pipe']) {
  const run = testIf(test, output !== 'a full disk' || existsSync('/dev/full'), '/dev/full');
  run(`a name server starts and stops normally although its log goes to ${output}`, async (t) => {
    const dataDir = scratchFolder(t);
    const log = output === 'a full disk' ? openSync('/dev/full', 'w') : 'pipe';
    const args = [MAIN, '--listen', '127.0.0.1:0', '--data', dataDir];
    const server = spawn(process.execPath, args, { stdio: ['ignore', log, 'inherit', 'ipc'] });
    t.teardown(() => server.kill('SIGKILL'));
    if (log === 'pipe') server.stdout?.destroy();
    else closeSync(log);
    const ended = once(server, 'exit');
    await Promise.race([once(server, 'message'), ended]);
    signalServer(server, 'SIGTERM');
    t.deepEqual(await ended, [0, null]);
  });
}

test('a name server exits if its supervisor is killed during startup', async (t) => {
  const dataDir = scratchFolder(t);
  const args = [MAIN, '--listen', '127.0.0.1:0', '--data', dataDir];
  const server = spawn(process.execPath, args, { stdio: ['ignore', 'ignore', 'inherit', 'ipc'] });
  t.teardown(() => server.kill('SIGKILL'));
  const ended = once(server, 'exit');
  // A closed channel is all that a child sees of a killed parent.
  server.disconnect();
  t.deepEqual(await ended, [0, null]);
});
