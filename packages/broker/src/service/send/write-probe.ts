import type { Clock } from '@ledgermq/platform';
import type { MessageCounters } from '../../metrics/message-counters.ts';
import type { GroupPort } from '../../replica/group-port.ts';

/** A commit that takes longer shows slow or hung disks. */
const HEALTHY_MS_MAX = 1_000;

/**
 * Tests whether a broker group stores sends promptly, by committing an empty entry. A worker asks this after a send of its handler has
 * timed out, to tell an outage from a send that can never succeed. Concurrent callers share one entry.
 */
export class WriteProbe {
  readonly #group: Pick<GroupPort, 'proposer'>;
  readonly #counters: Pick<MessageCounters, 'sendWaits'>;
  readonly #clock: Pick<Clock, 'monotonic'>;
  #running: Promise<boolean> | null = null;

  constructor(
    group: Pick<GroupPort, 'proposer'>,
    counters: Pick<MessageCounters, 'sendWaits'>,
    clock: Pick<Clock, 'monotonic'>,
  ) {
    this.#group = group;
    this.#counters = counters;
    this.#clock = clock;
  }

  /** Resolves to false if the entry was slow or has failed, or if the master refuses sends for overload. Never rejects. */
  check(): Promise<boolean> {
    return (this.#running ??= this.#commit().finally(() => (this.#running = null)));
  }

  #commit(): Promise<boolean> {
    const from = this.#clock.monotonic();
    return new Promise((resolve) => {
      this.#group.proposer.propose({ type: 'commitOffsets', commits: [], force: false }, ({ type }) => {
        const now = this.#clock.monotonic();
        resolve(
          type === 'applied' && now - from < HEALTHY_MS_MAX && !this.#counters.sendWaits.isRefusing(now),
        );
      });
    });
  }
}
