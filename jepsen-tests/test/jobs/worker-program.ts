// Workers in a process that a test kills. Arguments: the role, and the address of the name server. Prints a line for each handler call.
import { writeSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import { Worker } from '@ledgermq/client';
import { LIMITED, STAGES, WORKERS_PER_PROCESS, type Role } from './names.ts';

const [role, namesrvAddr] = process.argv.slice(2) as [Role, string];
/** A worker that dies together with the master keeps its messages until their leases end. */
const options = { namesrvAddr, logger: false, leaseTime: 3_000 } as const;

/** The same in all processes of a machine, µs. */
const now = (): number => Number(process.hrtime.bigint() / 1_000n);

async function work(ms: number): Promise<void> {
  writeSync(1, 'started\n');
  await delay(ms);
}

function pipeline(): Worker[] {
  return STAGES.slice(1).map((next, at) =>
    new Worker(next, options).subscribe(STAGES[at] as string, async ({ body }, { emit }) => {
      emit({ topic: next, body });
      await work(50 * Math.random());
    }),
  );
}

/** An output is stored only if its lease was valid until then, so the outputs list the times of valid leases. */
function limited(): Worker[] {
  return Array.from({ length: WORKERS_PER_PROCESS }, () =>
    new Worker(LIMITED.group, options).subscribe(LIMITED.jobs, async ({ body }, { emit }) => {
      const from = now();
      await work(100 + 300 * Math.random());
      emit({ topic: LIMITED.reports, body: JSON.stringify({ job: body.toString(), from, to: now() }) });
    }),
  );
}

await Promise.all({ pipeline, limited }[role]().map((worker) => worker.start({ timeout: Infinity })));
writeSync(1, 'ready\n');
