import {
  AccessDeniedException,
  brokersOf,
  Gaps,
  NoResponseError,
  Users,
  type Administration,
  type TimeLimit,
} from '@ledgermq/client/internal';
import { atDeadline, listed, type Clock } from '@ledgermq/platform';

/** A group without a master holds a request for longer than a revocation should wait. */
const RESPONSE_MS = 2_000;

/**
 * Lists the broker groups of the cluster that do not have a change of a user yet. Those that do not respond are left out, because they
 * learn the users from the name servers.
 *
 * @param mayLockOut whether the change can end the access of this user. If that is the caller, a refusal shows that it is in force.
 */
export async function unmetUser(
  { cluster }: Administration,
  { name, mayLockOut }: { readonly name: string; readonly mayLockOut: boolean },
  isChanged: (users: Users) => Promise<boolean>,
): Promise<string[]> {
  const gaps = new Gaps(cluster, timeLimitOn(cluster.ports.clock));
  const brokers = await cluster.brokers();
  const answers = await gaps.fromBrokers(async (brokerName) => {
    // During a migration RocketMQ shares the name servers, but not the users.
    const sharesUsers = (await cluster.viewOf(brokerName)) !== null;
    const changed = await isChanged(new Users(cluster, [brokerName])).catch((error: unknown) => {
      if (!(error instanceof AccessDeniedException)) throw error;
      // Any other refusal comes from a cluster that does not know the caller.
      return mayLockOut && cluster.credentials?.accessKey === name ? true : null;
    });
    return { brokerName, sharesUsers, changed };
  }, brokers);
  gaps.requireSome(brokers);
  if (!answers.some(({ changed }) => changed === true)) return ['no broker group has the change'];
  const behind = brokersOf(answers.filter(({ sharesUsers, changed }) => sharesUsers && changed === false));
  const cause = 'only name servers of LedgerMQ that have the cluster secret pass it on';
  return behind.length === 0 ? [] : [`the change has not reached ${listed(behind)}; ${cause}`];
}

function timeLimitOn(clock: Clock): TimeLimit {
  return (_, answer) =>
    new Promise((resolve, reject) => {
      const late = (): void => reject(new NoResponseError('no response', { outcome: 'unavailable' }));
      void answer.then(resolve, reject).finally(atDeadline(clock, clock.monotonic() + RESPONSE_MS, late));
    });
}
