import { mkdtempSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { placeProgram } from '../compare/checkout.ts';
import { LineProgram } from '../java/processes.ts';
import { notMeasured, printVerdicts, type Verdict } from '../report.ts';
import type { CaseOrder, CaseResult } from './case-program.ts';
import { OVERLOAD_CASES, type LastingLoad, type OverloadCase } from './cases.ts';
import { ended } from './generator.ts';
import { buildGenerator, missingTool } from './other-clients.ts';

export interface OverloadOptions {
  readonly directory: string;
  /** Default: all. */
  readonly cases: readonly string[] | undefined;
  readonly durationMs: number;
  /** Another built checkout, whose servers and client are measured. */
  readonly checkout: string | undefined;
}

type Judgement = Omit<Verdict, 'figure'>;

const JOB_MS_MAX = 10_000;

/** Runs each case on a new cluster, and prints its verdict at once. bench/README.md describes the method. */
export async function benchOverload({
  directory,
  cases,
  durationMs,
  checkout,
}: OverloadOptions): Promise<Verdict[]> {
  const program =
    checkout === undefined
      ? fileURLToPath(new URL('case-program.js', import.meta.url))
      : placeProgram(resolve(checkout), directory, join('dist', 'src', 'overload', 'case-program.js'));
  const run = async (chosen: OverloadCase): Promise<Judgement> => {
    const missing = missingTool(chosen.client);
    if (missing !== undefined) throw new Error(`${missing} is not installed`);
    const command = buildGenerator(chosen.client, directory);
    if (chosen.timeoutMs !== undefined) command?.splice(1, 0, `-Dtimeout=${chosen.timeoutMs}`);
    if (chosen.inFlightMax !== undefined) command?.splice(1, 0, `-DinFlight=${chosen.inFlightMax}`);
    const order: CaseOrder = {
      ...chosen,
      command,
      durationMs,
      dataDir: mkdtempSync(join(directory, 'cluster-')),
    };
    await using running = new LineProgram(process.execPath, [program]);
    return judge(chosen, await running.ask(JSON.stringify(order)));
  };
  const verdicts: Verdict[] = [];
  for (const name of cases ?? Object.keys(OVERLOAD_CASES)) {
    const judgement = await run(OVERLOAD_CASES[name] as OverloadCase).catch(notMeasured);
    verdicts.push({ figure: `overload, ${name}`, ...judgement });
    printVerdicts(verdicts.slice(-1));
  }
  return verdicts;
}

function judge({ lasting, mayBeRefused }: OverloadCase, result: CaseResult): Judgement {
  const { asked, reached, met } =
    lasting === undefined ? judgeBurst(result, mayBeRefused === true) : judgeLasting(lasting, result);
  const { sent, failed, slowestMs } = result.bystander;
  const mayElect = lasting?.killsMaster === true;
  return {
    asked: `${asked}, bystander served within ${seconds(JOB_MS_MAX)}${mayElect ? '' : ', no election'}`,
    reached: `${reached}; bystander: ${failed} of ${sent} failed, slowest job ${seconds(slowestMs)}; elections: ${result.elections ?? 'unknown'}`,
    met: met && failed === 0 && slowestMs <= JOB_MS_MAX && (mayElect || result.elections === 0),
  };
}

function judgeBurst({ from, to }: CaseResult, mayBeRefused: boolean): Judgement {
  const offered = to.offered - from.offered;
  const failed = offered - (to.acknowledged - from.acknowledged);
  return {
    asked: mayBeRefused ? 'none unknown' : 'none failed',
    reached: `${failed} of ${offered} failed, ${to.unknown - from.unknown} unknown, in ${seconds(to.atMs - from.atMs)}`,
    met: failed === (mayBeRefused ? to.notStored - from.notStored : 0),
  };
}

function judgeLasting(
  { goal }: LastingLoad,
  { before, from, to, perSecond, capacity }: CaseResult,
): Judgement {
  const unknown = (to.unknown - from.unknown) / Math.max(1, ended(to) - ended(from));
  const offered = (1_000 * (to.offered - from.offered)) / (to.atMs - from.atMs);
  return {
    asked: `${percent(goal, 0)}, under 1 % unknown`,
    reached:
      `${percent(perSecond / capacity, 0)} of ${capacity.toFixed(0)} msg/s acknowledged, ${percent(unknown, 1)} unknown, ` +
      `${percent(offered / capacity, 0)} offered; of all ${to.offered - before.offered} sends ${to.unknown - before.unknown} unknown, ` +
      `${to.notStored - before.notStored} not stored, ${to.offered - ended(to)} pending`,
    met: perSecond >= goal * capacity && unknown < 0.01,
  };
}

function percent(share: number, digits: number): string {
  return `${(100 * share).toFixed(digits)} %`;
}

function seconds(ms: number): string {
  return `${(ms / 1_000).toFixed(1)} s`;
}
