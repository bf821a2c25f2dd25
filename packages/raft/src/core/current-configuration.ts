import type { Logger } from '@ledgermq/platform';
import { Configuration } from '../membership/configuration.ts';
import {
  decodeConfiguration,
  sameConfiguration,
  type ConfigurationState,
} from '../wire/configuration-state.ts';
import { entryBody, type Entry, type LogIndex } from '../wire/entry.ts';
import type { UnloggedConfiguration } from './promotion.ts';

export interface CurrentConfigurationParts {
  readonly configuration: Configuration;
  /** See RaftNodeOptions. */
  readonly logsConfiguration: boolean;
  readonly logger: Logger;
  readonly onChange: () => void;
}

/** The configuration that a member uses, and what of it the log, the disk and the driver do not have yet. */
export class CurrentConfiguration {
  readonly #logger: Logger;
  readonly #onChange: () => void;
  #configuration: Configuration;
  #changed = false;
  #unlogged: UnloggedConfiguration | null;
  /** The commit index must be saved: after a restart no other member could provide it. */
  #commitUnsaved = false;
  /**
   * The last applied change of members. Its commit is saved as soon as the entry is durable: after a power failure, this member
   * would otherwise ask for the votes of removed members, which may be gone.
   */
  #unsavedChange: LogIndex | null = null;

  constructor({ configuration, logsConfiguration, logger, onChange }: CurrentConfigurationParts) {
    this.#logger = logger;
    this.#onChange = onChange;
    this.#configuration = configuration;
    this.#unlogged = logsConfiguration ? { state: configuration.state, reason: 'founding' } : null;
  }

  get value(): Configuration {
    return this.#configuration;
  }

  get unlogged(): UnloggedConfiguration | null {
    return this.#unlogged;
  }

  get changed(): boolean {
    return this.#changed;
  }

  /** The configuration if it changed since the last call. */
  take(): ConfigurationState | null {
    if (!this.#changed) return null;
    this.#changed = false;
    return this.#configuration.state;
  }

  /** A membership entry was passed to the state machine. */
  applied(entry: Entry): void {
    const state = decodeConfiguration(entryBody(entry));
    if (!sameConfiguration(state, this.#configuration.state)) this.#unsavedChange = entry.index;
    if (this.#unlogged?.reason === 'promotion') {
      // An earlier change, which the promotion replaces.
      if (!sameConfiguration(state, this.#unlogged.state)) return;
      this.#commitUnsaved = true;
    }
    this.#unlogged = null;
    this.replace(state);
  }

  /** This member is promoted, and uses `state` before it is in the log. */
  promoted(state: ConfigurationState): void {
    this.#unlogged = { state, reason: 'promotion' };
    this.replace(state);
  }

  /** Another member leads, whose log decides. */
  leaderHeard(): void {
    this.#unlogged = null;
  }

  replace(state: ConfigurationState): void {
    if (sameConfiguration(state, this.#configuration.state)) return;
    this.#configuration = new Configuration(state);
    this.#changed = true;
    const { voters, votersOutgoing, learners } = state;
    const outgoing = votersOutgoing.length === 0 ? {} : { outgoing: votersOutgoing.join(' ') };
    this.#logger.info('configuration changed', {
      voters: voters.join(' '),
      ...outgoing,
      learners: learners.join(' '),
    });
    this.#onChange();
  }

  /** Whether the commit index must be saved now, so that a restart finds this configuration. */
  needsCommitSaved(durableIndex: LogIndex): boolean {
    return this.#commitUnsaved || (this.#unsavedChange !== null && this.#unsavedChange <= durableIndex);
  }

  commitSaved(commit: LogIndex): void {
    this.#commitUnsaved = false;
    if (commit >= (this.#unsavedChange ?? 0)) this.#unsavedChange = null;
  }
}
