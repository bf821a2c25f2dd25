// Workers in a process that a test kills. Arguments: the role, and the address of the name server. Prints when a handler starts and ends.
import { writeSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import { Worker } from '@ledgermq/client';
import { LIMITED, machineTime, STAGES, WORKERS_PER_PROCESS, type Role } from './names.ts';

const [role, namesrvAddr] = process.argv.slice(2) as [Role, string];
/** A worker that dies together with the master keeps its messages until their leases end. */
const options = { namesrvAddr, logger: false, leaseTime: 3_000 } as const;

async function work(group: string, id: Buffer, ms: number): Promise<void> {
  writeSync(1, 'started\n');
  await delay(ms);
  writeSync(1, `handled ${group} ${id.toString()} ${Date.now()}\n`);
}

function pipeline(): Worker[] {
  return STAGES.slice(1).map((next, at) =>
    new Worker(next, options).subscribe(STAGES[at] as string, async ({ body }, { emit }) => {
      emit({ topic: next, body });
      await work(next, body, 50 * Math.random());
    }),
  );
}

/** An output is stored only if its lease was valid until then, so the outputs list the times of valid leases. */
function limited(): Worker[] {
  return Array.from({ length: WORKERS_PER_PROCESS }, () =>
    new Worker(LIMITED.group, options).subscribe(LIMITED.jobs, async ({ body, queueId }, { emit }) => {
      const from = machineTime();
      await work(LIMITED.group, body, 100 + 300 * Math.random());
      emit({ topic: LIMITED.reports, body: `${body.toString()} ${queueId} ${from} ${machineTime()}` });
    }),
  );
}

await Promise.all({ pipeline, limited }[role]().map((worker) => worker.start({ timeout: Infinity })));
writeSync(1, 'ready\n');
