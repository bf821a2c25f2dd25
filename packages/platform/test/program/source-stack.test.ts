import test from 'ava';
import { sourceStack } from '../../src/program/source-stack.ts';

test('a stack names the lines of the sources', (t) => {
  const { stack = '' } = new Error('why');
  // Tests may run with Node's source map support; `sourceStack` must not depend on it.
  const compiled = import.meta.url;
  const line = `    at run (${compiled}:4:20)`;
  const translated = sourceStack(`Error: why\n${line}\n    at node:internal/process:1:2`);
  t.regex(translated, /^Error: why\n {4}at run \(file:.*\/test\/program\/source-stack\.test\.ts:\d+\)\n/);
  t.true(translated.endsWith('    at node:internal/process:1:2'));
  t.regex(sourceStack(stack), /source-stack\.test\.ts/);
});

test('a position without a source map remains', (t) => {
  const line = 'at run (file:///nowhere/main.js:5:20)';
  t.is(sourceStack(line), line);
});
