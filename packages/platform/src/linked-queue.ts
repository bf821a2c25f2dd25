/** The position of an item in a `LinkedQueue`. */
export interface Link<T> {
  readonly item: T;
  previous: Link<T> | null;
  next: Link<T> | null;
}

/** A queue that any item can leave in constant time. To find the first item of a `Set` takes longer with each deleted one. */
export class LinkedQueue<T> {
  #head: Link<T> | null = null;
  #tail: Link<T> | null = null;
  #size = 0;

  get size(): number {
    return this.#size;
  }

  get first(): T | undefined {
    return this.#head?.item;
  }

  get last(): T | undefined {
    return this.#tail?.item;
  }

  toArray(): T[] {
    const items: T[] = [];
    for (let link = this.#head; link !== null; link = link.next) items.push(link.item);
    return items;
  }

  push(item: T): Link<T> {
    const link: Link<T> = { item, previous: this.#tail, next: null };
    if (this.#tail === null) this.#head = link;
    else this.#tail.next = link;
    this.#tail = link;
    this.#size += 1;
    return link;
  }

  shift(): T | undefined {
    const head = this.#head;
    if (head !== null) this.remove(head);
    return head?.item;
  }

  /** The link must be in this queue. */
  remove(link: Link<T>): void {
    const { previous, next } = link;
    if (previous === null) this.#head = next;
    else previous.next = next;
    if (next === null) this.#tail = previous;
    else next.previous = previous;
    link.previous = null;
    link.next = null;
    this.#size -= 1;
  }
}
