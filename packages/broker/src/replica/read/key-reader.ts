import { Turns, type TurnClock } from '@ledgermq/platform';
import { locateRecord, recordPhysicalOffset, recordStoreTimestamp } from '@ledgermq/protocol';
import { hashKeyOfTopic, hashTopic, type KeySearch } from '@ledgermq/store';
import type { KeyLookup, KeyLookupResult, KeyReader, QueueReader, RecordReader } from '../group-port.ts';
import type { KeyIndexer } from './key-indexer.ts';
import { KeyScan, type ScanPorts } from './key-scan.ts';
import { RecordKeys } from './record-keys.ts';
import { FETCHES_MAX, type KeyScanLookup, type KeyScanResult } from '../read-ports.ts';

/** Limit of concurrent searches. Each one may hold the messages found so far in memory. */
const SEARCHES_MAX = 4;
/** Limit of waiting searches. Further ones are rejected. */
const WAITING_MAX = 1_000;
/** Size of the messages read in one event-loop iteration. */
const BYTES_PER_TURN = 8 * 1024 * 1024;
/** Number of messages fetched from disk together. */
const FETCHED_MAX = 8;
/**
 * Limit of messages read by one search, including those whose key only has the same hash. Then the search ends with
 * what it has found.
 */
const CANDIDATES_MAX = 1_024;
/** A separate limit for records that are no messages. The duplicates of a message have its keys, and are newer. */
const UNSTORED_MAX = 16_384;

type Done = (found: KeyLookupResult | null) => void;
type Indexer = ScanPorts['indexer'] & Pick<KeyIndexer, 'last'>;

/** Runs a few searches at a time. */
class SearchQueue {
  #searching = 0;
  readonly #waiting: (() => void)[] = [];
  readonly #clock: TurnClock;

  constructor(clock: TurnClock) {
    this.#clock = clock;
  }

  run<Found>(
    search: (end: (found: Found | null) => void) => void,
    done: (found: Found | null) => void,
  ): void {
    const begin = (): void => {
      search((found) => {
        // The next one takes over the place. It begins in another iteration, because each search may use up one.
        const next = this.#waiting.shift();
        if (next === undefined) this.#searching -= 1;
        else this.#clock.immediate(next);
        done(found);
      });
    };
    if (this.#searching < SEARCHES_MAX) {
      this.#searching += 1;
      begin();
    } else if (this.#waiting.length < WAITING_MAX) this.#waiting.push(begin);
    else done(null);
  }
}

/** Finds messages by key. The key index returns candidates, which are verified by reading their records. */
export class IndexedKeyReader implements KeyReader {
  readonly #indexer: Indexer;
  readonly #records: Pick<RecordReader, 'readRecord'> & Pick<QueueReader, 'fetch'>;
  readonly #clock: TurnClock;
  readonly #keys: RecordKeys = new RecordKeys();
  readonly #searches: SearchQueue;
  /** Apart from the others, so that the scans of a frequent key do not delay them. */
  readonly #scans: SearchQueue;

  constructor(
    indexer: Indexer,
    records: Pick<RecordReader, 'readRecord'> & Pick<QueueReader, 'fetch'>,
    clock: TurnClock,
  ) {
    this.#indexer = indexer;
    this.#records = records;
    this.#clock = clock;
    this.#searches = new SearchQueue(clock);
    this.#scans = new SearchQueue(clock);
  }

  findByKey(lookup: KeyLookup, done: Done): void {
    const search = (end: Done): void =>
      this.#indexer.catchUp((isCurrent) =>
        this.#look(new Search(lookup), (found) => end(found && { ...found, isBuilding: !isCurrent })),
      );
    this.#searches.run((end) => this.#overRebuild(search, end), done);
  }

  scan(lookup: KeyScanLookup, done: (found: KeyScanResult | null) => void): void {
    const ports = { indexer: this.#indexer, records: this.#records, clock: this.#clock };
    const scan = (end: typeof done): void => new KeyScan(ports, lookup, end).start();
    this.#scans.run((end) => this.#overRebuild(scan, end), done);
  }

  /** A search that meets damage makes the index begin again, and is then repeated once in the new one. */
  #overRebuild<Found>(
    search: (end: (found: Found | null) => void) => void,
    done: (found: Found | null) => void,
  ): void {
    const { identity } = this.#indexer;
    search((found) => (found === null && this.#indexer.identity !== identity ? search(done) : done(found)));
  }

  /**
   * Checks the candidates, newest first, up to the first ones that are not in memory. These are fetched, then the
   * search restarts and skips the candidates it has already checked. A long search takes several event-loop iterations.
   */
  #look(search: Search, done: Done): void {
    const { lookup } = search;
    const missing: number[] = [];
    let bytesLeft = BYTES_PER_TURN;
    const turns = new Turns(this.#clock);
    const { hash } = search;
    const { begin, end, countMax, fromAddress = 0 } = lookup;
    const walk = search.walk ?? this.#indexer.beginSearch({ hash, begin, end, countMax });
    search.walk = null;
    const ended =
      walk === null
        ? null
        : this.#indexer.search(walk, (address) => {
            if (address < fromAddress) return false;
            const judged = search.judged.get(address);
            if (judged !== undefined) return judged;
            if (search.full || bytesLeft <= 0 || missing.length === FETCHED_MAX) return false;
            const record = search.takeFetched(address) ?? this.#records.readRecord(address);
            if (record === 'cold') missing.push(address);
            // Results are in log order, so later candidates have to wait for this one.
            if (record === 'cold' || missing.length > 0) return false;
            if (record === null) lookup.onUnreadable?.(address);
            // Reading a record searches its queue, which may wait for the disk.
            if (turns.isOver) walk.stepsInTurn = 0;
            bytesLeft -= record?.length ?? 0;
            return search.judge(address, record, record !== null && this.#matches(record, search));
          });
    if (ended === null) {
      done(null);
    } else if (!ended && !search.full && missing.length === 0 && bytesLeft > 0) {
      search.walk = walk;
      this.#clock.immediate(() => this.#look(search, done));
    } else if (search.full || (missing.length === 0 && bytesLeft > 0)) {
      const { timestamp, address } = this.#indexer.last;
      const records = search.records.sort((a, b) => recordPhysicalOffset(a, 0) - recordPhysicalOffset(b, 0));
      done({ records, lastTimestamp: timestamp, lastPhysicalOffset: address });
    } else if (missing.length === 0) {
      this.#clock.immediate(() => this.#look(search, done));
    } else {
      const wanted = search.toFetch(missing);
      this.#records.fetch(wanted, (error) => {
        // A record that cannot be read is treated as not found.
        if (error !== null) for (const address of wanted) search.judged.set(address, false);
        else this.#keepFirst(search, wanted[0] ?? -1);
        this.#look(search, done);
      });
    }
  }

  /** The search may need several iterations to return to this record. Other readers could evict it each time, and it would be given up. */
  #keepFirst(search: Search, address: number): void {
    try {
      const record = this.#records.readRecord(address);
      if (record !== null && record !== 'cold') search.fetched = { address, record };
    } catch {
      // The search meets the same error when it reads the record, and the indexer handles it.
    }
  }

  #matches(record: Buffer, { lookup, topic, key, records }: Search): boolean {
    const { begin, end, uniqKeyOnly, fromAddress = 0 } = lookup;
    // A relocated message is in the index with each of its copies.
    const origin = recordPhysicalOffset(record, 0);
    if (origin < fromAddress || records.some((one) => recordPhysicalOffset(one, 0) === origin)) return false;
    const { topicAt, topicBytes, propertiesAt, propertiesBytes } = locateRecord(record, 0);
    const storeTimestamp = recordStoreTimestamp(record, 0);
    if (storeTimestamp < begin || storeTimestamp > end) return false;
    if (!record.subarray(topicAt, topicAt + topicBytes).equals(topic)) return false;
    this.#keys.scan(record, propertiesAt, propertiesBytes);
    return this.#keys.includes(record, key, uniqKeyOnly) && lookup.isHidden?.(record) !== true;
  }
}

/** State of one search. */
class Search {
  readonly lookup: KeyLookup;
  readonly topic: Buffer;
  readonly key: Buffer;
  readonly hash: number;
  /** Whether each message matches, by log address. */
  readonly judged: Map<number, boolean> = new Map();
  /** Matching records, the last in the log first. */
  readonly records: Buffer[] = [];
  #fetchedLast = -1;
  #fetches = 0;
  #bytes = 0;
  #unstored = 0;
  /** Whether a limit has been reached. */
  full = false;
  /** Position at which to continue; null to start from the beginning. */
  walk: KeySearch | null = null;
  /** The next record to check, as it was read when its fetch ended. */
  fetched: { readonly address: number; readonly record: Buffer } | null = null;

  constructor(lookup: KeyLookup) {
    this.lookup = lookup;
    this.topic = Buffer.from(lookup.topic);
    this.key = Buffer.from(lookup.key);
    this.hash = hashKeyOfTopic(hashTopic(this.topic, 0, this.topic.length), this.key, 0, this.key.length);
  }

  takeFetched(address: number): Buffer | undefined {
    const { fetched } = this;
    if (fetched?.address !== address) return undefined;
    this.fetched = null;
    return fetched.record;
  }

  judge(address: number, record: Buffer | null, matches: boolean): boolean {
    if (record !== null && matches) {
      // The result must have no gaps: an older, smaller message must not take the place of this one.
      this.full = this.records.length > 0 && this.#bytes + record.length > this.lookup.bytesMax;
      if (this.full) return false;
      this.#bytes += record.length;
      this.records.push(record);
    }
    this.judged.set(address, matches);
    if (record === null) this.#unstored += 1;
    this.full ||= this.judged.size - this.#unstored >= CANDIDATES_MAX || this.#unstored >= UNSTORED_MAX;
    return matches;
  }

  /**
   * Returns the addresses to fetch next. Only the last-loaded record is certain to stay in memory, so a record that was
   * evicted is fetched again alone.
   */
  toFetch(missing: readonly number[]): readonly number[] {
    const [next = -1] = missing;
    if (next !== this.#fetchedLast) {
      this.#fetchedLast = next;
      this.#fetches = 0;
      return missing;
    }
    this.#fetches += 1;
    if (this.#fetches === FETCHES_MAX) this.judged.set(next, false);
    return [next];
  }
}
