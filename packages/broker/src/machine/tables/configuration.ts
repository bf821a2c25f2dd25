import { isDeepStrictEqual } from 'node:util';
import { attributesWithinLimits, normalizeAttributes } from '../attributes.ts';
import {
  ClusterVersion,
  clusterVersionOf,
  formatVersionOf,
  requireSupported,
  Since,
} from '../cluster-version.ts';
import { MACHINE_VERSION } from '../command.ts';
import { isStoredVersion, rulesOf, type EntryRules } from '../earlier-rules.ts';
import type { KeyEpochTable } from './key-epochs.ts';
import { readSettings, settingsOf, withoutSurroundings, type MachineSettings } from '../machine-settings.ts';
import { TASK_LOCK_GROUP, type QueueLockTable } from './queue-lock-table.ts';
import type { SubscriptionGroupTable } from './subscription-groups.ts';
import type { CommandReply, Commands, MachineRow, MachineRowFields } from '../table.ts';
import type { TopicTable } from './topics.ts';
import type { WaitingRecords } from './waiting-records.ts';

/** Version of states that have contained delayed messages. A release without support for them would lose them. */
const TIMER_ROW_VERSION = 4;
const INITIAL_SETTINGS: MachineSettings = { enableSendDeduplication: true };

interface Needs {
  readonly topics: TopicTable;
  readonly groups: SubscriptionGroupTable;
  readonly queueLocks: QueueLockTable;
  readonly keyEpochs: KeyEpochTable;
  readonly waiting: WaitingRecords;
}

/** What applies to the broker group as a whole. */
export class ConfigurationTable {
  /** The `ClusterVersion` whose rules apply to the next command or record. */
  clusterVersion: number = ClusterVersion.LOWEST;
  /** The rules of `clusterVersion`. */
  rules: EntryRules = rulesOf(this.clusterVersion);
  /** Whether the system topics and groups have been created. */
  bootstrapped = false;
  /** When that was, ms, which tells two foundings of one group apart. 0 for a group that was founded below version 4. */
  foundedAt = 0;
  /** Messages before this log address were stored by a release that would have deleted them unfinished. 0 once it is decided which stay. */
  keepsUnfinishedSince = 0;
  /** Dead letters before this log address may have been resent without a mark. */
  marksResentSince = 0;
  /** Each change creates a new object. */
  settings: MachineSettings = INITIAL_SETTINGS;

  readonly commands: Commands<
    'raiseClusterVersion' | 'endUpgradeReleases' | 'putSettings' | 'bootstrap' | 'restoreGroup',
    Needs
  > = {
    raiseClusterVersion: {
      apply: ({ version }, _, { incarnation }) => {
        requireSupported(version, 'ENTRY_INVALID');
        if (version <= this.clusterVersion) return 'unchanged';
        if (this.clusterVersion < Since.KEEPS_UNFINISHED && version >= Since.KEEPS_UNFINISHED)
          this.keepsUnfinishedSince = incarnation;
        if (this.clusterVersion < Since.RESENT_MARKS && version >= Since.RESENT_MARKS)
          this.marksResentSince = incarnation;
        this.#setVersion(version);
        return 'changed';
      },
    },
    endUpgradeReleases: {
      apply: () => {
        if (this.keepsUnfinishedSince === 0) return 'unchanged';
        this.keepsUnfinishedSince = 0;
        return 'changed';
      },
    },
    putSettings: { apply: ({ settings }) => this.#put(settings) },
    restoreGroup: {
      apply: (_, { queueLocks, keyEpochs }, { incarnation }) => {
        const ofMembers = { addresses: undefined, fixedMaster: undefined, replicaCounts: undefined };
        this.settings = settingsOf({ ...this.settings, ...ofMembers, restoredAt: 0 });
        if (!this.rules.exactRestore) return 'changed';
        this.settings = settingsOf(withoutSurroundings(this.settings));
        keyEpochs.endGuards(incarnation);
        const ofTasks = [...queueLocks.of(TASK_LOCK_GROUP)];
        for (const { group, clientId, topic, queueId } of ofTasks)
          queueLocks.apply({
            type: 'unlockQueues',
            group,
            clientId,
            queues: [{ topic, queueIds: [queueId] }],
          });
        return 'changed';
      },
    },
    bootstrap: {
      apply: (command, { topics, groups }, { incarnation }) => {
        if (this.bootstrapped) return 'unchanged';
        this.bootstrapped = true;
        if (this.rules.inheritance) this.foundedAt = command.timestamp;
        this.settings = command.settings;
        const creation = { autoCreate: true, timestamp: command.timestamp };
        for (const topic of command.topics) topics.put(topic, creation, incarnation);
        for (const group of command.groups) groups.put(group, creation, incarnation);
        return 'changed';
      },
    },
  };

  machineRow({ waiting }: Needs): MachineRowFields {
    const { clusterVersion, bootstrapped, settings, foundedAt } = this;
    const lowest = waiting.time.now > 0 ? TIMER_ROW_VERSION : MACHINE_VERSION;
    const version = isStoredVersion(clusterVersion) ? formatVersionOf(clusterVersion) : lowest;
    const keepsUnfinishedSince = this.keepsUnfinishedSince || undefined;
    return {
      version,
      bootstrapped,
      settings,
      keepsUnfinishedSince,
      marksResentSince: this.marksResentSince || undefined,
      ...(foundedAt === 0 ? {} : { foundedAt }),
    };
  }

  restored({
    version,
    bootstrapped,
    settings,
    foundedAt = 0,
    keepsUnfinishedSince = 0,
    marksResentSince = 0,
  }: MachineRow): void {
    this.#setVersion(clusterVersionOf(version));
    requireSupported(this.clusterVersion, 'STORE_FAILED');
    this.bootstrapped = bootstrapped;
    this.foundedAt = foundedAt;
    this.keepsUnfinishedSince = keepsUnfinishedSince;
    this.marksResentSince = marksResentSince;
    this.settings = settings === undefined ? INITIAL_SETTINGS : readSettings(settings);
  }

  #setVersion(clusterVersion: number): void {
    this.clusterVersion = clusterVersion;
    this.rules = rulesOf(clusterVersion);
  }

  #put(settings: MachineSettings): CommandReply {
    const old = this.settings;
    const changed = normalizeAttributes({ ...old.changed, ...settings.changed });
    if (!attributesWithinLimits(changed)) return 'invalid';
    const next = settingsOf({ ...old, ...settings, changed });
    if (isDeepStrictEqual(next, old)) return 'unchanged';
    this.settings = next;
    return 'changed';
  }
}
