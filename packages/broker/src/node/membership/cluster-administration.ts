import type { ClusterView } from '@ledgermq/protocol';
import {
  changeGroup,
  createGroup,
  drainNode,
  removeGroup,
  removeNode,
  type ChangeRefusal,
  type GroupChange,
  type NewGroup,
} from '../../cluster/changes.ts';
import type { NodeCluster } from '../../cluster/node-cluster.ts';
import { sharedSettings } from '../../config/shared-settings.ts';

/** Null if the request was executed. */
export type ChangeAnswer = Promise<ChangeRefusal | null>;

/** What an operator can request of the cluster, at any of its nodes. Every request may be repeated. */
export class ClusterAdministration {
  readonly #cluster: NodeCluster;

  constructor(cluster: NodeCluster) {
    this.#cluster = cluster;
  }

  view(): ClusterView {
    return this.#cluster.view();
  }

  /** Those of this node that the members of a group should agree on. */
  settings(): Readonly<Record<string, string>> {
    return sharedSettings(this.#cluster.state.config);
  }

  drainNode(id: string, drained: boolean): ChangeAnswer {
    return this.#cluster.change((topology) => drainNode(topology, id, drained));
  }

  removeNode(id: string): ChangeAnswer {
    return this.#cluster.change((topology) => removeNode(topology, id));
  }

  createGroup(wish: NewGroup): ChangeAnswer {
    const cluster = this.#cluster;
    return cluster.change((topology) =>
      createGroup(topology, wish, cluster.heard, cluster.state.nextStamp()),
    );
  }

  changeGroup(brokerName: string, change: GroupChange): ChangeAnswer {
    return this.#cluster.change((topology) => changeGroup(topology, brokerName, change));
  }

  removeGroup(brokerName: string): ChangeAnswer {
    return this.#cluster.change((topology) => removeGroup(topology, brokerName));
  }
}
