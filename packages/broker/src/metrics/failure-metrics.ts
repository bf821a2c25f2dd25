import { Counter, Gauge, type Registry } from 'prom-client';
import { LABELS, type Labels } from './metric-labels.ts';

/** What went wrong in one replica without stopping it. */
export interface ReplicaFailures {
  readonly brokerName: string;
  /** By source. */
  readonly errors: ReadonlyMap<string, number>;
  readonly setAsideCount: number;
}

export function addFailureMetrics(
  registry: Registry,
  replicas: () => readonly ReplicaFailures[],
  labelsOf: (replica: ReplicaFailures) => Labels,
): void {
  new Counter({
    name: 'ledgermq_unexpected_errors_total',
    help: 'Errors that the replica survived, by source. The log has their stacks.',
    labelNames: [...LABELS, 'source'],
    registers: [registry],
    collect() {
      this.reset();
      for (const replica of replicas())
        for (const [source, count] of replica.errors) this.inc({ ...labelsOf(replica), source }, count);
    },
  });
  new Gauge({
    name: 'ledgermq_set_aside_messages',
    help: 'Waiting messages that the master cannot deliver, check or relocate for now.',
    labelNames: LABELS,
    registers: [registry],
    collect() {
      this.reset();
      for (const replica of replicas()) this.set(labelsOf(replica), replica.setAsideCount);
    },
  });
}
