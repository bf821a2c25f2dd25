import { describeAnomaly, type Anomaly } from '@ledgermq/checker';
import type { Violation } from './violation.ts';

/** Receives the violations found by checks. */
export interface Reporter {
  report(checker: string, message: string): void;
}

/** Reports what the checker has found, under its names. */
export function reportAnomalies(reporter: Reporter, anomalies: readonly Anomaly[]): void {
  for (const anomaly of anomalies) reporter.report(anomaly.type, describeAnomaly(anomaly));
}

/** A violation is usually found again at every step, so only the first ones are kept. */
const PER_CHECKER_MAX = 5;

/** Stores the first violations of each check. */
export class ViolationList implements Reporter {
  readonly violations: Violation[] = [];
  readonly #now: () => number;
  readonly #onViolation: (violation: Violation) => void;
  readonly #counts: Map<string, number> = new Map();

  constructor(now: () => number = () => 0, onViolation: (violation: Violation) => void = () => undefined) {
    this.#now = now;
    this.#onViolation = onViolation;
  }

  report(checker: string, message: string): void {
    const count = (this.#counts.get(checker) ?? 0) + 1;
    this.#counts.set(checker, count);
    if (count > PER_CHECKER_MAX) return;
    const violation = { checker, atMs: this.#now(), message };
    this.violations.push(violation);
    this.#onViolation(violation);
  }
}
