import { DelayWorkload } from './delay-workload.ts';
import { DELETION_FUNCTIONS } from './deleted-topic.ts';
import { JobWorkload } from './job-workload.ts';
import { LeaseWorkload } from './lease-workload.ts';
import { LogWorkload } from './log-workload.ts';
import { OrderedWorkload } from './ordered-workload.ts';
import { PushWorkload } from './push-workload.ts';
import { RegisterWorkload } from './register-workload.ts';
import { TransactionWorkload } from './transaction-workload.ts';
import type { Workload, WorkloadPorts } from './workload.ts';

export type WorkloadName =
  | 'log'
  | 'push'
  | 'ordered'
  | 'transactions'
  | 'delay'
  | 'leases'
  | 'registers'
  | 'jobs';

const WORKLOADS: Readonly<Record<WorkloadName, new (ports: WorkloadPorts) => Workload>> = {
  log: LogWorkload,
  push: PushWorkload,
  ordered: OrderedWorkload,
  transactions: TransactionWorkload,
  delay: DelayWorkload,
  leases: LeaseWorkload,
  registers: RegisterWorkload,
  jobs: JobWorkload,
};

export const WORKLOAD_NAMES: readonly WorkloadName[] = Object.keys(WORKLOADS) as WorkloadName[];

export function isWorkloadName(name: string): name is WorkloadName {
  return Object.hasOwn(WORKLOADS, name);
}

export function createWorkload(name: WorkloadName, ports: WorkloadPorts): Workload {
  return new WORKLOADS[name](ports);
}

/** What a run of these workloads must have recorded; otherwise its checks prove nothing. */
export function functionsOf(names: readonly WorkloadName[]): string[] {
  const deletions = names.length === 1 && names[0] === 'leases' ? DELETION_FUNCTIONS : [];
  return [...new Set(names.flatMap((name) => FUNCTIONS[name])), ...deletions];
}

const FUNCTIONS: Readonly<Record<WorkloadName, readonly string[]>> = {
  log: ['send', 'pull', 'max-offset'],
  push: ['send', 'deliver', 'final-offset'],
  ordered: ['send', 'consume'],
  transactions: ['transaction', 'deliver'],
  delay: ['send-delayed', 'deliver'],
  leases: ['send', 'send-delayed', 'transaction', 'deliver', 'changeover', 'settle', 'final-offset'],
  registers: ['commit-offset', 'query-offset', 'put-topic', 'get-topic', 'put-group', 'get-group'],
  jobs: ['send-job', 'stored', 'handled', 'leased'],
};
