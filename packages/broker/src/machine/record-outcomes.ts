/** Result of applying one record. */
export const RecordFate = {
  STORED: 0,
  /** The same message was stored before; the position is that of the first record. */
  DUPLICATE: 1,
  /** The topic or queue did not exist. */
  TOPIC_MISSING: 2,
  /** A limit of the state machine was reached. */
  INVALID: 3,
  /** The record would begin a transaction, and too many are open. */
  TOO_MANY_TRANSACTIONS: 4,
  /** The record would commit a transaction that has ended already. */
  TRANSACTION_ENDED: 5,
  /** Another message had its deduplication key; the position is that of the other one. */
  KEY_KNOWN: 6,
  /** The command of its `Condition` has changed nothing. */
  CONDITION_FAILED: 7,
} as const;

export type RecordFate = (typeof RecordFate)[keyof typeof RecordFate];

const INITIAL_CAPACITY = 1024;

/**
 * Results of an entry's records, by position in the entry. The arrays are reused for every entry, so the results are
 * valid only until the next entry is applied.
 */
export class RecordOutcomes {
  #count = 0;
  #fates: Uint8Array = new Uint8Array(INITIAL_CAPACITY);
  #queueIds: Int32Array = new Int32Array(INITIAL_CAPACITY);
  #queueOffsets: Float64Array = new Float64Array(INITIAL_CAPACITY);
  #addresses: Float64Array = new Float64Array(INITIAL_CAPACITY);

  get count(): number {
    return this.#count;
  }

  fate(position: number): RecordFate {
    return (this.#fates[position] ?? RecordFate.INVALID) as RecordFate;
  }

  queueId(position: number): number {
    return this.#queueIds[position] ?? 0;
  }

  queueOffset(position: number): number {
    return this.#queueOffsets[position] ?? 0;
  }

  /** Log address of the record: RocketMQ's physical offset. */
  physicalOffset(position: number): number {
    return this.#addresses[position] ?? 0;
  }

  clear(): void {
    this.#count = 0;
  }

  add(fate: RecordFate, queueId: number, queueOffset: number, physicalOffset: number): void {
    const position = this.#count;
    if (position === this.#fates.length) this.#grow();
    this.#fates[position] = fate;
    this.#queueIds[position] = queueId;
    this.#queueOffsets[position] = queueOffset;
    this.#addresses[position] = physicalOffset;
    this.#count = position + 1;
  }

  /** The size of an entry limits the number of its records. */
  #grow(): void {
    const capacity = this.#fates.length * 2;
    const fates = new Uint8Array(capacity);
    fates.set(this.#fates);
    this.#fates = fates;
    const queueIds = new Int32Array(capacity);
    queueIds.set(this.#queueIds);
    this.#queueIds = queueIds;
    const queueOffsets = new Float64Array(capacity);
    queueOffsets.set(this.#queueOffsets);
    this.#queueOffsets = queueOffsets;
    const addresses = new Float64Array(capacity);
    addresses.set(this.#addresses);
    this.#addresses = addresses;
  }
}
