import { ClusterFiles, type GroupReplica } from '@ledgermq/broker';
import type { ProgramHost } from '../machines/program-host.ts';
import { Member } from './member.ts';

/** A place for a replica of each group on each node. A group that reuses the name of a retired one gets new places. */
export class Members {
  readonly #nodes: readonly ProgramHost[];
  /** The latest incarnation of each name, also of retired groups. */
  readonly #incarnations: Map<string, number>;
  #groups: readonly string[];
  #all: readonly Member[];

  constructor(nodes: readonly ProgramHost[], groups: readonly string[]) {
    this.#nodes = nodes;
    this.#groups = groups;
    this.#incarnations = new Map(groups.map((group) => [group, 0]));
    this.#all = nodes.flatMap((host) => groups.map((group) => new Member(host, group)));
  }

  get groups(): readonly string[] {
    return this.#groups;
  }

  get all(): readonly Member[] {
    return this.#all;
  }

  find(id: string, group: string): Member | undefined {
    return this.#all.find((one) => one.id === id && one.group === group);
  }

  /** Undefined for the replica of a retired group, or of another cluster. */
  opened(id: string, replica: GroupReplica): Member | undefined {
    const host = this.#nodes.find((one) => one.id === id);
    if (host === undefined) return undefined;
    const { brokerName } = replica;
    const incarnation = new ClusterFiles(host.disk, '/data').incarnationIn(brokerName) ?? 0;
    const latest = this.#incarnations.get(brokerName) ?? -1;
    if (incarnation < latest) return undefined;
    if (incarnation > latest) {
      this.forget(brokerName);
      this.#incarnations.set(brokerName, incarnation);
      this.#groups = [...this.#groups, brokerName];
      this.#all = [...this.#all, ...this.#nodes.map((node) => new Member(node, brokerName))];
    }
    const member = this.find(id, brokerName);
    member?.opened(replica);
    return member;
  }

  forget(group: string): void {
    for (const member of this.#all) if (member.group === group) member.opened(null);
    this.#groups = this.#groups.filter((one) => one !== group);
    this.#all = this.#all.filter((one) => one.group !== group);
  }
}
