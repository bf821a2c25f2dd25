import {
  HistoryCollector,
  throughputCase,
  type HistoryRecord,
  type HistoryRecorder,
  type RunDescription,
} from '@ledgermq/checker';

const OVERTIME_MS_MAX = 600_000;
const LOOK_MS = 3_000;
/** The operations that the checker counts as writes. */
const WRITES = /^(send.*|transaction|commit-offset|put-.*)$/;

export interface OvertimePorts {
  readonly recorder: HistoryRecorder;
  readonly report: (line: string) => void;
  readonly sleep: (ms: number) => Promise<void>;
}

/** Follows the writes of a history, so that a run on a busy machine can go on until it has as many as a verdict needs. */
export class Overtime {
  readonly #writes = new HistoryCollector();

  note(record: HistoryRecord): void {
    if (WRITES.test(record.f)) this.#writes.push(record);
  }

  /** Call it at the planned end of a run. Gives up after three times the run's length so far, and after ten minutes. */
  async untilEnoughWrites(run: RunDescription, { recorder, report, sleep }: OvertimePorts): Promise<void> {
    const { passed, detail } = throughputCase(this.#writes.history, run, recorder.time);
    if (passed) return;
    recorder.mark('nemesis', 'phase', { name: 'overtime' });
    const plannedEnd = recorder.time;
    const limitMs = Math.min(OVERTIME_MS_MAX, (3 * plannedEnd) / 1e6);
    report(`too few writes for a verdict (${detail}); going on for up to ${Math.ceil(limitMs / 1_000)} s`);
    do await sleep(LOOK_MS);
    while (
      !throughputCase(this.#writes.history, run, plannedEnd).passed &&
      (recorder.time - plannedEnd) / 1e6 < limitMs
    );
  }
}
