import { setFlagsFromString } from 'node:v8';
import { untilBeat } from '../time/beat.ts';

const LOOK_MS = 1_000;
/** A light load uses between these shares of a processor in all threads, and keeps the main event loop busy for this share at most. */
const CPU_SHARE_MIN = 0.05;
const CPU_SHARE_MAX = 0.9;
const LOOP_SHARE_MAX = 0.6;
const LIGHT_LOOKS_MIN = 3;
/** Values of `--interrupt-budget`: the default of V8 11, and the one for a light load. */
const USUAL_BUDGET = 66 * 1024;
const LOW_BUDGET = 8_000;

/** Decides how soon V8 optimises a function. */
export class OptimizerBudget {
  #lightLooks = 0;
  #budget = USUAL_BUDGET;

  /** Returns the value for `--interrupt-budget`. An idle second changes nothing. */
  afterSecond(cpuShare: number, loopShare: number): number {
    const isHeavy = cpuShare >= CPU_SHARE_MAX || loopShare >= LOOP_SHARE_MAX;
    this.#lightLooks = !isHeavy && cpuShare > CPU_SHARE_MIN ? this.#lightLooks + 1 : 0;
    if (isHeavy) this.#budget = USUAL_BUDGET;
    else if (this.#lightLooks >= LIGHT_LOOKS_MIN) this.#budget = LOW_BUDGET;
    return this.#budget;
  }
}

/**
 * Node 20 optimises a function after thousands of calls, which code that runs once per log entry needs minutes for under a light load.
 * So the threshold is lower while the load is light. Under a heavy one, such as a failover with thousands of clients, the compiler would
 * take the processors for code that hardly runs. Later versions have a faster first tier, and not this flag.
 * A threshold that was given to Node is kept.
 */
export function optimizeSoonerUnderLightLoad(): void {
  if (!process.versions.v8.startsWith('11.')) return;
  if (process.execArgv.some((flag) => /^--interrupt.budget=/.test(flag))) return;
  const budgets = new OptimizerBudget();
  const watch = (budget: number): void => {
    const [loop, cpu, since] = [performance.eventLoopUtilization(), process.cpuUsage(), performance.now()];
    const look = (): void => {
      const { user, system } = process.cpuUsage(cpu);
      const cpuShare = (user + system) / 1_000 / (performance.now() - since);
      const next = budgets.afterSecond(cpuShare, performance.eventLoopUtilization(loop).utilization);
      if (next !== budget) setFlagsFromString(`--interrupt-budget=${next}`);
      watch(next);
    };
    setTimeout(look, untilBeat(Date, LOOK_MS)).unref();
  };
  watch(USUAL_BUDGET);
}
