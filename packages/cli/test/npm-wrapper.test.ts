import test from 'ava';
import { LEDGERMQ, Program, scratchFolder, testIf } from '@ledgermq/harness';

const onUnix = testIf(test, process.platform !== 'win32', 'sh');

/** Starts a command in a shell, as npm does, and waits for its first line. */
const NPM = `
  const { spawn } = require('node:child_process');
  spawn('sh', ['-c', process.argv[1] + '; exit $?'], { stdio: 'inherit' });
`;

onUnix('a server stops when the npm process that started it was killed', async (t) => {
  const folder = scratchFolder(t);
  const command = `'${process.execPath}' '${LEDGERMQ}' namesrv --listen 127.0.0.1:0 --data '${folder}'`;
  const npm = new Program(process.execPath, ['-e', NPM, command], { env: { npm_command: 'exec' } }, t);
  await npm.printed(/"ready"/);
  await npm.stop('SIGKILL');
  // The server inherits the output stream, so the stream ends when the server exits.
  await npm.ended;
  t.regex(npm.stdout, /"stopped"/);
});
