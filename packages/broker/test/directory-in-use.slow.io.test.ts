import { readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import test, { type ExecutionContext } from 'ava';
import { verifyFolder } from '../src/node/verification/verify-folder.ts';
import { canUnshare, OTHER_NAMESPACE, Program, runProgram, scratchFolder, testIf } from '@ledgermq/harness';

const MAIN = fileURLToPath(new URL('../program/main.js', import.meta.url));
/** See `ExitCode` in main.ts. */
const EXIT_START = 3;

/** Starts a node, then a second one with the same directory, which must exit without changing anything. */
async function startTwo(t: ExecutionContext, prefix: readonly string[]): Promise<void> {
  const root = scratchFolder(t);
  const dataDir = join(root, 'data');
  const config = join(root, 'broker.json');
  const members = [{ id: 'n1', listenAddress: '127.0.0.1:0' }];
  writeFileSync(
    config,
    JSON.stringify({
      nodeId: 'n1',
      dataDir,
      brokerIP1: '127.0.0.1',
      peerListen: '127.0.0.1:0',
      adminListen: '127.0.0.1:0',
      peers: [{ id: 'n1', peerAddress: '127.0.0.1:40911' }],
      groups: [{ brokerName: 'broker-a', members }],
    }),
  );
  const first = new Program(process.execPath, [MAIN, '--config', config], {}, t);
  const [, adminPort] = await first.printed(/^(?=.*"ready":true).*"adminPort":(\d+)/);

  const [command = '', ...args] = [...prefix, process.execPath, MAIN, '--config', config];
  const second = await runProgram(command, args);
  t.is(second.code, EXIT_START);
  const last = second.json.at(-1) ?? {};
  t.is(last['event'], 'startup failed');
  t.is(last['code'], 'STORE_FAILED');
  t.true(String(last['message']).includes(dataDir));
  t.true(String(last['cause']).startsWith(`${dataDir} is in use by process ${first.child.pid} on `));

  for (const directory of [dataDir, join(dataDir, 'broker-a')]) {
    await t.throwsAsync(verify(directory, root), { code: 'DIRECTORY_LOCKED' });
  }
  t.deepEqual(quarantinedIn(dataDir), []);
  const status = await fetch(`http://127.0.0.1:${adminPort}/status`);
  t.true(status.ok);
  first.child.kill('SIGTERM');
  t.deepEqual(await first.ended, [0, null]);
  t.regex(first.stdout, /"event":"stopped"/);
}

function verify(directory: string, scratch: string): Promise<void> {
  const silent = (): void => undefined;
  const clock = { immediate: setImmediate };
  return verifyFolder({
    ...{ directory, scratch, clock, repair: true },
    ...{ onReplica: silent, onProgress: silent, onReport: silent },
  });
}

function quarantinedIn(directory: string): string[] {
  const names = readdirSync(directory, { recursive: true, encoding: 'utf8' });
  return names.filter((name) => name.includes('quarantine/'));
}

test('a second process with the same directory exits with an error and does not affect the first one', (t) =>
  startTwo(t, []));

testIf(
  test,
  canUnshare(),
  'unshare',
)('a second process in another PID namespace does the same', (t) => startTwo(t, OTHER_NAMESPACE));
