import { spawnSync } from 'node:child_process';
import { closeSync, existsSync, openSync } from 'node:fs';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { scratchFolder, testIf } from '@ledgermq/harness';

const onUnix = testIf(test, process.platform !== 'win32', 'ulimit');
const moduleOf = (name: string): string => new URL(`../src/screen/${name}.js`, import.meta.url).href;

/** Runs a program whose files cannot exceed one block: as on a full disk, a write is short and the next one fails. */
function runWithLittleRoom(t: ExecutionContext, source: string) {
  const directory = scratchFolder(t);
  const output = openSync(join(directory, 'output'), 'w');
  t.teardown(() => closeSync(output));
  const node = [process.execPath, '--input-type=module', '-e', source];
  const { status, stderr } = spawnSync('sh', ['-c', 'ulimit -f 1 && exec "$@"', 'sh', ...node], {
    cwd: directory,
    stdio: ['ignore', output, 'pipe'],
    encoding: 'utf8',
  });
  return { status, stderr, directory };
}

onUnix('a command fails if its last output is cut short, unless it runs servers', (t) => {
  const program = (first: string): string =>
    `import { guardStandardOutput, outputIsLog } from '${moduleOf('standard-output')}';
    guardStandardOutput(); ${first}; console.log('x'.repeat(5000));`;
  const { status, stderr } = runWithLittleRoom(t, program(''));
  t.is(status, 1);
  t.regex(stderr, /^ledgermq: cannot write the output: EFBIG.*\n$/);
  t.like(runWithLittleRoom(t, program('outputIsLog()')), { status: 0, stderr: '' });
});

onUnix('a result file that does not fit is removed', (t) => {
  const { stderr, directory } = runWithLittleRoom(
    t,
    `import { writeResult } from '${moduleOf('result-file')}'; await writeResult('report', 'x'.repeat(5000));`,
  );
  t.regex(stderr, /CommandError: cannot write report: EFBIG/);
  t.false(existsSync(join(directory, 'report')));
});
