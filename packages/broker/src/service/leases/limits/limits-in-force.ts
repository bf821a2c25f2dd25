import { limitsIn, type LimitsInForce } from '@ledgermq/protocol';
import { visitHeld } from '../../../machine/tables/leases/held-rows.ts';
import type { GroupPort } from '../../../replica/group-port.ts';
import { hashOf } from '../../keys/key-cache.ts';

/** The limits of a group in a topic, with the number of its messages in flight. Null if the group has no limits there. */
export function limitsInForce(replica: GroupPort, group: string, topic: string): LimitsInForce | null {
  const limits = limitsIn(replica.groups.get(group), topic);
  if (limits === null) return null;
  const now = replica.timers.now();
  let held = 0;
  visitHeld(replica.tables.leases, { group, topic, retryKey: hashOf(topic) }, ({ rows }, slot) => {
    if (rows.visibleAt(slot) > now) held += 1;
  });
  return { ...limits, held };
}
