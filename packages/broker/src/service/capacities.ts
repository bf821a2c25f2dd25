import { nearlyFull, type Capacity } from '@ledgermq/protocol';
import { machineLimits } from '../machine/machine-limits.ts';
import { tableCapacities } from './common/table-sizing.ts';
import type { GroupService } from './group-service.ts';

/** The limits of this replica that are nearly reached. Only a master reports those of the replicated tables. */
export function nearlyFullCapacities({ context, clients, limits }: GroupService): Capacity[] {
  const { memberships, mostOfOneOwner } = clients;
  const ofReplica: Capacity[] = [
    { kind: 'memberships', used: memberships, max: limits.clientsMax },
    {
      kind: 'owner-memberships',
      used: mostOfOneOwner,
      max: Math.floor((limits.clientsMax - memberships + mostOfOneOwner) / 2),
    },
  ];
  if (!context.leadership.current().leading) return nearlyFull(ofReplica);
  const queues = context.replica.tables.topics.queueCount(true);
  return nearlyFull([
    ...tableCapacities(context),
    { kind: 'queues', used: queues, max: machineLimits.queuesMax },
    ...ofReplica,
  ]);
}
