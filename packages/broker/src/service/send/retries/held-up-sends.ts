import { SysFlag } from '@ledgermq/protocol';
import { LRUCache } from 'lru-cache';
import type { GroupPort } from '../../../replica/group-port.ts';
import type { Caller } from '../../common/caller.ts';
import type { SentMessage } from '../sent-message.ts';

const DETOURS_MAX = 10_000;

/**
 * Finds attempts of `@ledgermq/client` that were held up for so long that the window may have forgotten their retry. Their age depends
 * on the client's clock, so a send that is still wanted always has a way: directly to the master.
 */
export class HeldUpSends {
  readonly #replica: Pick<GroupPort, 'tables'>;
  /** By born timestamp and topic, the number of sends that came through another replica. Their first attempts may follow. */
  readonly #detours = new LRUCache<string, number>({ maxSize: DETOURS_MAX, sizeCalculation: () => 1 });

  constructor(replica: Pick<GroupPort, 'tables'>) {
    this.#replica = replica;
  }

  /** Must be called once for each request. */
  refuses({ sysFlag, bornTimestamp, topic }: SentMessage, { clientWaits, forwardedFor }: Caller): boolean {
    if (forwardedFor === null && this.#detours.size === 0) return false;
    if ((sysFlag & SysFlag.UNIQ_KEY_PER_SEND) === 0 || !clientWaits) return false;
    const isOld = bornTimestamp <= this.#replica.tables.windowSize.overflowedTo;
    if (forwardedFor === null && !isOld) return false;
    const id = `${bornTimestamp} ${topic}`;
    const detours = this.#detours.get(id) ?? 0;
    if (forwardedFor !== null) {
      if (!isOld) this.#detours.set(id, detours + 1);
      return isOld;
    }
    if (detours > 0) this.#detours.set(id, detours - 1);
    return detours > 0;
  }
}
