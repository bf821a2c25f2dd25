import type { Verdict } from '../report.ts';
import { watchFullTables } from './full-tables.ts';
import { compareSteps, type StepRateOptions } from './step-rates.ts';

export async function benchJobs(options: StepRateOptions & { readonly keys: number }): Promise<Verdict[]> {
  return [await compareSteps(options), ...(await watchFullTables(options.directory, options.keys))];
}
