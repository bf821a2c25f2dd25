import { portsWithTls } from '@ledgermq/client/internal';
import { startConsole } from '@ledgermq/console';
import { LEDGERMQ } from '@ledgermq/harness';
import test from 'ava';
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import { CONSOLE_PROCESS, type FromConsole, type ToConsole } from '../src/commands/console-process.ts';

test('a console whose application cannot be loaded logs one line without a stack', async (t) => {
  const lines: string[] = [];
  const server = await startConsole({
    namesrvs: [],
    ports: portsWithTls(false),
    listen: { host: '127.0.0.1', port: 0 },
    log: (line) => lines.push(line),
    get mask(): never {
      throw new Error('a file is missing');
    },
  });
  t.teardown(() => server.close());
  const response = await fetch(server.url);
  t.deepEqual(
    [response.status, await response.text()],
    [500, 'the console cannot start; its log says why\n'],
  );
  t.deepEqual(lines, ['console: cannot start: a file is missing']);
});

test('the console of `up` tells why it cannot start, without a stack', async (t) => {
  const child = fork(LEDGERMQ, [CONSOLE_PROCESS], { silent: true, execArgv: [] });
  t.teardown(() => void child.kill('SIGKILL'));
  const told: FromConsole[] = [];
  child.on('message', (message: FromConsole) => told.push(message));
  const setup = { namesrvs: [], tlsCa: 'missing-ca.pem', port: 0, commandPrefix: '' };
  child.send({ type: 'setup', ...setup } satisfies ToConsole);
  const [stderr] = await Promise.all([child.stderr && text(child.stderr), once(child, 'close')]);
  t.deepEqual([child.exitCode, stderr], [1, '']);
  t.regex(JSON.stringify(told), /^\[{"type":"log","line":"cannot start the console: .*missing-ca\.pem/);
});
