import { isRestoredTerm } from '@ledgermq/protocol';
import type { MachineSettings, MemberAddresses } from '../machine/machine-settings.ts';
import type { BrokerMachine } from '../machine/machine.ts';
import type { CommandSettled } from './outcome.ts';
import type { Proposer } from './propose/proposer.ts';

type SettingsChange = Omit<MachineSettings, 'enableSendDeduplication'>;

const NOTHING_CHANGED: Readonly<Record<string, string>> = Object.freeze({});
const NO_ADDRESSES: MemberAddresses = Object.freeze({});

/** The settings of a group that are part of its replicated state. */
export class GroupSettings {
  readonly #machine: Pick<BrokerMachine, 'settings' | 'unanswered'>;
  readonly #proposer: Pick<Proposer, 'propose'>;
  readonly #term: () => number;

  /** @param term the current one of this replica */
  constructor(
    machine: Pick<BrokerMachine, 'settings' | 'unanswered'>,
    proposer: Pick<Proposer, 'propose'>,
    term: () => number = () => 0,
  ) {
    this.#term = term;
    this.#machine = machine;
    this.#proposer = proposer;
  }

  get changed(): Readonly<Record<string, string>> {
    const { changed = NOTHING_CHANGED } = this.#machine.settings;
    return 'extraNamesrvAddr' in changed && this.#areOfOriginal() ? NOTHING_CHANGED : changed;
  }

  /** As of the last applied entry; see `ReplicaEvents.onAddresses`. */
  get addresses(): MemberAddresses {
    const { addresses } = this.#machine.settings;
    return addresses === undefined || this.#areOfOriginal() ? NO_ADDRESSES : addresses;
  }

  /** A member of a restored group that catches up passes through the states of the original, and must not use their addresses. */
  #areOfOriginal(): boolean {
    return isRestoredTerm(this.#machine.unanswered.term, this.#term());
  }

  change(changed: Readonly<Record<string, string>>, settle: CommandSettled): void {
    this.put({ changed }, settle);
  }

  /** Only the master can. Repeats `fixedMaster`: a member that ran an earlier version may have dropped both. */
  putAddresses(addresses: MemberAddresses): void {
    const { fixedMaster } = this.#machine.settings;
    this.put({ addresses, ...(fixedMaster === undefined ? {} : { fixedMaster }) });
  }

  /** Settings that the change does not name keep their values. */
  put(change: SettingsChange, settle?: CommandSettled): void {
    const { enableSendDeduplication } = this.#machine.settings;
    this.#proposer.propose({ type: 'putSettings', settings: { enableSendDeduplication, ...change } }, settle);
  }
}
