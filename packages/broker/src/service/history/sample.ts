import type { TrafficFigures } from '@ledgermq/protocol';
import { WorstRows } from '../../metrics/worst-rows.ts';

/** One incarnation of a topic, or of a consumer group in a topic. Samples know it by its id. */
export class Series {
  readonly id: number;
  readonly incarnation: number;
  /** These three are numbers of samples. */
  readonly firstSample: number;
  lastSample = -1;
  /** The last sample that had no room for it. */
  droppedFrom = -1;
  /** Its counters at `lastSample`; NaN before the first. */
  stored: number = NaN;
  consumed: number = NaN;

  constructor(id: number, incarnation: number, firstSample: number) {
    this.id = id;
    this.incarnation = incarnation;
    this.firstSample = firstSample;
  }
}

/** As `TrafficFigures`, with NaN for an unknown figure, so that a sum with it is unknown too. */
export type Figures = { -readonly [Name in keyof TrafficFigures]: number };

export interface Row extends Figures {
  readonly series: Series;
}

const FIELDS = 3;

/** Collects the rows of one sample, and keeps those with the most traffic and those with the largest lag. */
export class BusiestRows {
  readonly #worst: WorstRows<Row>;
  readonly #hasRates: boolean;
  /** `WorstRows` returns it in place of all that were dropped. */
  #lastDropped: Row | null = null;

  constructor(sample: number, hasRates: boolean) {
    this.#hasRates = hasRates;
    const traffic = ({ stored, consumed }: Row): number => (stored || 0) + (consumed || 0);
    // Among rows with the same lag, such as all topics, the traffic decides.
    const lag = (row: Row): number => row.lag + traffic(row) / (1 + traffic(row));
    this.#worst = new WorstRows<Row>([traffic, lag], (_, row) => {
      row.series.droppedFrom = sample;
      return (this.#lastDropped = row);
    });
  }

  /** An idle series needs no row. */
  add(row: Row): void {
    const isIdle = row.lag === 0 && (!this.#hasRates || (row.stored === 0 && row.consumed === 0));
    if (!isIdle) this.#worst.add(row);
  }

  result(): Row[] {
    return this.#worst.result().filter((row) => row !== this.#lastDropped);
  }
}

export interface SampleHead {
  readonly number: number;
  /** The start of its step, ms since 1970. */
  readonly time: number;
  readonly byMaster: boolean;
  /** False if there is no recent sample to compare the counters with. */
  readonly hasRates: boolean;
  readonly total: Figures;
}

/** What a replica has seen in one step, in 16 bytes for each row. */
export class Sample {
  readonly head: SampleHead;
  readonly #ids: Uint32Array;
  readonly #figures: Float32Array;

  constructor(head: SampleHead, rows: readonly Row[]) {
    this.head = head;
    this.#ids = Uint32Array.from(rows, ({ series }) => series.id);
    this.#figures = Float32Array.from(rows.flatMap(({ stored, consumed, lag }) => [stored, consumed, lag]));
  }

  get bytes(): number {
    return this.#ids.byteLength + this.#figures.byteLength;
  }

  /** Null if none of the series existed, or if one of them may have been dropped. */
  sumOf(wanted: ReadonlyMap<number, Series>): Figures | null {
    const { number, hasRates } = this.head;
    const idle = hasRates ? 0 : NaN;
    const sum = { stored: idle, consumed: idle, lag: 0 };
    const found = new Set<number>();
    this.#ids.forEach((id, row) => {
      if (!wanted.has(id)) return;
      found.add(id);
      const [stored = NaN, consumed = NaN, lag = NaN] = this.#figures.subarray(row * FIELDS);
      sum.stored += stored;
      sum.consumed += consumed;
      sum.lag += lag;
    });
    let existed = false;
    for (const { id, firstSample, droppedFrom } of wanted.values()) {
      if (firstSample > number) continue;
      if (droppedFrom >= number && !found.has(id)) return null;
      existed = true;
    }
    return existed ? sum : null;
  }
}
