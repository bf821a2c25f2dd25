// For .ci/run and each of its steps. usage: node scripts/supervise.mjs MINUTES COMMAND...
import { sendSignal } from './run-processes.mjs';
import { interrupt, SupervisedRun } from './supervised-run.mjs';

const [minutes, ...command] = process.argv.slice(2);
const title = command.join(' ');
const run = new SupervisedRun(command, {
  title,
  deadlineMs: Number(minutes) * 60_000,
  stdio: ['ignore', 'inherit', 'inherit'],
});
// After SIGKILL, .ci/run cannot stop its steps.
const runner = Number(process.env.CI_RUN_PID ?? process.pid);
setInterval(() => sendSignal(runner, 0) || interrupt('SIGHUP'), 1_000).unref();

const { code, problem } = await run.ended;
if (problem !== null) console.log(`FAILED ${title}: ${problem}`);
process.exitCode = problem === null ? (code ?? 1) : 1;
