// Runs the commands and programs of the README and of docs/getting-started.md, against the cluster that their `npm run up` starts.
// The demo gives a verdict on sends with deadlines, so it does not share the disk with tests that install packages.
import { until } from '@ledgermq/harness';
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { freePortOfUp } from '@ledgermq/harness/cluster';
import test, { type ExecutionContext } from 'ava';
import { ROOT, Steps } from './pages.ts';

const TEST_MS_MAX = 900_000;
const STEP_MS_MAX = 180_000;
/** Inside the clone, so that the programs find its packages. */
const PROGRAMS = join(ROOT, 'jepsen-tests', 'dist', 'documented-programs');
/** installed-packages.nightly.test.ts runs this one. */
const FROM_GIT = 'npm install @ledgermq/client@git+file:///path/to/clone';

/** Commands that run until Ctrl-C. */
interface Running {
  output(): string;
  prints(expected: RegExp): Promise<void>;
  /** Presses Ctrl-C, and returns the exit code. */
  interrupt(): Promise<number | null>;
}

/** The terminals of a reader who has moved the ports, as the pages describe. */
class Terminals {
  readonly #t: ExecutionContext;
  readonly #env: NodeJS.ProcessEnv;
  readonly namesrvAddr: string;

  constructor(t: ExecutionContext, port: number) {
    this.#t = t;
    this.namesrvAddr = `127.0.0.1:${port}`;
    // npx must not install a package if it does not find the command.
    this.#env = { ...process.env, NAMESRV_ADDR: this.namesrvAddr, npm_config_yes: 'false' };
  }

  async run(script: string): Promise<string> {
    const options = { cwd: ROOT, env: this.#env, timeout: STEP_MS_MAX };
    return (await promisify(execFile)('bash', ['-ec', script], options)).stdout;
  }

  start(script: string, cwd: string = ROOT): Running {
    const child = spawn('bash', ['-ec', script], { cwd, env: this.#env, detached: true });
    const closed = once(child, 'close');
    let output = '';
    for (const stream of [child.stdout, child.stderr])
      stream.on('data', (data: Buffer) => (output += data.toString()));
    const interrupt = async (): Promise<number | null> => {
      if (child.pid !== undefined && child.exitCode === null && child.signalCode === null)
        process.kill(-child.pid, 'SIGINT');
      await closed;
      return child.exitCode;
    };
    this.#t.teardown(async () => void (await interrupt()));
    const prints = async (expected: RegExp): Promise<void> => {
      const isOver = (): boolean => expected.test(output) || child.exitCode !== null;
      await until(isOver, script, STEP_MS_MAX).catch(() => undefined);
      if (!expected.test(output)) throw new Error(`${script} does not print ${expected}:\n${output}`);
    };
    return { output: () => output, prints, interrupt };
  }
}

function save(name: string, program: string): void {
  mkdirSync(PROGRAMS, { recursive: true });
  writeFileSync(join(PROGRAMS, name), program);
}

async function followReadme(t: ExecutionContext, terminals: Terminals, steps: Steps): Promise<void> {
  const commands = terminals.start(steps.take('Quick start'));
  await commands.prints(/^stored broker-.*3 of 3.*it works/ms);
  await commands.interrupt();
  save('example.mjs', steps.take('Quick start').replace('127.0.0.1:9876', terminals.namesrvAddr));
  const example = terminals.start('node example.mjs', PROGRAMS);
  await example.prints(/^stored \w+$/m);
  await example.prints(/^received order 7$/m);
  t.is(await example.interrupt(), 0);
}

async function followGettingStarted(
  t: ExecutionContext,
  terminals: Terminals,
  steps: Steps,
  up: Running,
): Promise<void> {
  t.regex(await terminals.run(steps.take('Send and read messages')), /invoice 2.*invoice 1/s);

  save('consumer.mjs', steps.take('Consume in a program'));
  const consumer = terminals.start(steps.take('Consume in a program'), PROGRAMS);
  await consumer.prints(/(booked invoice [12].*){2}/s);
  const committed = async (): Promise<boolean> =>
    /"topic":"invoices","lag":0/.test(await terminals.run('npx ledgermq lag accounting --json'));
  await until(committed, 'the offsets are committed', STEP_MS_MAX);
  t.regex(await terminals.run(steps.take('Consume in a program')), /accounting +invoices/);
  await consumer.prints(/(booked invoice [12].*){4}/s);

  const pid = /n1 \(pid (\d+)\)/.exec(up.output())?.[1];
  if (pid === undefined) throw new Error(`up shows no pid of n1:\n${up.output()}`);
  process.kill(Number(pid), 'SIGKILL');
  await up.prints(/restarted n1/);
  t.regex(await terminals.run(steps.take('Kill a master')), /^stored broker-.*broker-a +n\d/ms);
  await consumer.prints(/booked invoice 3/);
  t.is(await consumer.interrupt(), 0);
  await up.interrupt();
  // Its exit code says that nothing was lost.
  await terminals.run(steps.take('Kill a master'));

  t.is(steps.take('Install from git').trim(), FROM_GIT);
}

test('the commands and programs of the README and of the getting-started page work', async (t) => {
  t.timeout(TEST_MS_MAX);
  const [readme, gettingStarted] = [new Steps('README.md'), new Steps('docs/getting-started.md')];
  const start = gettingStarted.take('Start a cluster').trim();
  // The getting-started page runs the demo below, and CI runs the other commands.
  const firstCommands = ['npm run setup', start, 'npx ledgermq demo failover', 'npm run chaos', 'npm test'];
  t.deepEqual(readme.take('Quick start').replace(/ *#.*/g, '').trim().split('\n'), firstCommands);
  const port = await freePortOfUp();
  const terminals = new Terminals(t, port);
  const up = terminals.start(`${start} -- --port ${port} --ephemeral`);
  await up.prints(/LedgerMQ is ready/);

  await followReadme(t, terminals, readme);
  await followGettingStarted(t, terminals, gettingStarted, up);
  t.deepEqual([...readme.left, ...gettingStarted.left], []);
});
