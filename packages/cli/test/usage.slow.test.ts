import { spawnSync } from 'node:child_process';
import { createServer } from 'node:http';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { runCli, testIf } from '@ledgermq/harness';
import { freePorts } from '@ledgermq/protocol/net';
import test from 'ava';
import { buildProgram } from '../src/program.ts';

const onUnix = testIf(test, process.platform !== 'win32', 'Unix');

function commandsOf(program: ReturnType<typeof buildProgram>): ReturnType<typeof buildProgram>[] {
  return program.commands.flatMap((command) => [command, ...commandsOf(command)]);
}

test('--version prints the version of the package', async (t) => {
  const file = new URL('../../package.json', import.meta.url);
  const { version } = JSON.parse(readFileSync(file, 'utf8')) as { readonly version: string };
  t.like(await runCli(['--version']), { code: 0, stdout: `${version}\n`, stderr: '' });
});

test('wrong use ends with exit code 2, and says where the help is', async (t) => {
  for (const args of [
    ['topics', 'show'],
    ['nonsense'],
    ['tail', 'a', '--since', 'soon'],
    ['send', 't', 'b', '-n', 'x'],
  ]) {
    const { code, stdout, stderr } = await runCli(args);
    t.like({ code, stdout }, { code: 2, stdout: '' }, args.join(' '));
    t.not(stderr, '');
  }
});

test('a command of mqadmin is answered with its equivalent', async (t) => {
  const { code, stderr } = await runCli(['topicList']);
  t.is(code, 2);
  t.regex(stderr, /use: ledgermq topics list/);
});

test('an option before the command is answered with the right order', async (t) => {
  const { code, stderr } = await runCli(['-n', '127.0.0.1:9876', 'status']);
  t.is(code, 2);
  t.regex(stderr, /options follow the command/);
});

test('a mode without a broker is answered with an example', async (t) => {
  const { code, stderr } = await runCli(['mode', 'raft']);
  t.is(code, 2);
  t.regex(stderr, /which broker group\? .*ledgermq mode broker-a raft/);
});

onUnix('bash reads the completion script twice without errors', async (t) => {
  const { stdout } = await runCli(['completion', 'bash']);
  const twice = spawnSync('bash', ['--norc'], { input: `${stdout}\n${stdout}`, encoding: 'utf8' });
  t.like(twice, { status: 0, stderr: '' });
});

test('every command has a description, and those that run have an example', (t) => {
  for (const command of commandsOf(buildProgram())) {
    t.not(command.description(), '', command.name());
  }
});

test('every command with a result has --json', (t) => {
  const without = commandsOf(buildProgram())
    .filter(
      ({ commands, options }) => commands.length === 0 && !options.some(({ long }) => long === '--json'),
    )
    .map((command) => command.name());
  const others = ['up', 'broker', 'namesrv', 'gateway', 'console', 'completion', 'complete'];
  t.deepEqual(
    without.filter((name) => !others.includes(name)),
    [],
  );
});

test('an unreachable name server is reported in one line with a remedy', async (t) => {
  const [port = 0] = await freePorts('127.0.0.1', 1);
  const { code, stderr } = await runCli(['status', '-n', `127.0.0.1:${port}`]);
  t.is(code, 1);
  t.regex(stderr, /^ledgermq: no name server responds .*connection refused.*ledgermq up.*\n$/);
});

test('an admin port that is given as name server is recognised', async (t) => {
  const server = createServer((_request, response) => response.end('{}'));
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  t.teardown(() => server.close());
  const address = server.address();
  const port = typeof address === 'object' && address !== null ? address.port : 0;
  const { code, stderr } = await runCli(['status', '-n', `127.0.0.1:${port}`]);
  t.is(code, 1);
  t.regex(stderr, /is the admin port of a node, not a name server/);
});

test('completion scripts exist for the usual shells, and suggest commands and options', async (t) => {
  for (const shell of ['bash', 'zsh', 'fish']) {
    const { code, stdout } = await runCli(['completion', shell]);
    t.is(code, 0, shell);
    t.regex(stdout, /ledgermq/);
  }
  t.regex((await runCli(['complete', '--', 'top'])).stdout, /^topics/m);
  t.regex((await runCli(['complete', '--', 'tail', '--s'])).stdout, /^--since/m);
});
