import type { DiskFigures } from '../metrics/measured-group.ts';
import type { AdministrationAnswer, GroupOrder } from '../replica/membership/group-administration.ts';
import type { NodeAnnouncement } from '../replica/peers/node-announcement.ts';
import type { BackupReader } from './admin/backup-routes.ts';
import type { GroupStatus } from './admin/broker-status.ts';

/** The state of some replicas of a node. */
export interface GroupsReport {
  readonly groups: readonly GroupStatus[];
  readonly isOpening: boolean;
  /** Why replicas cannot be opened. */
  readonly obstacles: readonly string[];
  readonly pullsGivingWay: number;
}

/** What a node needs of its broker groups, in whichever threads they run. */
export interface NodeGroups {
  /** Opens the replicas that the node has at its start. Rejects if one cannot be opened. */
  open(): Promise<void>;
  start(): void | Promise<void>;
  /** The cluster's state has changed. */
  follow(): void;
  nodeConnected(nodeId: string, node: NodeAnnouncement): void;
  /** Ends openings that wait for other nodes. No replica is opened afterwards. */
  abort(): void;
  /** After `abort`: transfers leadership. Requests are still served, and forwarded to the new masters. */
  resign(): Promise<void>;
  stop(): Promise<void>;
  report(): GroupsReport;
  disks(): readonly DiskFigures[];
  /** See `ProbePorts`. */
  isMaster(brokerName: string): Promise<boolean> | null;
  give(order: GroupOrder): AdministrationAnswer | Promise<AdministrationAnswer>;
  /** Null unless a replica of the group runs. */
  backupOf(brokerName: string): BackupReader | null;
}
