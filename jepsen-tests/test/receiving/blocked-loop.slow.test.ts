import { spawn } from 'node:child_process';
import { text } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';
import test from 'ava';
import { Admin, Producer } from '@ledgermq/client';
import { until } from '@ledgermq/harness';
import { startCluster } from '@ledgermq/harness/cluster';

const PROGRAM = fileURLToPath(new URL('computing-worker.js', import.meta.url));
const cluster = await startCluster({ nodes: 1, groups: 1 });
const options = { namesrvAddr: cluster.namesrvAddr, logger: false } as const;
test.after.always(() => cluster.stop());

for (const name of ['timer', 'promise']) {
  test(`jobs that await a ${name}, and together block for longer than a lease, run once each`, async (t) => {
    t.timeout(120_000);
    await using admin = new Admin(options);
    await using producer = new Producer('shop', options);
    await admin.ensureTopic(name, { queues: 1 });
    const bodies = Array.from({ length: 20 }, (_, i) => `job${i}`);
    await producer.send(bodies.map((body) => ({ topic: name, body })));
    const workers = [1, 2].map(() =>
      spawn(process.execPath, [PROGRAM, options.namesrvAddr, name, '12000', '800', name]),
    );
    t.teardown(() => workers.forEach((worker) => worker.kill('SIGKILL')));
    const outputs = Promise.all(workers.map(({ stdout }) => text(stdout)));
    await until(() => workers.some(({ stdout }) => stdout.readableDidRead), 'a job begins', 60_000);
    await until(async () => (await admin.lag(name, name)).lag === 0, 'all are acknowledged', 60_000);
    for (const { stdin } of workers) stdin.end();
    t.deepEqual((await outputs).join('').trim().split('\n').sort(), bodies.sort());
  });
}
