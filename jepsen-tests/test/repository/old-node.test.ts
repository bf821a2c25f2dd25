import test from 'ava';
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';

const ROOT = join(import.meta.dirname, '../../../..');
const AS_NODE_24 = `data:text/javascript,Object.defineProperty(process.versions, 'node', { value: '24.21.0' })`;

for (const program of [
  'scripts/setup.mjs',
  'scripts/prepare.mjs',
  'install/ledgermq.mjs',
  'packages/cli/bin/ledgermq.mjs',
]) {
  test(`${program} refuses an older Node with one sentence`, (t) => {
    // npm sets this variable when it installs from git.
    const env = { ...process.env, _PACOTE_NO_PREPARE_: 'true' };
    t.like(
      spawnSync(process.execPath, ['--import', AS_NODE_24, program], { cwd: ROOT, env, encoding: 'utf8' }),
      {
        status: 1,
        stdout: '',
        stderr: 'LedgerMQ needs Node 26.10 or later, but this is Node 24.21.0.\n',
      },
    );
  });
}
