import type { Logger } from '@ledgermq/platform';
import { messageOf } from '@ledgermq/platform/program';
import type { ClusterState } from './cluster-state.ts';
import { foundedByFile, outgrownGroups, outnumberFounders } from './founding.ts';

/** A sign outside the data directory that the cluster of this node exists. It has the effect of the setting `existingCluster`. */
export interface FoundedMark {
  /** For messages. */
  readonly path: string;
  exists(): boolean;
  /** Durable when it returns. Throws if that is not possible. */
  create(): void;
}

export interface FoundingGuardPorts {
  readonly state: Pick<ClusterState, 'topology' | 'hasOtherHistory'>;
  /** Null for a node without a configuration file. */
  readonly mark: FoundedMark | null;
  readonly logger: Logger;
}

/** Sees to it that this node can tell a lost disk from its first start, once its file no longer describes its groups. */
export class FoundingGuard {
  readonly #ports: FoundingGuardPorts;
  #hasTried = false;

  constructor(ports: FoundingGuardPorts) {
    this.#ports = ports;
  }

  /** What says that the cluster exists; null if nothing does. */
  get evidence(): string | null {
    const { state, mark } = this.#ports;
    if (state.topology.file.existingCluster) return 'the setting existingCluster';
    return mark?.exists() === true ? `the file ${mark.path}` : null;
  }

  /** The path of a mark that is needed and does not exist. */
  get missingMark(): string | null {
    const { state, mark } = this.#ports;
    return outgrownGroups(state.topology).length > 0 && this.evidence === null ? (mark?.path ?? null) : null;
  }

  /** Must be called at the start, and after a change of the cluster's state. */
  look(): void {
    const { state, logger } = this.#ports;
    const groups = state.hasOtherHistory ? foundedByFile(state.topology) : outgrownGroups(state.topology);
    // RocketMQ's properties files never name the slaves, and their users start over by deleting the store.
    if (this.#hasTried || groups.every((group) => group.acceptNewSlaves)) return;
    this.#hasTried = true;
    const cure = this.#leaveMark();
    if (cure !== null)
      logger.warn('with an empty disk, this node could found its groups a second time', { cure });
  }

  /** Must be called before a group gets these members. Returns why it must not, or null. */
  prepareFor(brokerName: string, members: readonly string[]): string | null {
    const { topology } = this.#ports.state;
    const group = topology.group(brokerName);
    const isFounder = foundedByFile(topology).some((one) => one === group?.listed && !one.acceptNewSlaves);
    // Without reported members, nobody could tell a waiting node that it has found its cluster.
    if (group === undefined || group.reported === null || !isFounder) return null;
    const cure = outnumberFounders(group, members) ? this.#leaveMark() : null;
    if (cure === null) return null;
    return `with an empty disk, ${topology.file.nodeId} would found this group a second time. On that node, ${cure}`;
  }

  /** Returns what the operator has to do instead, or null. */
  #leaveMark(): string | null {
    const { mark, logger } = this.#ports;
    if (mark === null || this.evidence !== null) return null;
    try {
      mark.create();
      logger.info('noted that the cluster exists; keep this file with the configuration', {
        file: mark.path,
      });
      return null;
    } catch (error) {
      return `set "existingCluster": true and restart, or create the empty file ${mark.path}, which the node cannot: ${messageOf(error)}`;
    }
  }
}
