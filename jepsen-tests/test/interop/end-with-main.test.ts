import test from 'ava';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { endWithMain } from '../../src/interop/end-with-main.ts';

async function endOf(script: string): Promise<string> {
  const child = spawn(process.execPath, ['-e', script]);
  const howItEnded = endWithMain(child, 0);
  await once(child, 'close');
  return howItEnded();
}

test('a client program that outlives an exception in main is killed', async (t) => {
  const line = 'Exception in thread "main" java.lang.Error';
  t.is(await endOf(`console.error('${line}'); process.stdin.resume()`), `exited with ${line}`);
});

test('a client program goes on after an exception in another thread', async (t) => {
  t.is(await endOf(`console.error('Exception in thread "pool-1"'); process.exitCode = 3`), 'exited with 3');
});
