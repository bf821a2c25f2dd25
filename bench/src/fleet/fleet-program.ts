/** Reads a `FleetOrder`, runs its case with the `@ledgermq/*` packages found from here, and prints the verdicts. */
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import type { Verdict } from '../report.ts';
import { FLEET_CASES } from './cases.ts';
import type { CaseOptions, FleetCase } from './fleet-case.ts';
import { Stage } from './stage.ts';

export interface FleetOrder extends CaseOptions {
  readonly name: string;
  readonly brokerGroups: number;
}

async function runCase(order: FleetOrder): Promise<Verdict[]> {
  const { setup, run } = FLEET_CASES[order.name] as FleetCase;
  await using stage = await Stage.start(order.directory, order.brokerGroups, setup);
  return await run(stage, order);
}

const [line] = (await once(createInterface({ input: process.stdin }), 'line')) as [string];
console.log(JSON.stringify({ verdicts: await runCase(JSON.parse(line) as FleetOrder) }));
process.exit(0);
