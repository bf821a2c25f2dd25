import type { LocalCluster } from '@ledgermq/cluster';
import { until } from '@ledgermq/harness';
import { ensureTopic, startCluster } from '@ledgermq/harness/cluster';
import { spawn } from 'node:child_process';
import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { CaseTable, Outcome } from './case-table.ts';
import { PATIENCE_MS, type ClientProgram } from './client-program.ts';
import { endWithMain } from './end-with-main.ts';

const TOPIC = 'deadlines';
const BODY_BYTES = '100';
const SENDS = 50;

/** The sends of the program `released` since its start. `timedOut` counts those of `unknown` that got no response. */
interface Counts {
  readonly acknowledged: number;
  readonly notStored: number;
  readonly unknown: number;
  readonly timedOut: number;
}

/** The asynchronous sends of Go 2.1.2 get a response within their fixed timeout, although nothing can be committed. */
export async function runDeadlineCases(table: CaseTable, program: ClientProgram): Promise<void> {
  for (const [name, shape] of [
    [
      'asynchronous sends end in time while the slaves of a SYNC_MASTER hang',
      { mode: 'classic-sync', gateway: false },
    ],
    ['asynchronous sends end in time while all nodes behind a gateway hang', { mode: 'raft', gateway: true }],
  ] as const) {
    await table.run(name, program.client, async () => {
      const dataDir = mkdtempSync(join(tmpdir(), 'interop-go-'));
      await using cluster = await startCluster({ ...shape, nodes: 3, groups: 1, dataDir, ephemeral: true });
      await ensureTopic(cluster.namesrvAddr, TOPIC, 1);
      const hanging = cluster.layout.nodes.slice(shape.gateway ? 0 : 1).map(({ id }) => id);
      return await sendWhileHanging(cluster, hanging, program);
    });
  }
}

async function sendWhileHanging(
  cluster: LocalCluster,
  hanging: readonly string[],
  { command, cwd }: ClientProgram,
): Promise<Outcome> {
  const child = spawn(command, [cluster.namesrvAddr, TOPIC, BODY_BYTES], { cwd });
  child.stderr.pipe(process.stderr);
  const howItEnded = endWithMain(child);
  // A program that has ended accepts no input, and the end of its output shows that.
  child.stdin.on('error', () => {});
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  let counts: Counts = { acknowledged: 0, notStored: 0, unknown: 0, timedOut: 0 };
  let offered = 0;
  const ask = async (sends: number): Promise<boolean> => {
    offered += sends;
    child.stdin.write(`${sends}\n`);
    const line = await lines.next();
    if (line.done === true) throw new Error(`the program ${howItEnded()}`);
    counts = JSON.parse(line.value) as Counts;
    return counts.acknowledged + counts.notStored + counts.unknown >= offered;
  };
  const send = async (): Promise<void> => {
    await ask(SENDS);
    await until(() => ask(0), 'the sends have ended', PATIENCE_MS);
  };
  try {
    await send();
    if (counts.acknowledged < SENDS) throw new Error('sends fail without a fault');
    for (const id of hanging) cluster.node(id).signal('SIGSTOP');
    await send();
    const problem = counts.timedOut === 0 ? null : `${counts.timedOut} sends got no response`;
    return {
      acknowledged: counts.acknowledged,
      stored: null,
      problem,
      note: `${counts.unknown} outcomes are unknown`,
    };
  } finally {
    for (const id of hanging) cluster.node(id).signal('SIGCONT');
    child.kill();
  }
}
