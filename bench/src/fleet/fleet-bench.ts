import { mkdtempSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { placeProgram } from '../compare/checkout.ts';
import { downloadLibraries, LineProgram } from '../java/processes.ts';
import { missingTool } from '../overload/other-clients.ts';
import { notMeasured, printVerdicts, type Verdict } from '../report.ts';
import { FLEET_CASES } from './cases.ts';
import type { FleetOrder } from './fleet-program.ts';

export interface FleetOptions {
  readonly directory: string;
  /** Default: all. */
  readonly cases: readonly string[] | undefined;
  readonly clients: number;
  readonly brokerGroups: number;
  /** Another built checkout, whose servers and clients are measured. */
  readonly checkout: string | undefined;
}

const BENCH_ROOT = fileURLToPath(new URL('../../..', import.meta.url));

/** Runs each case on a new cluster with thousands of clients, and prints its verdicts at once. bench/README.md describes the method. */
export async function benchFleet({ cases, checkout, ...options }: FleetOptions): Promise<Verdict[]> {
  const directory = mkdtempSync(join(options.directory, 'fleet-'));
  const program =
    checkout === undefined
      ? fileURLToPath(new URL('fleet-program.js', import.meta.url))
      : placeProgram(resolve(checkout), directory, join('dist', 'src', 'fleet', 'fleet-program.js'));
  const all: Verdict[] = [];
  for (const name of cases ?? Object.keys(FLEET_CASES)) {
    const missing = name === 'imitation' ? missingTool('java') : undefined;
    if (missing !== undefined) {
      console.log(`fleet, ${name}: skipped, because ${missing} is not installed`);
      continue;
    }
    if (name === 'imitation') downloadLibraries(join(BENCH_ROOT, 'grpc'));
    const order: FleetOrder = { ...options, directory, name, benchRoot: BENCH_ROOT };
    await using running = new LineProgram(process.execPath, [program]);
    const verdicts = await running.ask<{ readonly verdicts: Verdict[] }>(JSON.stringify(order)).then(
      (answer) => answer.verdicts.map((one) => ({ ...one, figure: `fleet, ${name}, ${one.figure}` })),
      (error: Error) => [{ figure: `fleet, ${name}`, ...notMeasured(error) }],
    );
    printVerdicts(verdicts);
    all.push(...verdicts);
  }
  return all;
}
