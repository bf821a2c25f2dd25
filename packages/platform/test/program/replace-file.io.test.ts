import { spawnSync } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'ava';
import { replaceFile } from '../../src/program/replace-file.ts';

const onUnix = process.platform === 'win32' ? test.skip : test;

onUnix('a file keeps its content if only a part of the new one fits (needs ulimit)', (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'ledgermq-file-'));
  t.teardown(() => rmSync(directory, { recursive: true }));
  const path = join(directory, 'file');
  replaceFile(path, 'first');
  replaceFile(path, 'second');
  const { ino } = statSync(path);
  replaceFile(path, 'second');
  t.is(statSync(path).ino, ino, 'the same content is not written again');

  // As on a full disk, the first write is short and the next one fails.
  const source = `import { replaceFile } from '${new URL('../../src/program/replace-file.js', import.meta.url).href}';
    replaceFile(process.argv[1], 'x'.repeat(100_000));`;
  const node = [process.execPath, '--input-type=module', '-e', source, path];
  const { stderr } = spawnSync('sh', ['-c', 'ulimit -f 1 && exec "$@"', 'sh', ...node], { encoding: 'utf8' });
  t.regex(stderr, /EFBIG/);
  t.is(readFileSync(path, 'utf8'), 'second');
  t.deepEqual(readdirSync(directory), ['file']);
});
