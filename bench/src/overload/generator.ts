import { setTimeout as delay } from 'node:timers/promises';
import { LineProgram } from '../java/processes.ts';

const TICK_MS = 10;

/** Sends since the start of a generator. */
export interface Outcomes {
  acknowledged: number;
  notStored: number;
  unknown: number;
}

export interface Counts extends Readonly<Outcomes> {
  readonly offered: number;
  readonly atMs: number;
}

export function ended({ acknowledged, notStored, unknown }: Outcomes): number {
  return acknowledged + notStored + unknown;
}

/**
 * The process that offers the load, in any language. Its last arguments are an address, a topic and the size of a body. Each line of its
 * input is a number of sends to start, and it answers with its `Outcomes`. It prints its first error.
 */
export class LoadGenerator extends LineProgram {
  counts: Counts = { offered: 0, acknowledged: 0, notStored: 0, unknown: 0, atMs: 0 };

  get pending(): number {
    return this.counts.offered - ended(this.counts);
  }

  async start(sends: number): Promise<Counts> {
    const outcomes = await this.ask<Outcomes>(String(sends));
    this.counts = { ...outcomes, offered: this.counts.offered + sends, atMs: performance.now() };
    return this.counts;
  }

  /** Starts sends at a rate, and further ones while fewer than `inFlight` are pending. */
  async offer(ms: number, perSecond: number, inFlight: number): Promise<Counts> {
    const from = await this.start(0);
    while (performance.now() - from.atMs < ms) {
      await delay(TICK_MS);
      const due = from.offered + Math.floor(((performance.now() - from.atMs) * perSecond) / 1_000);
      await this.start(Math.max(0, due - this.counts.offered, inFlight - this.pending));
    }
    return this.counts;
  }

  /** Waits until all sends have ended, but at most `ms`. */
  async drain(ms: number): Promise<Counts> {
    const deadline = performance.now() + ms;
    while (this.pending > 0 && performance.now() < deadline) await this.offer(TICK_MS, 0, 0);
    return this.counts;
  }
}
