import { SysFlag } from '@ledgermq/protocol';
import { LRUCache } from 'lru-cache';
import type { Caller } from '../../common/caller.ts';
import type { SentMessage } from '../sent-message.ts';

const RETRIES_MAX = 32_768;
const KEY_CHARACTERS_MAX = 64;
const HAS_OWN_KEY = SysFlag.UNIQ_KEY_PER_SEND | SysFlag.UNIQ_KEY_PER_CLIENT;

interface Retry {
  /** Orders the attempts of one send, and is at least the number of earlier ones. */
  readonly rank: number;
  /** Limited by the rank, so that a send that is still wanted gets through. */
  overtaken: number;
}

/**
 * Finds attempts that arrive after their retry, which the window may have forgotten by then. Only retries take room here, so other
 * sends displace nothing. Born timestamps only identify sends, and are compared with no clock.
 */
export class HeldUpSends {
  readonly #retries = new LRUCache<string, Retry>({ maxSize: RETRIES_MAX, sizeCalculation: () => 1 });
  /** Saves later sends the lookup. */
  #latestBorn = -Infinity;

  /** Must be called for each request. @param uniqKey of its first message */
  isOvertaken({ sysFlag, bornTimestamp }: SentMessage, uniqKey: string, caller: Caller): boolean {
    if ((sysFlag & HAS_OWN_KEY) === 0 || !caller.clientWaits) return false;
    const rank = 2 * (caller.earlierAttempts ?? 0) + Number(caller.repeated === true);
    if (rank === 0 && bornTimestamp > this.#latestBorn) return false;
    const id = `${bornTimestamp} ${uniqKey.slice(-KEY_CHARACTERS_MAX)}`;
    const retry = this.#retries.get(id);
    if (rank > (retry?.rank ?? 0)) {
      this.#retries.set(id, { rank, overtaken: 0 });
      this.#latestBorn = Math.max(this.#latestBorn, bornTimestamp);
    }
    if (retry === undefined || rank >= retry.rank) return false;
    retry.overtaken += 1;
    return retry.overtaken <= retry.rank;
  }
}
