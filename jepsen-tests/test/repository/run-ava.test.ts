import test from 'ava';
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';

const { href } = new URL('../../../../scripts/run-ava.mjs', import.meta.url);
const load = () =>
  import(href) as Promise<{ endOf: (child: ChildProcess, limits?: object) => Promise<unknown> }>;

test('a run of tests ends although a server that it left behind keeps its output open', async (t) => {
  const { endOf } = await load();
  const child = spawn('sh', ['-c', 'sleep 3600 & echo $!; read line; exit 1']);
  const pid = Number(String(await once(child.stdout, 'data')));
  t.teardown(() => void process.kill(pid));
  child.stdin.end();
  t.deepEqual(await endOf(child, { leftBehindMsMax: 10 }), {
    code: 1,
    problem: 'a process that it started is still running',
  });
});

test('a run of tests may leave a server behind that soon ends by itself', async (t) => {
  const { endOf } = await load();
  const child = spawn('sh', ['-c', 'sleep 0.1 &']);
  t.deepEqual(await endOf(child), { code: 0, problem: null });
});

test('a run of tests that neither reports nor ends is killed', async (t) => {
  const { endOf } = await load();
  t.deepEqual(await endOf(spawn('cat'), { silenceMsMax: 10 }), {
    code: null,
    problem: 'it was killed after 0.01 s without a result',
  });
});
