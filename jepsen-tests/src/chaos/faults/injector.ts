import type { HistoryRecorder } from '@ledgermq/checker';
import { setTimeout as delay } from 'node:timers/promises';
import type { ChaosCluster } from '../run/chaos-cluster.ts';
import type { Fault } from './fault.ts';
import { FAULTS, leavesMajority } from './fault-kinds.ts';
import { faultPlanners } from './fault-planners.ts';
import type { ScheduledFault } from './fault-schedule.ts';

/** Time for an election before a fault that needs a master is skipped. */
const MASTER_MS_MAX = 10_000;
const RETRY_MS = 100;
/** On a busy machine, a fault may last until the next one is due. Then the cluster first works for a moment. */
const WORK_MS = 1_000;
/** How often a fault without an effect is injected. Some depend on a race, such as who wins an election. */
const ATTEMPTS_MAX = 5;

interface Attempt extends ScheduledFault {
  /** Whether an earlier attempt had no effect. */
  readonly retry?: boolean;
}

/** Executes a schedule, and records each fault with its effect. */
export class FaultInjector {
  readonly #cluster: ChaosCluster;
  readonly #recorder: HistoryRecorder;
  readonly #report: (line: string) => void;
  /** Id of the fault that ended last. */
  #lastEnded = 0;
  /** Ids of the faults from which the cluster did not recover by itself. */
  readonly #unrecovered = new Set<number>();
  /** Time spent on further attempts, which does not count towards the deadline. */
  #retriedMs = 0;

  constructor(cluster: ChaosCluster, recorder: HistoryRecorder, report: (line: string) => void) {
    this.#cluster = cluster;
    this.#recorder = recorder;
    this.#report = report;
  }

  /**
   * Faults that take longer than planned delay the others. Those that would begin after `deadlineMs` are skipped. A fault that
   * had no effect is tried again with other targets, together with the one that it is combined with.
   */
  async run(schedule: readonly ScheduledFault[], deadlineMs: number): Promise<void> {
    const startedAt = performance.now();
    for (const first of schedule) {
      if (first.during !== null) continue;
      const second = schedule.find(({ during }) => during === first.id);
      const elapsed = performance.now() - startedAt;
      if (elapsed - this.#retriedMs > deadlineMs) {
        for (const late of second === undefined ? [first] : [first, second])
          this.#skip(late, 'the run took too long');
        continue;
      }
      if (elapsed < first.atMs) await delay(first.atMs - elapsed);
      else if (first !== schedule[0]) await delay(WORK_MS);
      await this.#strikeUntilEffective(first, second, schedule.length);
    }
  }

  /** @param idStep is added to the ids for each further attempt */
  async #strikeUntilEffective(
    first: ScheduledFault,
    second: ScheduledFault | undefined,
    idStep: number,
  ): Promise<void> {
    for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt += 1) {
      const startedAt = performance.now();
      if (attempt > 0) await delay(WORK_MS);
      const varied = (fault: ScheduledFault): Attempt => ({
        ...fault,
        id: fault.id + attempt * idStep,
        pick: fault.pick + attempt,
        retry: attempt > 0,
      });
      const effective = await (second === undefined
        ? this.#strike(varied(first))
        : this.#strikeBoth(varied(first), varied(second)));
      if (!this.#unrecovered.has(this.#lastEnded)) await this.#cluster.recordConvergence(this.#lastEnded);
      if (attempt > 0) this.#retriedMs += performance.now() - startedAt;
      if (effective || FAULTS[first.kind].once === true) return;
    }
  }

  /** Returns whether the fault took effect. */
  async #strike(attempt: Attempt): Promise<boolean> {
    return this.#end(attempt, await this.#begin(attempt));
  }

  /** The first fault does not end before the second has begun. Returns whether both took effect. */
  async #strikeBoth(first: Attempt, second: Attempt): Promise<boolean> {
    const detail = leavesMajority([first.kind, second.kind]) ? {} : { quorum: false };
    const secondBegun = delay(second.atMs - first.atMs).then(() =>
      this.#begin(second, { ...detail, during: first.id }),
    );
    const endFirst = async (): Promise<boolean> => {
      const fault = await this.#begin(first, detail);
      await secondBegun;
      return this.#end(first, fault);
    };
    const effects = await Promise.all([endFirst(), secondBegun.then((fault) => this.#end(second, fault))]);
    return effects.every(Boolean);
  }

  #skip({ id, kind, retry = false }: Attempt, reason: string): void {
    this.#recorder.mark('nemesis', 'fault-skipped', { fault: id, kind, reason, retry });
    this.#report(`${kind} skipped: ${reason}`);
  }

  /** Returns null if the fault is not possible at the moment. */
  async #begin(scheduled: Attempt, more: Readonly<Record<string, unknown>> = {}): Promise<Fault | null> {
    const { id, kind, retry = false } = scheduled;
    const planned = await this.#plan(scheduled);
    if (typeof planned === 'string') {
      this.#skip(scheduled, planned);
      return null;
    }
    const { targets, detail = {} } = planned;
    this.#recorder.mark('nemesis', 'fault-start', {
      ...{ fault: id, kind, targets, retry },
      detail: { ...detail, ...more },
    });
    await planned.begin();
    return planned;
  }

  async #end({ id, kind, lastsMs }: ScheduledFault, fault: Fault | null): Promise<boolean> {
    if (fault === null) return false;
    await delay(lastsMs);
    const { targets } = fault;
    const { effective, text, recovered = true } = await fault.end();
    this.#lastEnded = id;
    this.#recorder.mark('nemesis', 'fault-end', { fault: id, kind, targets, effective, effect: text });
    this.#report(`${kind} ${targets.join(' ')}: ${effective ? '' : 'WITHOUT EFFECT, '}${text}`);
    if (!recovered) {
      this.#unrecovered.add(id);
      this.#recorder.mark('nemesis', 'not-converged', { fault: id });
    }
    return effective;
  }

  async #plan(scheduled: ScheduledFault): Promise<Fault | string> {
    const deadline = performance.now() + MASTER_MS_MAX;
    for (;;) {
      const planned = await faultPlanners[scheduled.kind](this.#cluster, scheduled);
      if (typeof planned !== 'string' || performance.now() > deadline) return planned;
      await delay(RETRY_MS);
    }
  }
}
