import type { Buffer } from 'node:buffer';

// Reading messages from a replica.

/**
 * Maximum number of fetches for one read. One is usually enough, but the data can be evicted from memory before it is
 * read.
 */
export const FETCHES_MAX = 4;

/** First and next offset of a queue. */
export interface QueueBounds {
  readonly minOffset: number;
  readonly maxOffset: number;
}

/** Selects the messages for a consumer, in two steps, so that most messages need not be read. */
export interface MessageFilter {
  /** First step, by the low 32 bits of the tag's hash code, signed. False is final. */
  mayMatch(tagsCode: number): boolean;
  /** Whether messages that pass the first step need the second one. */
  readonly needsRecord: boolean;
  /** Second step, by the stored record at `at` in `source`. */
  matches(source: Buffer, at: number, bytes: number): boolean;
  /** Upper estimate of the time spent in the second step so far, ns. */
  readonly work: number;
  /** Whether the second step can take milliseconds for the messages of one response. */
  readonly costly: boolean;
  /** Approximate memory of the filter. */
  readonly bytes: number;
}

export interface ReadLimits {
  readonly countMax: number;
  readonly bytesMax: number;
  /** Null accepts all messages. */
  readonly filter: MessageFilter | null;
  /** The offsets that may be returned. Default: all. */
  readonly only?: ReadonlySet<number>;
  /** The offset at which the read ends at the latest. Default: the end of the queue. */
  readonly end?: number;
  /** Whether deleted dead letters are included, and nothing counts as delivered. Default: false. */
  readonly asStored?: boolean;
}

export type QueueRead =
  | {
      readonly type: 'found';
      /** Total size of the records. */
      readonly bytes: number;
      /** Bytes of these records that are older than the tail cache. */
      readonly coldBytes: number;
      readonly count: number;
      readonly nextBeginOffset: number;
      /** Copies the records to `target` at `at`. Must be called in the event-loop iteration in which they were read. */
      copyTo(target: Buffer, at: number): void;
    }
  | {
      /** The first message is not in memory. It must be fetched and the queue read again. */
      readonly type: 'cold';
      /** Expected size of the response. */
      readonly bytes: number;
      /** Log addresses to fetch, starting with the first message. */
      readonly addresses: readonly number[];
      /** Of the records at these addresses. */
      readonly sizes?: readonly number[];
    }
  | { readonly type: 'none-matched'; readonly nextBeginOffset: number }
  | { readonly type: 'gone'; readonly nextBeginOffset: number };

/** Where a message of a queue is in the log. */
export interface QueueEntry {
  /** Of its record, or of the copy if it was relocated. */
  readonly address: number;
  /** Where it was stored first. This is part of its id, and ascends along the queue. */
  readonly physicalOffset: number;
  readonly bytes: number;
  /** Low 32 bits of the hash of its tag, signed. */
  readonly tagsCode: number;
}

export interface QueueReader {
  /** Null for a queue that has never received a message. Expired messages that are still in the log are left out by default. */
  bounds(topic: string, queueId: number, withExpired?: boolean): QueueBounds | null;
  /** Reads messages from `fromOffset`, which must be within the bounds, up to the first one that is not in memory. */
  read(topic: string, queueId: number, fromOffset: number, limits: ReadLimits): QueueRead;
  /** Index entries from `fromOffset` on; fewer at the end of the queue. */
  entries(topic: string, queueId: number, fromOffset: number, count: number): readonly QueueEntry[];
  /** The offset up to which the addresses of the entries from this offset on ascend; Infinity unless messages were relocated. */
  ascendsTo(topic: string, queueId: number, offset: number): number;
  /**
   * Loads log data into memory. `done` is called once, possibly before this method returns. Afterwards the data at the
   * last-loaded address is in memory, unless it has been evicted again.
   *
   * @param sizes of the records, which lets scattered ones be read alone
   */
  fetch(addresses: readonly number[], done: (error: Error | null) => void, sizes?: readonly number[]): void;
}

export interface TimeReader {
  /** Offset of the message stored at `timestamp`, limited to the bounds of the queue. */
  findOffsetByTime(topic: string, queueId: number, timestamp: number, boundary: 'LOWER' | 'UPPER'): number;
  /** Offset of the first message whose physical offset is at least this log address. */
  findOffsetByAddress(topic: string, queueId: number, address: number): number;
  /** Store time of a message, ms; null if the queue does not contain the offset. */
  storeTimestampAt(topic: string, queueId: number, offset: number): number | null;
}

export interface RecordReader {
  /**
   * Returns the record that starts at a log address, or did before its relocation, with its offset fields filled in. Null if there is none; `cold` if
   * it is not in memory and must be fetched first.
   */
  readRecord(physicalOffset: number): Buffer | 'cold' | null;
  /** Like `readRecord`, but reads from a file if necessary. Blocks the event loop, so use it only for rare requests. */
  readStoredRecord(physicalOffset: number): Buffer | null;
  /** What the log has in place of the queue offset of a record that `readStoredRecord` has just returned. */
  readStamp?(physicalOffset: number): number;
}

/** A search for messages of a topic by key. */
export interface KeyLookup {
  readonly topic: string;
  /** A UNIQ_KEY, or one of the words in KEYS. */
  readonly key: string;
  readonly uniqKeyOnly: boolean;
  /** Range of store times, ms, both included. */
  readonly begin: number;
  readonly end: number;
  /** Messages before this log address are left out. Default: 0. */
  readonly fromAddress?: number;
  /** Selects further messages to leave out. */
  readonly isHidden?: (record: Buffer) => boolean;
  /** Called with the log address of each candidate that is no stored message, such as one of a deleted topic. */
  readonly onUnreadable?: (address: number) => void;
  readonly countMax: number;
  /** The first message is returned even if it exceeds the limit. */
  readonly bytesMax: number;
}

export interface KeyLookupResult {
  /** The newest matching records, in log order. */
  readonly records: readonly Buffer[];
  /** Store time and log address of the last indexed message. */
  readonly lastTimestamp: number;
  readonly lastPhysicalOffset: number;
  /** The index is too far behind the log to catch up for this search, so messages may be missing. Default: false. */
  readonly isBuilding?: boolean;
}

/** A search in all topics, for a word in KEYS, a sharding key or a deduplication key. It also finds messages that wait. */
export interface KeyScanLookup {
  readonly key: string;
  /** The key is the id of an input, and the outputs of its steps are wanted. Default: false. */
  readonly isInput?: boolean;
  /** Only messages that are in this topic, or wait for it. Default: all. */
  readonly topic?: string;
  /** Spares the reading of most messages that `accepts` would refuse; see `labelOfTopic`. Default: all. */
  readonly hasTopicLabel?: ((label: number) => boolean) | undefined;
  /** Only delayed and half messages, whether or not they still wait. Default: false. */
  readonly waitingOnly?: boolean;
  /** The `next` of an earlier result. Default: the search begins at the end of the log. */
  readonly before?: number | undefined;
  /** Range of store times, ms, both included. Default: no limit. */
  readonly begin?: number | undefined;
  readonly end?: number | undefined;
  readonly accepts: (record: Buffer) => boolean;
  readonly countMax: number;
  /** The last message may exceed the limit. */
  readonly bytesMax: number;
}

export interface KeyScanResult {
  /** The last in the log first. The address is that of the copy if the message was relocated. */
  readonly hits: readonly { readonly address: number; readonly record: Buffer }[];
  /** The `before` with which to continue, even if there are no hits; null if the search has ended. */
  readonly next: number | null;
  /** Why messages may be missing: the index lacks the end of the log or its start, or a message could not be read. */
  readonly gap: 'building' | 'trimmed' | 'unreadable' | null;
}

export interface KeyReader {
  /** Calls `done` once, with null if there is no index or too many searches wait. One call does a limited amount of work. */
  scan(lookup: KeyScanLookup, done: (found: KeyScanResult | null) => void): void;
  /**
   * Calls `done` once. The result is null if there is no index. If the index has not covered all applied entries yet,
   * `done` is called some event-loop iterations later, otherwise before this method returns.
   */
  findByKey(lookup: KeyLookup, done: (found: KeyLookupResult | null) => void): void;
}
