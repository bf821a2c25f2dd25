import type { AuditedChange, NodeChanges } from '@ledgermq/protocol/internal';

export type KeptChanges = Omit<NodeChanges, 'nodeId'>;

export const CHANGES_MAX = 1_000;
/** Of their JSON. */
const CHARACTERS_MAX = 1_000_000;

/** The latest changes in the audit log of one server, for administrators who cannot read its files. */
export class RecentChanges {
  readonly #kept: { readonly change: AuditedChange; readonly characters: number }[] = [];
  #characters = 0;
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
    const characters = JSON.stringify(change).length;
    this.#kept.push({ change, characters });
    this.#characters += characters;
    while (this.#kept.length > CHANGES_MAX || this.#characters > CHARACTERS_MAX) {
      const oldest = this.#kept.shift();
      this.#characters -= oldest?.characters ?? 0;
      this.#droppedTo = oldest?.change.time ?? null;
    }
  }
}
