import { reservedBody, type MessageRecord, type Reservation } from '@ledgermq/protocol';
import { nodeNet } from '@ledgermq/protocol/net';
import { Problem } from '../errors.ts';

export const MEMORY_WAIT_MS = 2_000;

/** What one request holds of the console's budget, until its response is sent. */
export class RequestMemory {
  readonly #reservation: Reservation;
  #usedBytes = 0;
  /** Stays reserved while less is used. */
  #leastBytes = 0;

  constructor(reservation: Reservation) {
    this.#reservation = reservation;
  }

  /** @param spareBytes can be added later without fail @throws Problem */
  async begin(bytes: number, spareBytes: number): Promise<void> {
    this.#usedBytes = bytes;
    this.#leastBytes = bytes + spareBytes;
    if (!(await this.#reservation.resizeWithin(this.#leastBytes, MEMORY_WAIT_MS))) throw noMemory();
  }

  /** False if there is no room. A negative number frees memory. */
  add(bytes: number): boolean {
    if (!this.#reservation.resize(this.#totalWith(bytes))) return false;
    this.#usedBytes += bytes;
    return true;
  }

  /** Decompresses a body, and adds its size. Null if it is damaged or too large. */
  async bodyOf(record: MessageRecord, waitMs: number): Promise<Buffer | null | 'no-room'> {
    const waitEnd = performance.now() + waitMs;
    const reserve = (bytes: number): Promise<boolean> =>
      this.#reservation.resizeWithin(this.#totalWith(bytes), waitEnd - performance.now());
    try {
      const body = await reservedBody(record, reserve, nodeNet.clock);
      this.#usedBytes += body?.length ?? 0;
      return body ?? 'no-room';
    } catch {
      return null;
    }
  }

  release(): void {
    this.#reservation.release();
  }

  #totalWith(bytes: number): number {
    return Math.max(this.#leastBytes, this.#usedBytes + bytes);
  }
}

export function noMemory(): Problem {
  return new Problem(
    'too-many-requests',
    'the console has no memory for this now; try again, or ask for less',
  );
}
