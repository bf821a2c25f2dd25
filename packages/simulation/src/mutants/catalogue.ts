import { brokerMutants } from './broker-mutants.ts';
import { clientMutants } from './client-mutants.ts';
import { delayMutants } from './delay-mutants.ts';
import { jobMutants } from './job-mutants.ts';
import { leaseMutants } from './lease-mutants.ts';
import { livenessMutants } from './liveness-mutants.ts';
import { membershipMutants } from './membership-mutants.ts';
import { fixedMasterMutants } from './fixed-master-mutants.ts';
import { moveMutants } from './move-mutants.ts';
import type { Mutant } from './mutant.ts';
import { noticeMutants } from './notice-mutants.ts';
import { purgeMutants } from './purge-mutants.ts';
import { raftMutants } from './raft-mutants.ts';
import { recoveryMutants } from './recovery-mutants.ts';
import { retentionMutants } from './retention-mutants.ts';
import { storeMutants } from './store-mutants.ts';
import { taskMutants } from './task-mutants.ts';
import { transactionMutants } from './transaction-mutants.ts';
import { userMutants } from './user-mutants.ts';
import { workerMutants } from './worker-mutants.ts';

/** All bugs that the simulation must find. */
export const mutants: readonly Mutant[] = [
  ...raftMutants,
  ...membershipMutants,
  ...storeMutants,
  ...brokerMutants,
  ...transactionMutants,
  ...delayMutants,
  ...retentionMutants,
  ...clientMutants,
  ...fixedMasterMutants,
  ...recoveryMutants,
  ...userMutants,
  ...leaseMutants,
  ...workerMutants,
  ...taskMutants,
  ...jobMutants,
  ...moveMutants,
  ...noticeMutants,
  ...purgeMutants,
  ...livenessMutants,
];

/** The mutant with this name; throws if there is none. */
export function mutantNamed(name: string): Mutant {
  const found = mutants.find((mutant) => mutant.name === name);
  if (found === undefined) throw new Error(`there is no mutant ${name}`);
  return found;
}
