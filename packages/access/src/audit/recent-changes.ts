import type { AuditedChange, NodeChanges } from '@ledgermq/protocol';

export type KeptChanges = Omit<NodeChanges, 'nodeId'>;

interface Kept {
  readonly change: AuditedChange;
  /** Its user and kind of request. */
  readonly source: string;
  readonly size: number;
}

export const CHANGES_MAX = 1_000;
/** Of their JSON. */
const CHARACTERS_MAX = 1_000_000;
/** What a small change counts as, so that one limit bounds both. */
const SIZE_MIN = CHARACTERS_MAX / CHANGES_MAX;

/**
 * The latest changes in the audit log of one server, for administrators who cannot read its files. At the limit, the user and kind of
 * request that take the most room lose their oldest change. So a producer that decides transactions, or a script that creates
 * topics, does not push out the changes of others.
 */
export class RecentChanges {
  readonly #kept: Kept[] = [];
  /** By source. */
  readonly #sizes: Map<string, number> = new Map();
  #size = 0;
  #droppedTo: number | null = null;
  #onAdded: () => void = () => undefined;

  add(change: AuditedChange): void {
    this.#keep(change);
    this.#onAdded();
  }

  list(): KeptChanges {
    return { droppedTo: this.#droppedTo, changes: this.#kept.map(({ change }) => change) };
  }

  /** Continues after the changes of an earlier process. Must be called before the first `add`. */
  resume({ droppedTo, changes }: KeptChanges, onAdded: () => void): void {
    this.#droppedTo = droppedTo;
    for (const change of changes) this.#keep(change);
    this.#onAdded = onAdded;
  }

  #keep(change: AuditedChange): void {
    const source = `${change.request} ${change.user ?? ''}`;
    const size = Math.max(SIZE_MIN, JSON.stringify(change).length);
    this.#kept.push({ change, source, size });
    this.#count(source, size);
    while (this.#size > CHARACTERS_MAX) this.#dropOne();
  }

  #dropOne(): void {
    const most = Math.max(...this.#sizes.values());
    const at = this.#kept.findIndex(({ source }) => this.#sizes.get(source) === most);
    const [{ change, source, size }] = this.#kept.splice(at, 1) as [Kept];
    this.#count(source, -size);
    this.#droppedTo = Math.max(this.#droppedTo ?? 0, change.time);
  }

  #count(source: string, size: number): void {
    const sum = (this.#sizes.get(source) ?? 0) + size;
    if (sum === 0) this.#sizes.delete(source);
    else this.#sizes.set(source, sum);
    this.#size += size;
  }
}
