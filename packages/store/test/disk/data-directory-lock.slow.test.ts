import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { dataLockFolder, lockDataDirectory } from '../../src/disk/data-directory-lock.ts';
import { openDerivedState } from '../../src/state/derived-state.ts';
import { NodeDisk } from '../../src/disk/node-disk.ts';
import { nodeLevel } from '../../src/disk/state-db.ts';
import { temporaryDirectory } from '../log-fixture.ts';
import { canUnshare, OTHER_NAMESPACE, Program, testIf } from '@ledgermq/harness';

const STORE = new URL('../../src/index.js', import.meta.url).href;

/** Prints "held" and keeps the lock, or prints the error code. */
function locking(directory: string): string {
  return `
    import { lockDataDirectory } from ${JSON.stringify(STORE)};
    try {
      await lockDataDirectory(${JSON.stringify(directory)});
      console.log('held');
      setInterval(() => {}, 1000);
    } catch (error) {
      console.log(error.code);
    }`;
}

/** Runs an ES module that prints one line: success, or the reason for failure. */
async function startHolder(t: ExecutionContext, source: string, prefix: readonly string[] = []) {
  const [command = '', ...args] = [...prefix, process.execPath, '--input-type=module', '--eval', source];
  const program = new Program(command, args, {}, t);
  const [said] = await program.printed(/.+/);
  return { program, said };
}

test('a data directory in use is rejected with the process id, and is available once that process is killed', async (t) => {
  const directory = temporaryDirectory();
  t.teardown(directory.remove);
  const holder = await startHolder(t, locking(directory.path));
  t.is(holder.said, 'held');
  const refused = await t.throwsAsync(lockDataDirectory(directory.path), { code: 'DIRECTORY_LOCKED' });
  t.true(
    refused.message.startsWith(`${directory.path} is in use by process ${holder.program.child.pid} on `),
  );
  await holder.program.stop('SIGKILL');
  const lock = await lockDataDirectory(directory.path);
  await lock.release();
  await lock.release();
  await (await lockDataDirectory(directory.path)).release();
});

const withNamespaces = testIf(test, canUnshare(), 'unshare');

withNamespaces('the lock is effective against processes in another PID namespace', async (t) => {
  const directory = temporaryDirectory();
  t.teardown(directory.remove);
  const lock = await lockDataDirectory(directory.path);
  t.is((await startHolder(t, locking(directory.path), OTHER_NAMESPACE)).said, 'DIRECTORY_LOCKED');
  await lock.release();
});

test('a second attempt by the same process is rejected and does not release the lock', async (t) => {
  const directory = temporaryDirectory();
  t.teardown(directory.remove);
  const lock = await lockDataDirectory(directory.path);
  await t.throwsAsync(lockDataDirectory(directory.path), { code: 'DIRECTORY_LOCKED' });
  t.is((await startHolder(t, locking(directory.path))).said, 'DIRECTORY_LOCKED');
  await lock.release();
});

test('remains of the lock after a power failure lock out nobody', async (t) => {
  const directory = temporaryDirectory();
  t.teardown(directory.remove);
  await (await lockDataDirectory(directory.path)).release();
  writeFileSync(join(directory.path, dataLockFolder, 'CURRENT'), 'torn');
  const lock = await lockDataDirectory(directory.path);
  t.is((await startHolder(t, locking(directory.path))).said, 'DIRECTORY_LOCKED');
  await lock.release();
});

test('a state database opened by another process is reported as in use, not as damaged', async (t) => {
  const directory = temporaryDirectory();
  t.teardown(directory.remove);
  const holder = await startHolder(
    t,
    `
    import { NodeDisk, nodeLevel, openDerivedState } from ${JSON.stringify(STORE)};
    const ports = { disk: new NodeDisk(), level: nodeLevel, immediate: setImmediate };
    globalThis.state = await openDerivedState(ports, ${JSON.stringify(directory.path)});
    console.log('held');
    setInterval(() => {}, 1000);`,
  );
  t.is(holder.said, 'held');
  const ports = { disk: new NodeDisk(), level: nodeLevel, immediate: setImmediate };
  await t.throwsAsync(openDerivedState(ports, directory.path), { code: 'DIRECTORY_LOCKED' });
});
