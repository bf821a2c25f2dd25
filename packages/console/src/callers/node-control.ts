import { AdminPorts, type AdminPortOptions, type NodeAccess } from '@ledgermq/admin';
import type { Cluster } from '@ledgermq/client/internal';
import type { LocalNodes } from './local-nodes.ts';

/** What the program that runs the console lets it do with nodes. */
export interface NodeControl {
  readonly adminPorts: AdminPortOptions;
  /** Null unless the program runs the nodes. */
  readonly local: LocalNodes | null;
}

/** The admin ports with the keys of the caller. The token is only for a cluster without access control: a user must not get its rights. */
export async function nodeAccess({ adminPorts }: NodeControl, cluster: Cluster): Promise<NodeAccess> {
  const { adminToken, ...others } = adminPorts;
  return {
    cluster,
    ports: await AdminPorts.find(cluster, cluster.credentials === null && adminToken ? adminPorts : others),
  };
}
