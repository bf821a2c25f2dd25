import type { ReplicaAnswers } from '@ledgermq/client/internal';
import { decodeLeaderSightings, LEADERS_FACT } from '@ledgermq/protocol';

/** A term that had a master. Times are by the clocks of the nodes, ms since 1970. */
export interface Election {
  readonly term: number;
  readonly master: string;
  /** When the first replica that still remembers it learned of this master. */
  readonly at: number;
  /** When a replica found itself without a master before that; null if none remembers it. */
  readonly lostAt: number | null;
}

/** The elections that the running replicas of a broker have seen, oldest first. */
export function electionsOf({ answered }: Pick<ReplicaAnswers, 'answered'>): Election[] {
  const byTerm = new Map<number, Election>();
  for (const { facts } of answered) {
    const sightings = decodeLeaderSightings(facts.get(LEADERS_FACT));
    for (const [i, { term, master, at }] of sightings.entries()) {
      if (master === '' || at >= (byTerm.get(term)?.at ?? Infinity)) continue;
      // The first sighting of a process is its start, not the loss of a master.
      const before = i < 2 ? undefined : sightings[i - 1];
      byTerm.set(term, { term, master, at, lostAt: before?.master === '' ? before.at : null });
    }
  }
  return [...byTerm.values()].sort((a, b) => a.term - b.term);
}
