import type { Clock, Logger } from '@ledgermq/platform';
import { ENTRY_HEADER_BYTES, type Entry } from '@ledgermq/raft';
import { ClusterVersion } from '../../machine/cluster-version.ts';
import { decodeCommandBatch, type Command } from '../../machine/command.ts';
import { isEarlierVersion } from '../../machine/earlier-rules.ts';
import { locateBody } from '../../machine/entry-body.ts';
import type { BrokerMachine } from '../../machine/machine.ts';
import type { Proposer } from '../propose/proposer.ts';

export interface VersionUpgradeConfig {
  /** How long all members must have supported a later version before the master raises it, ms; null = never. */
  readonly settleMs: number | null;
}

export const versionUpgradeDefaults: VersionUpgradeConfig = Object.freeze({ settleMs: 600_000 });

/** An older report does not count: the member may have been restarted with an earlier release since. */
const REPORT_VALID_MS = 5_000;
/** Less than an entry with any message. */
const RAISE_BYTES_MAX = 128;

export interface VersionUpgradePorts {
  readonly machine: Pick<BrokerMachine, 'clusterVersion' | 'bootstrapped'>;
  readonly proposer: Pick<Proposer, 'propose' | 'flush'>;
  /** Appends a command as a leader that is not master yet, which the proposer would refuse. Returns whether Raft took it. */
  readonly append: (command: Command) => boolean;
  /** Ids of the other voters and learners. */
  readonly others: () => readonly string[];
  readonly isOpen: (id: string) => boolean;
  /** See `ReplicaOptions`. */
  readonly peerVersion: (id: string) => number | null;
  readonly leading: () => boolean;
  readonly clock: Pick<Clock, 'monotonic'>;
  readonly logger: Logger;
}

/**
 * Raises the cluster version of a broker group, in two ways.
 *
 * A leader whose group is below `ClusterVersion.SERVED` raises it before it becomes master, so no other code has to serve the
 * rules of earlier versions. It waits for nobody, because the handshake admits only peers that support this version.
 *
 * The master raises the version further when all members have supported a later one for the settling time, or on request. Until
 * then each of them can return to the previous release.
 */
export class VersionUpgrade {
  readonly #config: VersionUpgradeConfig;
  readonly #ports: VersionUpgradePorts;
  readonly #reports = new Map<string, { readonly version: number; readonly at: number }>();
  /** A later version that all members support, and since when this master has seen that; null if there is none. */
  #agreed: { readonly version: number; readonly since: number } | null = null;
  /** If this replica founded the group: the version of the oldest release that a member has run. None needs to go back further. */
  #foundedWith: number = ClusterVersion.LOWEST;
  #proposing = false;
  /** The last term in which this replica has appended the raise to `ClusterVersion.SERVED`. */
  #appendedIn = -1;
  /** The outdated nodes that have been logged. */
  readonly #warned = new Set<string>();

  constructor(config: VersionUpgradeConfig, ports: VersionUpgradePorts) {
    this.#config = config;
    this.#ports = ports;
  }

  /** A member has reported the highest version that it supports. */
  heard(from: string, version: number): void {
    this.#reports.set(from, { version, at: this.#ports.clock.monotonic() });
  }

  /** The highest version that another member supports; null unless it is connected and has reported recently. */
  supportedBy(id: string): number | null {
    const report = this.#reports.get(id);
    if (report === undefined || !this.#ports.isOpen(id)) return null;
    return this.#ports.clock.monotonic() - report.at <= REPORT_VALID_MS ? report.version : null;
  }

  /** The members that are not known to support a version. Only the master hears from all members. */
  nodesToUpgrade(version: number): string[] {
    return this.#ports.others().filter((id) => (this.supportedBy(id) ?? ClusterVersion.LOWEST) < version);
  }

  /** The highest version that each other member supported when it was last heard of. */
  memberVersions(): Record<string, number> {
    const known = this.#ports.others().map((id) => [id, this.#lastKnown(id)] as const);
    return Object.fromEntries(known.filter((pair): pair is [string, number] => pair[1] !== null));
  }

  /** Whether a node is known to run a release that cannot apply the log of this group. Logs that once. */
  isOutdated(id: string): boolean {
    const { machine, logger } = this.#ports;
    const { clusterVersion } = machine;
    const supported = this.#lastKnown(id) ?? clusterVersion;
    if (supported >= clusterVersion) this.#warned.delete(id);
    else if (!this.#warned.has(id)) {
      this.#warned.add(id);
      logger.error('a node is too old for this group; upgrade it', { member: id, supported, clusterVersion });
    }
    return supported < clusterVersion;
  }

  /**
   * Whether a leader that has applied all entries of earlier terms may become master. If not, this begins the raise, and must be
   * called again. A raise that a crash or an election has lost is repeated by the next leader.
   */
  mayServe(term: number): boolean {
    const { machine, append, logger } = this.#ports;
    const { clusterVersion: from, bootstrapped } = machine;
    if (!isEarlierVersion(from)) return true;
    const version = ClusterVersion.SERVED;
    if (this.#appendedIn === term || !append({ type: 'raiseClusterVersion', version })) return false;
    this.#appendedIn = term;
    if (bootstrapped) logger.info('raising the cluster version before serving', { from, version });
    return false;
  }

  /** Must be called when this replica becomes master, before it proposes anything else, and then on every tick. */
  look(): void {
    const { machine, leading, others, clock } = this.#ports;
    if (leading()) for (const id of others()) this.isOutdated(id);
    if (machine.clusterVersion >= ClusterVersion.CURRENT || !leading()) {
      this.#agreed = null;
      return;
    }
    if (!machine.bootstrapped) this.#foundedWith = ClusterVersion.CURRENT;
    const supported = others().map((id) => this.supportedBy(id));
    this.#foundedWith = Math.min(this.#foundedWith, ...supported.map((one) => one ?? Infinity));
    const version = Math.min(ClusterVersion.CURRENT, ...supported.map((one) => one ?? ClusterVersion.LOWEST));
    if (version <= machine.clusterVersion) {
      this.#agreed = null;
      return;
    }
    const now = clock.monotonic();
    if (this.#agreed?.version !== version) this.#agreed = { version, since: now };
    if (this.#foundedWith > machine.clusterVersion) this.#raise(this.#foundedWith);
    else if (now - this.#agreed.since >= (this.#config.settleMs ?? Infinity)) this.#raise(version);
  }

  /** Raises the version without waiting for the settling time. Returns why that is not possible, or null. */
  finalize(): 'not-leader' | 'needs-upgrade' | null {
    if (!this.#ports.leading()) return 'not-leader';
    if (this.#ports.machine.clusterVersion >= ClusterVersion.CURRENT) return null;
    if (this.nodesToUpgrade(ClusterVersion.CURRENT).length > 0) return 'needs-upgrade';
    this.#raise(ClusterVersion.CURRENT);
    return null;
  }

  /** A node that is too old may stop before it has sent a report, but not before its handshake. */
  #lastKnown(id: string): number | null {
    return this.#ports.peerVersion(id) ?? this.#reports.get(id)?.version ?? null;
  }

  #raise(version: number): void {
    if (this.#proposing) return;
    this.#proposing = true;
    const { proposer, logger } = this.#ports;
    // An entry has the version of its last part, so this command gets an entry of its own.
    proposer.flush();
    proposer.propose({ type: 'raiseClusterVersion', version }, ({ type }) => {
      this.#proposing = false;
      if (type === 'applied') logger.info('cluster version raised', { version });
    });
    proposer.flush();
  }
}

/** Whether an entry of data only raises the cluster version. A full disk takes it, or the group would have no master even for reads. */
export function isVersionRaise({ frame }: Entry): boolean {
  if (frame.length > RAISE_BYTES_MAX) return false;
  try {
    const { commandsAt } = locateBody(frame, ENTRY_HEADER_BYTES);
    return decodeCommandBatch(frame.subarray(commandsAt)).commands[0]?.type === 'raiseClusterVersion';
  } catch {
    // The state machine reports an entry that this release cannot read, when there is room for it.
    return false;
  }
}
