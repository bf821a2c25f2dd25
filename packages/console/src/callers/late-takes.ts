import { NoResponseError } from '@ledgermq/client/internal';

export const LATE_TAKES_MAX = 64;

/** Limits the takes for which no request waits any more. Each goes on until its broker group responds, and gives its messages back. */
export class LateTakes {
  readonly #counts: Map<string, number> = new Map();

  /** Rejects without calling `take` while the broker group owes too many responses. */
  admit<Taken>(brokerName: string, take: () => Promise<Taken>): Promise<Taken> {
    if ((this.#counts.get(brokerName) ?? 0) < LATE_TAKES_MAX) return take();
    return Promise.reject(new NoResponseError('no response', { outcome: 'unavailable' }));
  }

  add(brokerName: string, givenBack: Promise<unknown>): void {
    const end = (): void => this.#count(brokerName, -1);
    this.#count(brokerName, 1);
    givenBack.then(end, end);
  }

  #count(brokerName: string, change: number): void {
    const count = (this.#counts.get(brokerName) ?? 0) + change;
    if (count === 0) this.#counts.delete(brokerName);
    else this.#counts.set(brokerName, count);
  }
}
