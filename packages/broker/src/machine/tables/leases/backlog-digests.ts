// A receive that sets a message aside names the backlog for it. Expressions may have 65,536 characters, so the log would grow by that much
// for each message. A receive therefore names a backlog with long expressions by their digest, once the queue has it.
import { createHash } from 'node:crypto';
import { isSameSelection, type FilterBacklog, type Selection } from './filter-backlogs.ts';

/** The number of characters up to which a selection is written out. */
const SPELLED_MAX = 512;
/** The first character of a digest. The name of a filter begins with its type, and never with this character. */
const MARK = '#';

/** The digest of a selection. Log entries contain it, so the computation must never change. */
function digestOf({ filter, served }: Selection): string {
  const hash = createHash('sha256').update(JSON.stringify([filter, ...served]));
  return MARK + hash.digest('base64');
}

/**
 * A backlog for a command, with a digest in place of long expressions that the queue already has.
 *
 * @param known the backlogs of the queue
 */
export function abbreviated(added: FilterBacklog, known: readonly FilterBacklog[]): FilterBacklog {
  const characters = added.served.reduce((sum, name) => sum + name.length, added.filter.length);
  if (characters <= SPELLED_MAX || !known.some((one) => isSameSelection(one, added))) return added;
  return { ...added, filter: digestOf(added), served: [] };
}

/**
 * The backlogs of a command, with each digest replaced by its expressions. Null if a backlog that a digest
 * names has ended since.
 */
export function spelledOut(
  kept: readonly FilterBacklog[],
  known: readonly FilterBacklog[],
): readonly FilterBacklog[] | null {
  if (!kept.some(({ filter }) => filter.startsWith(MARK))) return kept;
  const byDigest = new Map(known.map((one) => [digestOf(one), one]));
  const all: FilterBacklog[] = [];
  for (const added of kept) {
    const named = added.filter.startsWith(MARK) ? byDigest.get(added.filter) : added;
    if (named === undefined) return null;
    all.push({ ...added, filter: named.filter, served: named.served });
  }
  return all;
}
