import test from 'ava';
import { systemOf } from '../src/system/system.ts';

const SYSTEMS = ['linux', 'darwin', 'win32'].map(systemOf);

test('a system refuses only the folder names that its disks cannot keep apart or store', (t) => {
  const allowing = (name: string): boolean[] =>
    SYSTEMS.map((system) => system.folderNameFault(name, ['broker-a']) === null);
  for (const name of ['broker-a', 'Broker-B', 'console', 'com10'])
    t.deepEqual(allowing(name), [true, true, true], name);
  t.deepEqual(allowing('Broker-A'), [true, false, false]);
  for (const name of ['aux', 'NUL.a', 'a:b', 'a.']) t.deepEqual(allowing(name), [true, true, false], name);
});

test('a backslash separates the parts of a path only on Windows', (t) => {
  t.deepEqual(
    SYSTEMS.map((system) => system.withSlashes('a\\b/c')),
    ['a\\b/c', 'a\\b/c', 'a/b/c'],
  );
});

test('a variable is set in the words of the shell of the system', (t) => {
  t.is(systemOf('linux').variableCommand('A', '127.0.0.1:1'), 'export A=127.0.0.1:1');
  t.is(systemOf('win32').variableCommand('A', "C:\\Jo's files"), "$env:A = 'C:\\Jo''s files'");
});
