import type { NodeOffer } from '../node/admin/backup-routes.ts';
import { BackupError } from './backup-error.ts';

/** By broker name; groups without an offer are missing. */
export type Points = ReadonlyMap<string, NodeOffer>;

export interface ClusterPoints {
  /** In the order in which the groups must be copied: retiring ones last. */
  readonly points: Points;
  /** The groups that were removed before these points. */
  readonly retired: readonly string[];
}

const ROUNDS_MAX = 5;

/**
 * Where the backup of each group ends. A retiring group gives a message up after another one has stored it, so its point must be
 * the earlier one: then one of the two has the message.
 *
 * @param ask for the present point of every group
 * @throws BackupError
 */
export async function clusterPoints(ask: () => Promise<Points>): Promise<ClusterPoints> {
  let earlier = await ask();
  for (let round = 1; round < ROUNDS_MAX; round += 1) {
    const later = await ask();
    const retiring = retiringIn(earlier);
    if (namesOf(retiring) === namesOf(retiringIn(later))) {
      const others = [...later].filter(([, point]) => !point.retiring);
      const retired = new Set([...earlier.values()].flatMap((point) => point.retired));
      return {
        points: new Map([...others, ...retiring]),
        retired: [...retired].filter((name) => !later.has(name)).sort(),
      };
    }
    earlier = later;
  }
  throw new BackupError('broker groups keep beginning or ending their retirement; run the command again');
}

function retiringIn(points: Points): [string, NodeOffer][] {
  return [...points].filter(([, point]) => point.retiring);
}

function namesOf(points: readonly [string, NodeOffer][]): string {
  return JSON.stringify(points.map(([name]) => name).sort());
}
