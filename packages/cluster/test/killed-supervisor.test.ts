import { existsSync } from 'node:fs';
import test from 'ava';
import { processesOf, Program, scratchFolder, testIf, until } from '@ledgermq/harness';

const CLUSTER = new URL('../src/index.js', import.meta.url).href;
/** A graceful shutdown of a server may take 10 s. */
const GONE_MS_MAX = 20_000;

/** The processes are found in /proc. */
const withProc = testIf(test.serial, existsSync('/proc/self/cmdline'), '/proc');

for (const [moment, word] of [
  ['while its servers are starting', 'starting'],
  ['when all are ready', 'ready'],
] as const) {
  withProc(`kill -9 of a supervisor leaves no server running: ${moment}`, async (t) => {
    const dataDir = scratchFolder(t);
    t.teardown(() => {
      for (const pid of processesOf(dataDir)) process.kill(Number(pid), 'SIGKILL');
    });
    // On Windows a new process is suspended until `spawn` returns. If its parent is killed before that, it never runs any code.
    // So the supervisor that is killed while starting blocks after its first spawn.
    const program = `
      import { subscribe } from 'node:diagnostics_channel';
      import { writeSync } from 'node:fs';
      import { layoutOnFreePorts, LocalCluster } from ${JSON.stringify(CLUSTER)};
      const dataDir = process.env.TEST_DATA;
      const layout = await layoutOnFreePorts({ nodes: 1, groups: 1, dataDir });
      const block = () => {
        writeSync(1, 'starting');
        Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);
      };
      if (${word === 'starting'}) subscribe('child_process', (child) => child.process.once('spawn', block));
      await new LocalCluster({ layout, dataDir }).start();
      process.stdout.write('ready');
      setInterval(() => {}, 1000);`;
    const options = { env: { TEST_DATA: dataDir } };
    const supervisor = new Program(process.execPath, ['--input-type=module', '--eval', program], options, t);
    const expected = word === 'ready' ? 2 : 1;
    await until(
      () => supervisor.stdout.includes(word) && processesOf(dataDir).length >= expected,
      'servers run',
    );
    await supervisor.stop('SIGKILL');
    await t.notThrowsAsync(
      until(() => processesOf(dataDir).length === 0, 'all servers have ended', GONE_MS_MAX),
    );
  });
}
