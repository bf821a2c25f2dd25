/** `npm run interop:go`: tests the official Go client with clusters that this program starts. */
import type { LocalCluster } from '@ledgermq/cluster';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { optionsOrExit } from '../chaos/run/command-line.ts';
import { saveResults } from './case-results.ts';
import { CaseTable } from './case-table.ts';
import { CheckingProgram } from './checking-program.ts';
import { runClient, type ClientProgram } from './client-program.ts';
import { SECURED } from './compatibility-page.ts';
import { Containers } from './container.ts';
import { runDeadlineCases } from './deadline-cases.ts';
import { runDelayCase } from './delay-cases.ts';
import { buildGo, isGoInstalled } from './go-program.ts';
import { runOrderCase } from './order-cases.ts';
import { runResetCase } from './reset-cases.ts';
import { SECRET, withSecuredCluster } from './secured-cluster.ts';
import { runDistinctSends, runRetries, type SendCaseWorld, type SentTogether } from './send-cases.ts';
import { clientAddresses, withSteadyCluster } from './steady-cluster.ts';
import { runTransactions } from './transaction-cases.ts';

const MESSAGES_PER_PRODUCER = '500';
const FEATURE_MESSAGES = '20';

/**
 * Two producers as in two containers. Their ids are equal if they send in the same second, so they keep step through a file in
 * `folder`. Without namespaces, both get the same ids explicitly.
 */
async function sendWithEqualIds(
  cluster: LocalCluster,
  program: ClientProgram,
  topic: string,
  folder: string,
): Promise<SentTogether> {
  const steps = join(folder, 'steps');
  const send = (from: ClientProgram, name: string, ...given: string[]): ReturnType<typeof runClient> =>
    runClient(from, [cluster.namesrvAddr, topic, 'distinct', name, MESSAGES_PER_PRODUCER, steps, ...given]);
  if (!Containers.available()) {
    const events = await Promise.all(['a', 'b'].map((name) => send(program, name, 'given')));
    return {
      events: events.flat(),
      way: 'UNIQ_KEY was set explicitly, because this user may not create network namespaces',
    };
  }
  const containers = new Containers();
  try {
    await containers.open(clientAddresses(cluster));
    const events = await Promise.all(['a', 'b'].map((name) => send(containers.wrap(program), name)));
    return { events: events.flat(), way: 'both had address 172.17.0.1 and pid 1' };
  } finally {
    containers.close();
  }
}

/** Checks that the program itself makes. Broadcasting consumers store their offsets in the home directory. */
async function runFeatures({ table, cluster, program }: Omit<SendCaseWorld, 'steady'>): Promise<void> {
  const home = mkdtempSync(join(tmpdir(), 'interop-go-'));
  const args = [cluster.namesrvAddr, 'features', 'features', FEATURE_MESSAGES];
  try {
    for (const result of await new CheckingProgram(withVariable(program, 'HOME', home), args).results)
      table.add(result);
  } finally {
    rmSync(home, { recursive: true });
  }
}

function withVariable(program: ClientProgram, name: string, value: string): ClientProgram {
  return { ...program, command: 'env', args: [`${name}=${value}`, program.command, ...program.args] };
}

/** The cases without faults run side by side, and end before the master is killed. */
async function runSends(world: SendCaseWorld): Promise<void> {
  const { table, cluster, program } = world;
  const folder = mkdtempSync(join(tmpdir(), 'interop-go-'));
  const runShortCases = async (): Promise<void> => {
    await runDistinctSends(world, (topic) => sendWithEqualIds(cluster, program, topic, folder));
    await runFeatures(world);
    await runResetCase(table, cluster, program);
  };
  try {
    await Promise.all([runShortCases(), runDelayCase(table, cluster, program, { killed: false })]);
  } finally {
    rmSync(folder, { recursive: true });
  }
  await runRetries(world);
  await runTransactions(world);
}

async function runFailovers({ table, cluster, program }: Omit<SendCaseWorld, 'steady'>): Promise<void> {
  await runDelayCase(table, cluster, program, { killed: true });
  await runOrderCase(table, cluster, program);
}

/** The same cases with keys and TLS, as users who have only the permissions that they need. */
function runSecurity(table: CaseTable, program: ClientProgram, sample: boolean): Promise<void> {
  return withSecuredCluster(1, async (cluster) => {
    const secured = withVariable(program, 'INTEROP_SECRET', SECRET);
    const world = { table: table.withPrefix(SECURED), cluster, program: secured };
    await runFeatures(world);
    if (sample) return;
    await runFailovers(world);
    await runTransactions(world);
  });
}

/** The client mostly waits for its timers, so the parts run side by side, each with its own cluster. */
const PARTS = { sends: runSends, failovers: runFailovers };

const USAGE = `npm run interop:go -- [--only ${Object.keys(PARTS).join('|')}|security|released] [--sample] [--save]
security: with keys and TLS; runs only with --only, and with --sample kills no master
released: the fixed timeout of the client 2.1.2; runs only with --only
--save: store the results, and write docs/reference/compatibility.md
Succeeds with a message if Go is not installed.`;

async function main(): Promise<number> {
  const { values } = optionsOrExit(USAGE, (args) =>
    parseArgs({
      args,
      options: {
        only: { type: 'string' },
        sample: { type: 'boolean', default: false },
        save: { type: 'boolean' },
      },
    }),
  );
  const parts = Object.entries(PARTS).filter(([name]) => name === (values.only ?? name));
  if (parts.length === 0 && values.only !== 'security' && values.only !== 'released')
    throw new Error(`--only is one of ${Object.keys(PARTS).join(', ')}, security, released`);
  if (!isGoInstalled()) {
    console.log('SKIPPED interop:go: Go is not installed\n0 passed, 0 failed');
    return 0;
  }
  const program = buildGo(values.only === 'released' ? 'released' : '');
  const table = new CaseTable();
  await Promise.all(
    parts.map(([, run]) => withSteadyCluster((cluster, steady) => run({ table, cluster, steady, program }))),
  );
  if (values.only === 'security') await runSecurity(table, program, values.sample);
  if (values.only === 'released') await runDeadlineCases(table, program);
  if (values.save === true) saveResults(table.results, { complete: values.only === undefined });
  return table.print() === 0 ? 0 : 1;
}

process.exitCode = await main();
