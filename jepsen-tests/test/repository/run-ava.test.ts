import test from 'ava';
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';

const { href } = new URL('../../../../scripts/run-ava.mjs', import.meta.url);
const load = () => import(href) as Promise<{ endOf: (child: ChildProcess, ms: number) => Promise<unknown> }>;

test('a run of tests ends although a server that it left behind keeps its output open', async (t) => {
  const { endOf } = await load();
  const child = spawn('sh', ['-c', 'sleep 3600 & echo $!; read line; exit 1']);
  const pid = Number(String(await once(child.stdout, 'data')));
  t.teardown(() => void process.kill(pid));
  child.stdin.end();
  t.deepEqual(await endOf(child, 10), { code: 1, hasLeftProcess: true });
});

test('a run of tests may leave a server behind that soon ends by itself', async (t) => {
  const { endOf } = await load();
  const child = spawn('sh', ['-c', 'sleep 0.1 &']);
  t.deepEqual(await endOf(child, 60_000), { code: 0, hasLeftProcess: false });
});
