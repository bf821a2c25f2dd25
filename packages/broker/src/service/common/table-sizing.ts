import type { Capacity } from '@ledgermq/protocol';
import { memoryPlanOf } from '../../config/memory-plan.ts';
import { areEqualSizes, tableLimitsOf, type TableLimits } from '../../machine/tables/table-limits.ts';
import type { ServiceContext } from './service-context.ts';

type Parts = Pick<ServiceContext, 'replica' | 'config' | 'leadership'>;

/**
 * Proposes the limits that this master wants: lower ones at once, higher ones when a table is half full. To be called regularly, and
 * before a creation.
 */
export function sizeTables(context: Parts): void {
  const { tables, proposer } = context.replica;
  const { current } = tables.limits;
  const wanted = wantedLimits(context);
  if (areEqualSizes(wanted, current) || !context.leadership.current().leading) return;
  const { topicsMax, subscriptionGroupsMax } = wanted;
  const isLower = topicsMax < current.topicsMax || subscriptionGroupsMax < current.subscriptionGroupsMax;
  if (isLower || usageOf(context, current).some(({ used, max }) => used >= max / 2))
    proposer.propose({ type: 'resizeTables', topicsMax, subscriptionGroupsMax });
}

/** How full the tables are, by the limits that they can get under this master. */
export function tableCapacities(context: Parts): Capacity[] {
  return usageOf(context, wantedLimits(context));
}

/** Only a setting lowers a limit, so that a failover to a node with less memory refuses nothing that worked. */
function wantedLimits({ replica, config }: Parts): TableLimits {
  const { current } = replica.tables.limits;
  const { tableRows } = memoryPlanOf(config);
  return tableLimitsOf({
    topicsMax: config.limits.topicsMax || Math.max(current.topicsMax, tableRows),
    subscriptionGroupsMax:
      config.limits.subscriptionGroupsMax || Math.max(current.subscriptionGroupsMax, tableRows),
  });
}

function usageOf({ replica }: Parts, limits: TableLimits): Capacity[] {
  const { topics, groups, offsets, queueLocks, leases } = replica.tables;
  return [
    { kind: 'topics', used: topics.size, max: limits.topicsMax },
    { kind: 'groups', used: groups.size, max: limits.subscriptionGroupsMax },
    { kind: 'offset-rows', used: offsets.rowCount, max: limits.offsetRowsMax },
    { kind: 'locked-queues', used: queueLocks.count, max: limits.lockedQueuesMax },
    { kind: 'leased-queues', used: leases.queueCount, max: limits.leasedQueuesMax },
    { kind: 'lease-owners', used: leases.ownerCount, max: limits.leaseOwnersMax },
  ];
}
