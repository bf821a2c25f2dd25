import type { KeyChain } from './key-chain.ts';
import type { KeyIndexFile } from './key-index-file.ts';

/** Limit of an entry's time value; it also stands for any value beyond the limit. */
export const SECONDS_MIN: number = -(2 ** 31);
export const SECONDS_MAX: number = 2 ** 31 - 1;

/** What a read from a file counts as, in steps of a turn, because it may wait for the disk. */
export const READ_STEPS = 128;

/** Which messages to find. */
export interface KeyQuery {
  /** `hashKeyOfTopic` of topic and key. */
  readonly hash: number;
  /** Store times in ms, inclusive. The index has a resolution of one second; `accept` checks the exact time. */
  readonly begin: number;
  readonly end: number;
  /** At most KEY_QUERY_COUNT_MAX. */
  readonly countMax: number;
  /** Messages below this log address have been deleted. */
  readonly startAddress: number;
  /** Messages from this log address on are passed over, at no cost in steps. Default: none. */
  readonly before?: number | undefined;
  /** Selects entries by their label. Default: all. */
  readonly hasLabel?: ((label: number) => boolean) | undefined;
  /** Default: `queryStepsMax`. */
  readonly stepsMax?: number;
}

/** A query in progress, from the newest file to the oldest. */
export interface KeySearch {
  readonly query: KeyQuery;
  readonly found: number[];
  accept: (address: number) => boolean;
  /**
   * Position of the interruption: the file, and the number of the next entry, counted from 1; null for the first entry of
   * its slot.
   */
  place: { readonly file: number; readonly entry: number | null } | null;
  /** Steps after which the query is interrupted. */
  stepsInTurn: number;
  stepsLeft: number;
  /** The last candidate: a message may have several keys with the same hash. */
  lastAddress: number;
  /** The address of the entry at which the steps were used up. Absent until then. */
  stoppedAt?: number;
}

/** Follows the chain of a slot, starting at its newest entry (counted from 1), and collects accepted entries. */
export function searchKeyFile(file: KeyIndexFile, newest: number, chain: KeyChain, search: KeySearch): void {
  const { query, accept, found } = search;
  const { before = Infinity } = query;
  const first = search.place?.entry ?? newest;
  search.place = null;
  for (let number = first; number > 0 && search.stepsLeft > 0 && found.length < query.countMax;) {
    if (search.stepsInTurn <= 0) {
      search.place = { file: file.number, entry: number };
      return;
    }
    search.stepsInTurn -= chain.holds(number - 1) ? 1 : READ_STEPS;
    const { hash, address, label, seconds, previous } = chain.at(number - 1);
    if (address < query.startAddress) return;
    number = previous;
    if (address >= before) continue;
    search.stepsLeft -= 1;
    if (search.stepsLeft === 0) search.stoppedAt = address;
    if (hash !== query.hash || address === search.lastAddress) continue;
    if (!mayLieWithin(file.baseTime, seconds, query) || query.hasLabel?.(label) === false) continue;
    search.lastAddress = address;
    if (accept(address)) found.push(address);
  }
}

function mayLieWithin(baseTime: number, seconds: number, { begin, end }: KeyQuery): boolean {
  const from = baseTime + seconds * 1000;
  return (seconds === SECONDS_MIN || from <= end) && (seconds === SECONDS_MAX || from + 1000 > begin);
}
