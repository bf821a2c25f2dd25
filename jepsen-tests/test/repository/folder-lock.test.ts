import test, { type ExecutionContext } from 'ava';
import { readdirSync, readFileSync, utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Program, scratchFolder } from '@ledgermq/harness';

const MODULE = new URL('../../../../scripts/folder-lock.mjs', import.meta.url).href;

function startLocking(t: ExecutionContext, folder: string, work = ''): Program {
  const source = `
    import fs from 'node:fs';
    import { lockUntilExit } from ${JSON.stringify(MODULE)};
    await lockUntilExit('.', (pid) => console.log('waits for ' + pid));
    console.log('locked');
    ${work}`;
  return new Program(process.execPath, ['--input-type=module', '-e', source], { cwd: folder }, t);
}

test('set-ups that start together work one after the other', async (t) => {
  const folder = scratchFolder(t);
  const work = `fs.appendFileSync('trace', '('); setTimeout(() => fs.appendFileSync('trace', ')'), 100);`;
  await Promise.all(Array.from({ length: 4 }, () => startLocking(t, folder, work).ended));
  t.is(readFileSync(join(folder, 'trace'), 'utf8'), '()()()()');
  t.deepEqual(readdirSync(folder), ['trace']);
});

test('a set-up names the one that it waits for, and goes on when that is killed', async (t) => {
  const folder = scratchFolder(t);
  const first = startLocking(t, folder, 'setInterval(() => {}, 1000);');
  await first.printed(/locked/);
  const second = startLocking(t, folder);
  await second.printed(/waits/);
  t.is(second.stdout, `waits for ${first.child.pid}\n`);
  await first.stop('SIGKILL');
  t.deepEqual(await second.ended, [0, null]);
  t.deepEqual(readdirSync(folder), []);
});

test('a set-up does not wait for a program that has the pid of a killed one', async (t) => {
  const folder = scratchFolder(t);
  const file = join(folder, String(process.pid));
  writeFileSync(file, '');
  utimesSync(file, 1, 1);
  const program = startLocking(t, folder);
  await program.ended;
  t.is(program.stdout, 'locked\n');
});
