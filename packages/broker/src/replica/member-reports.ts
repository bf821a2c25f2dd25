import type { Clock } from '@ledgermq/platform';
import type { RaftDriver } from '@ledgermq/raft';
import { ClusterVersion } from '../machine/cluster-version.ts';
import type { DeliveryClock } from './delivery-clock.ts';
import type { MemberReport } from './peers/member-report.ts';
import type { Reporting } from './peers/peer-link.ts';
import type { GroupRetention } from './storage/group-retention.ts';
import type { VersionUpgrade } from './version-upgrade.ts';

export interface MemberReportsPorts {
  readonly consensus: Pick<RaftDriver, 'role' | 'leader'>;
  readonly deliveryClock: Pick<DeliveryClock, 'known' | 'heard'>;
  readonly retention: Pick<GroupRetention, 'own' | 'heard'>;
  readonly upgrade: Pick<VersionUpgrade, 'heard'>;
  readonly clock: Pick<Clock, 'now'>;
}

/** Exchanges reports between the members of a group, in addition to consensus messages. */
export class MemberReports implements Reporting {
  readonly #ports: MemberReportsPorts;
  #masterHeardAt: number | null = null;

  constructor(ports: MemberReportsPorts) {
    this.#ports = ports;
  }

  /** When this replica last heard from a master, by its wall clock; null if it has not since it started. */
  get masterHeardAt(): number | null {
    return this.#masterHeardAt;
  }

  own(): MemberReport {
    const { deliveryClock, retention, clock } = this.#ports;
    return {
      deliveryTime: deliveryClock.known(),
      wallTime: clock.now(),
      ...retention.own(),
      supportedVersion: ClusterVersion.CURRENT,
    };
  }

  heard(from: string, report: MemberReport): void {
    const { consensus, deliveryClock, retention, upgrade, clock } = this.#ports;
    const byMaster = consensus.role !== 'leader' && consensus.leader === from;
    if (byMaster) this.#masterHeardAt = clock.now();
    deliveryClock.heard(from, report, byMaster);
    retention.heard(from, report);
    upgrade.heard(from, report.supportedVersion);
  }
}
