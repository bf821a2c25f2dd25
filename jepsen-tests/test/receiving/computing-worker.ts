// A worker whose jobs await something and then block the event loop: node computing-worker.js NAMESRV NAME LEASE_MS JOB_MS timer|promise
import { Worker } from '@ledgermq/client';
import { writeSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';

const [namesrvAddr = '', name = '', leaseMs, jobMs, awaited] = process.argv.slice(2);
const worker = new Worker(name, { namesrvAddr, logger: false, leaseTime: Number(leaseMs) });
worker.subscribe(name, async ({ body }) => {
  await (awaited === 'timer' ? delay(50) : Promise.resolve());
  writeSync(1, `${body.toString()}\n`);
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, Number(jobMs));
});
process.stdin.on('end', () => void worker.shutdown()).resume();
await worker.start({ timeout: Infinity });
