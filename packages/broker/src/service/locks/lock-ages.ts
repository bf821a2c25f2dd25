import type { LockedQueue } from '../../machine/tables/queue-lock-table.ts';
import type { Duty } from '../../replica/duties/duty.ts';
import type { ServiceContext } from '../common/service-context.ts';
import { changeOf } from './queue-lock-operations.ts';
import type { QueueLocks } from './queue-locks.ts';

/** An election prolongs an abandoned lock by up to this time, and by its own duration. */
const PERIOD_MS = 2_000;
const LOCKS_PER_TURN = 2_000;

/** Stores the ages of queue locks that may be abandoned, so that they end however often the master changes. */
export function lockAges({ replica, clock }: ServiceContext, locks: QueueLocks): Duty {
  // An age is proposed in the iteration in which it is read, so that it cannot follow a later renewal in the log.
  const store = (stored: readonly LockedQueue[]): void => {
    const now = clock.monotonic();
    const aged = stored.flatMap((lock) => {
      const ageMs = locks.age(lock, now);
      return ageMs === null ? [] : [{ ...lock, ageMs }];
    });
    const byClient = Map.groupBy(
      aged,
      (lock) => `${lock.ageMs}/${lock.group.length}/${lock.group}${lock.clientId}`,
    );
    for (const alike of byClient.values()) {
      const { group, clientId, ageMs } = alike[0]!;
      // A full disk refuses at once. Renewals then go on without the log.
      let proposed: readonly LockedQueue[] = alike;
      replica.proposer.propose({ ...changeOf('ageLocks', group, clientId, alike), ageMs }, ({ type }) => {
        if (type === 'refused') proposed = [];
      });
      for (const lock of proposed) locks.aged(lock);
    }
  };
  return {
    name: 'lock-ages',
    *work(run) {
      for (;;) {
        yield run.untilBeat(PERIOD_MS);
        const slice: LockedQueue[] = [];
        for (const lock of replica.queueLocks.all()) {
          if (slice.push(lock) < LOCKS_PER_TURN) continue;
          store(slice.splice(0));
          yield 0;
        }
        store(slice);
      }
    },
  };
}
