import test from 'ava';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { limitSilence } from '../../src/interop/silence-limit.ts';

test('a client program that neither prints nor ends is killed', async (t) => {
  const child = spawn(process.execPath, ['-e', 'process.stdin.resume()']);
  const howItEnded = limitSilence(child, 50);
  await once(child, 'close');
  t.is(howItEnded(), 'was killed after 0.05 s without output');
});

test('a client program that ends by itself is reported with its exit code', async (t) => {
  const child = spawn(process.execPath, ['-e', 'console.log("ok"); process.exitCode = 3']);
  const howItEnded = limitSilence(child);
  await once(child, 'close');
  t.is(howItEnded(), 'exited with 3');
});
