import { pairKey } from '../../table.ts';

/** A client that holds messages for a consumer group. */
export interface LeaseOwner {
  /** The `pairKey` of the group and the name. */
  readonly key: string;
  readonly group: string;
  readonly name: string;
}

interface NumberedOwner extends LeaseOwner {
  readonly number: number;
  rows: number;
}

/** Numbers the owners, so that a row needs no string. 0 is no owner. The numbers differ between replicas and are never stored. */
export class LeaseOwners {
  readonly #byKey = new Map<string, NumberedOwner>();
  readonly #byNumber: (NumberedOwner | undefined)[] = [undefined];
  readonly #free: number[] = [];

  get size(): number {
    return this.#byKey.size;
  }

  all(): Iterable<LeaseOwner> {
    return this.#byKey.values();
  }

  /** The number of a client; 0 if it holds nothing. */
  numberOf(group: string, name: string): number {
    return this.#byKey.get(pairKey(group, name))?.number ?? 0;
  }

  nameOf(number: number): string | null {
    return this.#byNumber[number]?.name ?? null;
  }

  /** Counts rows for a client, and returns its number. Each row needs a `release`. */
  retain(group: string, name: string, rows: number): number {
    if (name === '' || rows === 0) return 0;
    const key = pairKey(group, name);
    let owner = this.#byKey.get(key);
    if (owner === undefined) {
      owner = { key, group, name, number: this.#free.pop() ?? this.#byNumber.length, rows: 0 };
      this.#byKey.set(key, owner);
      this.#byNumber[owner.number] = owner;
    }
    owner.rows += rows;
    return owner.number;
  }

  release(number: number, rows: number = 1): void {
    const owner = this.#byNumber[number];
    if (owner === undefined) return;
    owner.rows -= rows;
    if (owner.rows > 0) return;
    this.#byKey.delete(owner.key);
    this.#byNumber[number] = undefined;
    this.#free.push(number);
  }
}
