// Follows the README without a shell, so that it runs on every system. usage: node scripts/platforms/quick-start.mjs [CASE...]
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { Producer, Worker } from '@ledgermq/client';
import { LEDGERMQ, runProgram, scratchFolder, until } from '@ledgermq/harness';
import { freePortOfUp, masterOf, startCluster } from '@ledgermq/harness/cluster';
import { isPortFree } from '@ledgermq/protocol/net';
import { startTestCluster } from '@ledgermq/testing';

const STEP_MS_MAX = 180_000;
/** A program cannot press Ctrl-C on Windows. With this module, the end of the input calls the same listeners. */
const CTRL_C = `data:text/javascript,process.stdin.on('end', () => process.emit('SIGINT')).resume()`;
const isWindows = process.platform === 'win32';

/** Runs Node to a successful end, and returns its output. */
async function run(args, env) {
  const { code, stdout, stderr } = await runProgram(process.execPath, args, { env });
  assert.equal(code, 0, `${args.join(' ')} ended with ${code}\n${stdout}${stderr}`);
  return stdout;
}

/** Starts a program that runs until Ctrl-C, and waits for this output. */
async function start(owner, args, expected, env) {
  const child = spawn(process.execPath, ['--import', CTRL_C, ...args], { env: { ...process.env, ...env } });
  const ended = once(child, 'exit');
  let output = '';
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (part) => (output += part));
  const interrupt = async () => {
    child.stdin.end();
    assert.deepEqual(await ended, [0, null], output);
  };
  owner.teardown(interrupt);
  await until(() => expected.test(output) || child.exitCode !== null, `it prints ${expected}`, STEP_MS_MAX);
  assert.match(output, expected);
  return { output, interrupt };
}

async function up(owner) {
  const port = await freePortOfUp();
  const env = { NAMESRV_ADDR: `127.0.0.1:${port}` };
  const data = join(scratchFolder(owner), 'My Data');
  const cluster = await start(
    owner,
    [LEDGERMQ, 'up', '--port', String(port), '--groups', '1', '--data', data],
    /Press Ctrl-C/,
  );
  assert.match(cluster.output, /3 nodes, 1 broker group,/);
  const page = async (label) =>
    (await fetch(new RegExp(`^${label} +(\\S+)`, 'm').exec(cluster.output)[1])).text();
  assert.match(await page('console'), /<html/);
  assert.match(await page('metrics'), /^ledgermq_/m);

  assert.match(await run([LEDGERMQ, 'send', 'hello', 'it works'], env), /^stored broker-a/);
  assert.match(await run([LEDGERMQ, 'status'], env), /broker-a/);
  await (await start(owner, [LEDGERMQ, 'tail', 'hello', '--from-start'], /it works/, env)).interrupt();
  const [, example] = /```js\s(.*?)```/s.exec(readFileSync('README.md', 'utf8'));
  const program = ['--input-type=module', '--eval', example.replace('127.0.0.1:9876', env.NAMESRV_ADDR)];
  await (await start(owner, program, /^(?=.*stored \w+)(?=.*received order 7)/s)).interrupt();
  // Its exit code also depends on the load and the disk of the machine.
  const doctor = await runProgram(process.execPath, [LEDGERMQ, 'doctor'], { env });
  assert.match(doctor.stdout, /\S/, doctor.stderr);
  assert.doesNotMatch(doctor.stdout, /process-lock/);

  await cluster.interrupt();
  assert.match(readFileSync(join(data, 'logs', 'n1.log'), 'utf8'), /"stopped"/);
  await run([LEDGERMQ, 'store', 'verify', join(data, 'n1')]);
  assert.match(await run([LEDGERMQ, 'store', 'export', join(data, 'n1', 'broker-a')]), /"broker-a"/);
}

async function testing(owner) {
  const mq = await startTestCluster({ nodes: 3 });
  owner.teardown(async () => {
    await mq.stop();
    assert.equal(existsSync(mq.logDir), false);
  });
  const producer = new Producer('shop', {
    namesrvAddr: mq.namesrvAddr,
    retryDeadline: STEP_MS_MAX,
    logger: false,
  });
  owner.teardown(() => producer.shutdown());
  const send = () => producer.send({ topic: 'orders', body: 'order 7' });
  await send();
  const killed = await mq.kill('broker-a');
  await send();
  await mq.restart(killed);
  if (isWindows) await assert.rejects(mq.pause('broker-a'), /Windows cannot pause a process/);
  else mq.resume(await mq.pause('broker-a'));
  await mq.advance(60_000);
  await send();
}

/** With the timeouts of the harness. Under QEMU, nodes take longer to start than the product waits. */
async function failover(owner) {
  const cluster = await startCluster({ nodes: 3, groups: 1 }, owner);
  const options = { namesrvAddr: cluster.namesrvAddr, logger: false };
  const producer = new Producer('shop', { ...options, retryDeadline: STEP_MS_MAX });
  owner.teardown(() => producer.shutdown());
  await producer.send({ topic: 'orders', body: 'before' });
  await cluster.killNode(await masterOf(cluster, 'broker-a'));
  await producer.send({ topic: 'orders', body: 'after' });
  const received = new Set();
  const worker = new Worker('billing', options);
  owner.teardown(() => worker.shutdown());
  worker.subscribe('orders', ({ body }) => void received.add(body.toString()));
  await worker.start();
  await until(() => received.has('before') && received.has('after'), 'both have arrived', STEP_MS_MAX);
}

async function demo() {
  await run([LEDGERMQ, 'demo', 'failover', '--groups', '1', '--kills', '2', '--rate', '50']);
}

async function chaos(owner) {
  if (process.platform === 'darwin' && !(await isPortFree('::1', 0))) return 'IPv6';
  const options =
    '--time 1s --seed 1 --pace 4 --workload log,registers --faults pause-follower,isolate-master';
  const output = await run([
    'jepsen-tests/dist/src/chaos/chaos.js',
    ...options.split(' '),
    '--out',
    scratchFolder(owner),
  ]);
  assert.equal(output.includes('left out: pause-follower'), isWindows, output);
}

/** Each resolves to nothing, or to what the machine lacks for it. */
const CASES = { up, testing, failover, demo, chaos };

async function attempt(name) {
  const cleanUps = [];
  const errors = [];
  const needs = await CASES[name]({ teardown: (cleanUp) => cleanUps.unshift(cleanUp) }).catch(
    (error) => void errors.push(error),
  );
  for (const cleanUp of cleanUps)
    await Promise.resolve()
      .then(cleanUp)
      .catch((error) => errors.push(error));
  const outcome = errors.length > 0 ? 'FAILED' : needs === undefined ? 'ok' : 'SKIPPED';
  console.log(
    `${outcome} ${name} on ${process.platform} ${process.arch}${needs === undefined ? '' : ` (needs ${needs})`}`,
  );
  for (const error of errors) console.log(error);
  return outcome;
}

const names = process.argv.length > 2 ? process.argv.slice(2) : Object.keys(CASES);
if (!names.every((name) => Object.hasOwn(CASES, name))) {
  console.error(`The cases are: ${Object.keys(CASES).join(' ')}`);
  process.exit(2);
}
process.chdir(fileURLToPath(new URL('../..', import.meta.url)));
const counts = { ok: 0, FAILED: 0, SKIPPED: 0 };
for (const name of names) counts[await attempt(name)] += 1;
console.log(`${counts.ok} passed, ${counts.FAILED} failed`);
process.exitCode = counts.FAILED === 0 ? 0 : 1;
