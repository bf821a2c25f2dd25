import type { LeaderSighting } from '@ledgermq/protocol';
import type { Leadership } from '../replica/group-port.ts';

const SIGHTINGS_MAX = 32;

/** The terms and masters of which this replica has learned since it started. */
export class LeaderHistory {
  readonly #sightings: LeaderSighting[] = [];

  get sightings(): readonly LeaderSighting[] {
    return this.#sightings;
  }

  note({ term, leader }: Leadership, now: number): void {
    const master = leader ?? '';
    const last = this.#sightings.at(-1);
    // Elections that fail for hours must not displace the last master.
    if (last?.master === master && (master === '' || last.term === term)) return;
    if (this.#sightings.push({ at: Math.floor(now), term, master }) > SIGHTINGS_MAX) this.#sightings.shift();
  }
}
