import type { Buffer } from 'node:buffer';
import { recordQueueOffset } from '@ledgermq/protocol';
import { machineLimits } from '../../../machine/machine-limits.ts';
import type { FilterBacklog, Selection } from '../../../machine/tables/leases/filter-backlogs.ts';
import type { MessageFilter } from '../../../replica/group-port.ts';
import { shardingKeyOf, type KeyOfRecord } from '../../keys/key-cache.ts';

/** Backlogs store the name: this, then for each key its hash, a colon and the distance of its offset from the one before, in base 36. */
const PREFIX = 'OTHER_KEYS:';
const RADIX = 36;
/** The part of the limits of backlogs that lists may fill. Receives need the rest. */
const SHARE = 0.75;
/** The time to test one message, ns. */
const WORK = 200;

/**
 * Sharding keys, each with the offset from which its messages wait.
 *
 * The messages behind a failing key alternate with acknowledged ones of other keys, so each would need a range of its own. A backlog
 * can have this list among its served filters instead. There it accepts, and so takes out of the backlog, every message that does not wait.
 *
 * Example: key A fails from offset 10 on, and all other keys are acknowledged up to 900. One range from 10 to 900 and the list
 * "A from 10" name what is left.
 */
export class WaitingKeys implements MessageFilter {
  readonly needsRecord = true;
  readonly costly = false;
  readonly name: string;
  work = 0;
  readonly #from = new Map<number, number>();
  readonly #narrowed = new Map<Selection, Selection>();
  readonly #keyOf: KeyOfRecord;

  private constructor(name: string, keyOf: KeyOfRecord) {
    this.#keyOf = keyOf;
    this.name = name;
    let offset = 0;
    for (const entry of name.slice(PREFIX.length).split(',')) {
      const [key = NaN, distance = NaN] = entry.split(':').map((digits) => Number.parseInt(digits, RADIX));
      this.#from.set(key, (offset += distance));
    }
  }

  /** Null if the name is that of a filter. */
  static parse(name: string, keyOf: KeyOfRecord = shardingKeyOf): WaitingKeys | null {
    return isKeyList(name) ? new WaitingKeys(name, keyOf) : null;
  }

  /**
   * Lists the keys that have waited longest, as far as they fit into half of the room beside these backlogs; null if none does.
   *
   * @param from the offset from which each key waits, by its hash
   */
  static of(
    from: ReadonlyMap<number, number>,
    backlogs: readonly FilterBacklog[],
    keyOf: KeyOfRecord = shardingKeyOf,
  ): WaitingKeys | null {
    const entries: string[] = [];
    let [left, last] = [roomBeside(backlogs) / 2, 0];
    for (const [key, offset] of [...from].sort((a, b) => a[1] - b[1] || a[0] - b[0])) {
      const entry = `${key.toString(RADIX)}:${(offset - last).toString(RADIX)}`;
      if ((left -= entry.length + 1) < 0) break;
      entries.push(entry);
      last = offset;
    }
    return entries.length === 0 ? null : new WaitingKeys(PREFIX + entries.join(','), keyOf);
  }

  get bytes(): number {
    return this.name.length;
  }

  mayMatch(): boolean {
    return true;
  }

  /** Whether a message does not wait. */
  matches(records: Buffer, at: number): boolean {
    this.work += WORK;
    return recordQueueOffset(records, at) < (this.#from.get(this.#keyOf(records, at)) ?? Infinity);
  }

  /** The selection that `narrow` has made of this one; undefined if it has made none. */
  narrowedFrom(selection: Selection): Selection | undefined {
    return this.#narrowed.get(selection);
  }

  /** A selection with only the messages of this one that wait; undefined if there is no room for it beside these backlogs. */
  narrow(selection: Selection, backlogs: readonly Selection[]): Selection | undefined {
    if (this.#narrowed.has(selection)) return this.#narrowed.get(selection);
    const narrowed = { filter: selection.filter, served: [...selection.served, this.name] };
    if (roomBeside([...backlogs, ...this.#narrowed.values(), narrowed]) < 0) return undefined;
    this.#narrowed.set(selection, narrowed);
    return narrowed;
  }
}

export function isKeyList(name: string): boolean {
  return name.startsWith(PREFIX);
}

/** The characters that lists may still have; negative if there is no room. */
function roomBeside(backlogs: readonly Selection[]): number {
  if (backlogs.length > SHARE * machineLimits.queueBacklogsMax) return -1;
  let left = SHARE * machineLimits.backlogCharactersMax;
  for (const { filter, served } of backlogs)
    left -= served.reduce((sum, name) => sum + name.length, filter.length);
  return left;
}
