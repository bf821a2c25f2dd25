import { runInTurns, type Clock } from '@ledgermq/platform';
import { decodeConfiguration, type ConfigurationState } from '@ledgermq/raft';
import type { DerivedState } from '@ledgermq/store';
import { BrokerMachine } from '../machine/machine.ts';
import { StoreCounters } from '../metrics/store-counters.ts';
import { initialMembers } from './membership/membership-policy.ts';
import { PeerLink } from './peers/peer-link.ts';
import type { ReplicaOptions } from './replica-options.ts';
import { fileOwner } from './storage/file-owner.ts';
import { ReplicaStore } from './storage/replica-store.ts';
import { restoreSingleMember } from './storage/single-member.ts';
import { repairAtStartup } from './storage/startup-repair.ts';

/** What is opened or restored before a replica can take part in its group. */
export interface ReplicaParts {
  readonly store: ReplicaStore;
  /** The state as of the last checkpoint. */
  readonly machine: BrokerMachine;
  readonly peers: PeerLink;
  readonly counters: StoreCounters;
}

/**
 * Opens and recovers the store, if necessary with the help of other members. If it throws (StoreError, or BrokerError
 * REPAIR_IMPOSSIBLE or STOPPED), everything is closed again.
 *
 * @param onDamage called when a file turns out to be damaged later
 */
export async function openParts(
  options: ReplicaOptions,
  onDamage: (error: Error) => void,
): Promise<ReplicaParts> {
  const { config, brokerName, memberId, directory, logger } = options;
  const peers = new PeerLink(options.join);
  const counters = new StoreCounters(options.clock);
  const store = await ReplicaStore.open(
    {
      ...options,
      metrics: counters,
      log: config.log,
      derived: config.derived,
      owner: fileOwner(brokerName, memberId),
      onDamage,
    },
    (log) =>
      repairAtStartup({
        ...options,
        members: options.members ?? initialMembers(options.membership),
        log,
        peers,
        raft: config.raft,
      }),
  );
  try {
    const { log, logLost, hardState, state } = store;
    const machine = new BrokerMachine(state, options.clock.now());
    await restoreMachine(machine, state.derived, options.clock);
    const { appliedIndex } = state.derived;
    const configuration = membersOf(machine, options);
    restoreSingleMember({
      memberId,
      directory,
      log,
      logLost,
      hardState,
      appliedIndex,
      configuration,
      reported: options.past?.members() ?? null,
      logger,
    });
    return { store, machine, peers, counters };
  } catch (error) {
    await store.close();
    throw error;
  }
}

/** Restores the machine from the rows of a checkpoint, without blocking the other groups of the node. */
export async function restoreMachine(
  machine: BrokerMachine,
  derived: Pick<DerivedState, 'takeEntries'>,
  clock: Pick<Clock, 'immediate'>,
): Promise<void> {
  await runInTurns(clock, machine.restoreInSteps(derived.takeEntries()));
}

/** The group's members as of the last applied entry. */
export function membersOf(
  { membership: applied }: Pick<BrokerMachine, 'membership'>,
  { membership }: Pick<ReplicaOptions, 'membership'>,
): ConfigurationState {
  return applied === null ? membership.initial : decodeConfiguration(applied);
}
