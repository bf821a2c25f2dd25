/** A table is copied after this many additions, and as many as it has entries. */
const RENEWAL_ADDITIONS = 1_024;

/**
 * Requests by their opaque, in the order of their arrival.
 *
 * A plain `Map` would keep answered requests alive. V8 replaces the storage of a busy map again and again, and each old storage keeps its
 * entries and points to the next. Once one of them is in the old generation, the young collector follows that chain and promotes nearly
 * every request. A copy of the map ends the chain.
 */
export class PendingTable<Value> {
  #map = new Map<number, Value>();
  #additions = 0;

  get size(): number {
    return this.#map.size;
  }

  get(opaque: number): Value | undefined {
    return this.#map.get(opaque);
  }

  /** Not to be called during an iteration. */
  set(opaque: number, value: Value): void {
    this.#additions += 1;
    if (this.#additions > RENEWAL_ADDITIONS + this.#map.size) {
      this.#additions = 0;
      this.#map = new Map(this.#map);
    }
    this.#map.set(opaque, value);
  }

  delete(opaque: number): void {
    this.#map.delete(opaque);
  }

  keys(): Iterable<number> {
    return this.#map.keys();
  }

  values(): Iterable<Value> {
    return this.#map.values();
  }
}
