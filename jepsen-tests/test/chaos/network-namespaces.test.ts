import test from 'ava';
import { mkdirSync, mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { testIf } from '@ledgermq/harness';
import { execute } from '../../src/chaos/network/network-namespaces.ts';

const onUnix = testIf(test, process.platform !== 'win32', 'sh');

onUnix('a program of an npm package does not replace the one of the system', async (t) => {
  const root = mkdtempSync(join(tmpdir(), 'ledgermq-path-'));
  const path = process.env['PATH'] ?? '';
  t.teardown(() => {
    process.env['PATH'] = path;
    rmSync(root, { recursive: true });
  });
  const folders = [join(root, 'node_modules', '.bin'), join(root, 'sbin')];
  for (const folder of folders) {
    mkdirSync(folder, { recursive: true });
    symlinkSync(process.execPath, join(folder, 'nft'));
  }
  process.env['PATH'] = [...folders, path].join(':');
  // `ip netns exec` searches the path that it inherits, as this shell does.
  t.is(await execute(['sh', '-c', 'command -v nft']), `${join(root, 'sbin', 'nft')}\n`);
});
