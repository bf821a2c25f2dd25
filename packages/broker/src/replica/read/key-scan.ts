import { Turns, type TurnClock } from '@ledgermq/platform';
import { locateRecord, readRecord, recordStoreTimestamp, SystemTopic } from '@ledgermq/protocol';
import { hashKeyOfAllTopics, type KeySearch } from '@ledgermq/store';
import { destinationOf } from '../../machine/incarnation.ts';
import { FETCHES_MAX } from '../read-ports.ts';
import type { KeyScanLookup, KeyScanResult, QueueReader, RecordReader } from '../read-ports.ts';
import { KeySeed } from './entry-keys.ts';
import type { KeyIndexer } from './key-indexer.ts';
import { labelOfTopic, WAITING_LABEL } from './key-labels.ts';
import { RecordKeys } from './record-keys.ts';

/** Limits of one scan: the entries of the index that it examines, and the messages and bytes that it reads. */
const STEPS_MAX = 262_144;
const READS_MAX = 1_024;
const READ_BYTES_MAX = 32 * 1024 * 1024;
/** Candidates that are taken from the index, and fetched from disk, together. */
const CANDIDATES_AT_ONCE = 8;

export interface ScanPorts {
  readonly indexer: Pick<KeyIndexer, 'beginSearch' | 'search' | 'catchUp' | 'identity' | 'isTrimmed'>;
  readonly records: Pick<RecordReader, 'readRecord'> & Pick<QueueReader, 'fetch'>;
  readonly clock: TurnClock;
}

const keys = new RecordKeys();

/** One search in all topics. It follows a single chain of the index, in short turns, and says where it has stopped. */
export class KeyScan {
  readonly #ports: ScanPorts;
  readonly #lookup: KeyScanLookup;
  readonly #key: Buffer;
  readonly #done: (found: KeyScanResult | null) => void;
  readonly #hits: { readonly address: number; readonly record: Buffer }[] = [];
  /** Candidates that are still to be read, the last in the log first. */
  readonly #candidates: number[] = [];
  #index: unknown = null;
  #hasWalked = false;
  #gap: KeyScanResult['gap'] = null;
  /** For the first candidate. */
  #fetches = 0;
  #reads = 0;
  #readBytes = 0;
  #hitBytes = 0;

  constructor(ports: ScanPorts, lookup: KeyScanLookup, done: (found: KeyScanResult | null) => void) {
    this.#ports = ports;
    this.#lookup = lookup;
    this.#key = Buffer.from(lookup.key);
    this.#done = done;
  }

  start(): void {
    const { indexer } = this.#ports;
    const {
      isInput = false,
      waitingOnly = false,
      begin = 0,
      end = Number.MAX_SAFE_INTEGER,
      before,
    } = this.#lookup;
    const seed = isInput ? KeySeed.INPUT : waitingOnly ? KeySeed.WAITING : KeySeed.KEY;
    const hash = hashKeyOfAllTopics(seed, this.#key, 0, this.#key.length);
    const query = { hash, begin, end, before, hasLabel: labelFilter(this.#lookup), stepsMax: STEPS_MAX };
    indexer.catchUp((isCurrent) => {
      if (!isCurrent) this.#gap = 'building';
      this.#index = indexer.identity;
      const walk = indexer.beginSearch({ ...query, countMax: 1 });
      if (walk === null) this.#done(null);
      else this.#turn(walk);
    });
  }

  #turn(walk: KeySearch): void {
    const { indexer, records, clock } = this.#ports;
    const turns = new Turns(clock);
    do {
      const [address] = this.#candidates;
      if (address === undefined && this.#hasWalked) return this.#end(nextAfter(walk));
      if (address === undefined) {
        if (indexer.identity !== this.#index || !this.#walk(walk)) return this.#done(null);
        continue;
      }
      if (this.#isFull) return this.#end(address + 1);
      const record = this.#read(address);
      if (record === 'cold' && this.#fetches < FETCHES_MAX) {
        // Only the last-loaded record is certain to stay in memory.
        const wanted = this.#fetches === 0 ? [...this.#candidates] : [address];
        this.#fetches += 1;
        return records.fetch(wanted, () => this.#turn(walk));
      }
      this.#candidates.shift();
      this.#fetches = 0;
      this.#reads += 1;
      if (record === 'cold') this.#gap ??= 'unreadable';
      else if (record !== null) this.#judge(address, record);
    } while (!turns.isOver);
    clock.immediate(() => this.#turn(walk));
  }

  get #isFull(): boolean {
    const { countMax, bytesMax } = this.#lookup;
    if (this.#reads >= READS_MAX || this.#readBytes >= READ_BYTES_MAX) return true;
    return this.#hits.length >= countMax || (this.#hits.length > 0 && this.#hitBytes >= bytesMax);
  }

  /** Takes further candidates. False if the index has failed. */
  #walk(walk: KeySearch): boolean {
    const ended = this.#ports.indexer.search(walk, (address) => {
      if (this.#candidates.push(address) >= CANDIDATES_AT_ONCE) walk.stepsInTurn = 0;
      return false;
    });
    this.#hasWalked = ended === true;
    return ended !== null;
  }

  #read(address: number): Buffer | 'cold' | null {
    try {
      return this.#ports.records.readRecord(address);
    } catch {
      // The log and the queues report and repair their own damage.
      this.#gap ??= 'unreadable';
      return null;
    }
  }

  #judge(address: number, stored: Buffer): void {
    const { isInput = false, begin = 0, end = Infinity, topic, accepts } = this.#lookup;
    this.#readBytes += stored.length;
    const outer = readRecord(stored, 0);
    const record = outer.topic === SystemTopic.LEASED ? outer.body : stored;
    const parts = locateRecord(record, 0);
    const storedAt = recordStoreTimestamp(record, 0);
    if (storedAt < begin || storedAt > end) return;
    const storedIn = record.toString('utf8', parts.topicAt, parts.topicAt + parts.topicBytes);
    if (topic !== undefined && destinationOf(storedIn, record, parts) !== topic) return;
    keys.scan(record, parts.propertiesAt, parts.propertiesBytes);
    const hasKey = isInput
      ? record.subarray(keys.inputAt, keys.inputAt + keys.inputBytes).equals(this.#key)
      : keys.includesOwn(record, this.#key);
    if (!hasKey || !accepts(record)) return;
    this.#hits.push({ address, record });
    this.#hitBytes += record.length;
  }

  #end(next: number | null): void {
    const gap = this.#gap ?? (next === null && this.#ports.indexer.isTrimmed ? 'trimmed' : null);
    this.#done({ hits: this.#hits, next, gap });
  }
}

/** The walk may have stopped between two keys of one message, so that one is examined again unless it was a candidate. */
function nextAfter({ stoppedAt, lastAddress }: KeySearch): number | null {
  if (stoppedAt === undefined) return null;
  return stoppedAt === lastAddress ? stoppedAt : stoppedAt + 1;
}

function labelFilter({
  topic,
  hasTopicLabel,
  waitingOnly = false,
}: KeyScanLookup): (label: number) => boolean {
  const only = topic === undefined ? null : labelOfTopic(topic);
  return (label) => {
    const ofTopic = label % WAITING_LABEL;
    if ((waitingOnly && label === ofTopic) || (only !== null && ofTopic !== only)) return false;
    return hasTopicLabel?.(ofTopic) ?? true;
  };
}
