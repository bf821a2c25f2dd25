import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import ava from 'ava';
import { scratchFolder, testIf } from '@ledgermq/harness';
import { ServerProcess } from '../src/processes/server-process.ts';

const test = testIf(ava, process.platform === 'linux', '/proc');

/** A thread takes no signal while it waits for the disk. */
const FLUSHING = `
  const fs = require('node:fs');
  const file = fs.openSync(__filename + '.data', 'w');
  process.on('message', () => {
    fs.writeSync(file, Buffer.alloc(65536));
    process.send('flushing');
    fs.fsyncSync(file);
  });
  process.send({ type: 'ready' });`;

test('a server has stopped when pause resolves, even if it was waiting for its disk', async (t) => {
  const program = join(scratchFolder(t), 'server.cjs');
  writeFileSync(program, FLUSHING);
  const server = new ServerProcess({
    name: 'flushing',
    modulePath: () => program,
    args: [],
    logFile: `${program}.log`,
    readyTimeoutMs: 60_000,
  });
  t.teardown(() => server.kill());
  await server.start();
  for (let round = 0; round < 20; round += 1) {
    server.send({});
    await new Promise((resolve) => server.onMessage(resolve));
    const startedAt = performance.now();
    await server.pause();
    const hasGivenUp = performance.now() - startedAt >= 5_000;
    t.regex(
      readFileSync(`/proc/${server.pid}/status`, 'utf8'),
      hasGivenUp ? /^State:\t[TDR]/m : /^State:\tT/m,
    );
    server.signal('SIGCONT');
  }
});
