import type { AnomalyType } from '../src/index.ts';
import type { LogCheckOptions } from '../src/log/check-log.ts';
import type { QueueScript } from './queue-script.ts';

/** A queue history with one anomaly, and a similar correct history. */
export interface AnomalyCase {
  readonly type: AnomalyType;
  readonly name: string;
  readonly options?: LogCheckOptions;
  /** Shows this anomaly and no other. */
  readonly bad: (script: QueueScript) => void;
  /** Nearly the same history, but correct. */
  readonly fine: (script: QueueScript) => void;
}
