import { processesOf, Program, testIf } from '@ledgermq/harness';
import ava from 'ava';
import { randomUUID } from 'node:crypto';

const test = testIf(ava, process.platform === 'linux', '/proc');
const { href } = new URL('../../../../scripts/supervised-run.mjs', import.meta.url);

/** A runner of one shell script. It prints the output of the script, and then the result. */
function supervise(script: string, limits: object = {}): Program {
  const options = JSON.stringify({ title: 'the run', deadlineMs: 600_000, graceMs: 100, ...limits });
  const runner = `import { SupervisedRun } from '${href}';
    const run = new SupervisedRun(['sh', '-c', process.env.SCRIPT], ${options});
    run.child.stdout.pipe(process.stdout);
    const { code, problem } = await run.ended;
    console.log('result:', String(code), String(problem));`;
  return new Program(process.execPath, ['--input-type=module', '-e', runner], { env: { SCRIPT: script } });
}

/** Starts a server in a session of its own, which ignores SIGTERM, and waits until it runs. */
const server = (name: string): string =>
  `{ setsid sh -c 'trap "" TERM; echo; sleep 600; :' ${name} & } | read line`;

async function outputOf(runner: Program): Promise<string> {
  await runner.ended;
  return runner.stdout;
}

test('a run names and stops a server that has left its process group, and none of another run', async (t) => {
  const [own, other] = [randomUUID(), randomUUID()];
  const neighbour = supervise(`${server(other)}; echo ready; sleep 600`);
  t.teardown(async () => void (await neighbour.stop('SIGTERM')));
  await neighbour.printed(/ready/);
  const output = await outputOf(supervise(`exec 2>&-; ${server(own)}`));
  t.regex(output, new RegExp(`^STOPPED the run: pid \\d+, sh .*${own}$`, 'm'));
  t.deepEqual(processesOf(own), []);
  t.true(processesOf(other).length >= 2);
});

test('a run fails if a server that it left behind keeps its output open', async (t) => {
  t.regex(
    await outputOf(supervise('env -i sleep 600 & exit 1')),
    /^STOPPED.*result: 1 .* kept its output open/s,
  );
});

test('a run may leave a server behind that soon ends by itself', async (t) => {
  t.is(await outputOf(supervise('sleep 0.1 &', { graceMs: 60_000 })), 'result: 0 null\n');
});

test('a run is stopped at its deadline', async (t) => {
  t.regex(
    await outputOf(supervise('exec cat', { deadlineMs: 10 })),
    /result: null it was stopped after 0.01 s/,
  );
});

test('Ctrl-C leaves no process of a run, and the runner does not go on', async (t) => {
  const name = randomUUID();
  const runner = supervise(`${server(name)}; echo ready; sleep 600`);
  await runner.printed(/ready/);
  t.deepEqual(await runner.stop('SIGINT'), [130, null]);
  t.deepEqual(processesOf(name), []);
  t.notRegex(await outputOf(runner), /result/);
});
