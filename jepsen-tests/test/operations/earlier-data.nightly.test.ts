import { join } from 'node:path';
import { Admin } from '@ledgermq/client';
import { LEDGERMQ, Program, runProgram, scratchFolder } from '@ledgermq/harness';
import { freePortOfUp } from '@ledgermq/harness/cluster';
import test from 'ava';
import { earlierBuild } from '../../src/chaos/nodes/earlier-build.ts';

test('up gives the data of an earlier release the new features, and its backup is continued', async (t) => {
  t.timeout(600_000);
  using earlier = earlierBuild(process.env['UPGRADE_FROM'] ?? '383c0dd2');
  const earlierCommand = join(earlier.root, 'packages/cli/bin/ledgermq.mjs');
  for (const nodes of ['1', '3']) {
    const folder = scratchFolder(t);
    const port = await freePortOfUp();
    const namesrvAddr = `127.0.0.1:${port}`;
    const run = async (command: string, ...args: string[]): Promise<string> => {
      const env = { NAMESRV_ADDR: namesrvAddr };
      const { code, stdout, stderr } = await runProgram(process.execPath, [command, ...args], { env });
      t.is(code, 0, `${args.join(' ')}: ${stderr}`);
      return stdout;
    };
    const up = async (command: string): Promise<Program> => {
      const options = [
        '--nodes',
        nodes,
        '--groups',
        '1',
        '--port',
        String(port),
        '--data',
        join(folder, 'data'),
      ];
      const program = new Program(process.execPath, [command, 'up', ...options], {}, t);
      await program.printed(/^LedgerMQ is ready/);
      return program;
    };
    const backup = join(folder, 'backup');

    const before = await up(earlierCommand);
    await run(earlierCommand, 'send', 'orders', 'earlier');
    await run(earlierCommand, 'backup', backup);
    await before.stop('SIGTERM');

    const after = await up(LEDGERMQ);
    {
      await using admin = new Admin({ namesrvAddr, logger: false });
      await t.notThrowsAsync(admin.ensureTopic('orders', { priorityLevels: 2 }));
    }
    await run(LEDGERMQ, 'send', 'orders', 'later');
    t.regex(await run(LEDGERMQ, 'backup', backup, '--json'), /"kind":"incremental"/);
    await run(LEDGERMQ, 'backup', 'verify', backup);
    await after.stop('SIGTERM');
  }
});
