import { LinkedQueue } from '@ledgermq/platform';

export interface Weighted {
  /** In bytes. */
  readonly load: number;
}

/** The load that a client may pass in one round. */
const QUANTUM = 16 * 1024;
/** Unused turns are saved up to this load, so that a client with rare large sends gets its share too. */
const SAVED_MAX = 4 * 1024 * 1024;
const CLIENTS_REMEMBERED_MAX = 10_000;

interface ClientQueue<Client, Item> {
  readonly client: Client;
  readonly items: LinkedQueue<Item>;
  load: number;
  credit: number;
}

/** One queue for each client, served by deficit round robin: all clients pass the same load, and each keeps its order. */
export class FairQueue<Client, Item extends Weighted> {
  /** Both hold exactly the queues that are not empty. */
  readonly #byClient = new Map<Client, ClientQueue<Client, Item>>();
  readonly #round = new LinkedQueue<ClientQueue<Client, Item>>();
  /** The load that each client could have passed since all queues were empty, and how much of it clients have used. */
  #share = 0;
  readonly #used = new Map<Client, number>();
  #load = 0;
  #count = 0;

  get load(): number {
    return this.#load;
  }

  get count(): number {
    return this.#count;
  }

  loadOf(client: Client): number {
    return this.#byClient.get(client)?.load ?? 0;
  }

  push(client: Client, item: Item): void {
    let queue = this.#byClient.get(client);
    if (queue === undefined) {
      const saved = Math.min(item.load, this.#share - this.#usedBy(client));
      queue = { client, items: new LinkedQueue(), load: 0, credit: Math.max(QUANTUM, saved) };
      this.#byClient.set(client, queue);
      this.#round.push(queue);
    }
    queue.items.push(item);
    queue.load += item.load;
    this.#load += item.load;
    this.#count += 1;
  }

  /** Removes the item whose turn it is. Clients whose first item is not ready are passed over; null if none is ready. */
  take(isReady: (item: Item) => boolean): Item | null {
    for (let passedOver = 0; passedOver < this.#byClient.size;) {
      const queue = this.#round.first!;
      const item = queue.items.first!;
      if (!isReady(item)) {
        passedOver += 1;
      } else if (item.load > queue.credit) {
        passedOver = 0;
        queue.credit += QUANTUM;
        this.#share += QUANTUM / this.#byClient.size;
      } else {
        queue.credit -= item.load;
        this.#used.set(queue.client, this.#usedBy(queue.client) + item.load);
        this.#shift(queue);
        if (queue.items.first === undefined) this.#round.shift();
        return item;
      }
      this.#round.push(this.#round.shift()!);
    }
    return null;
  }

  /** Removes the first items of each client, up to one that is not due. */
  takeWhile(isDue: (item: Item) => boolean, countMax: number = Infinity): Item[] {
    const taken: Item[] = [];
    for (let left = this.#byClient.size; left > 0; left -= 1) {
      const queue = this.#round.shift()!;
      while (taken.length < countMax && queue.items.first !== undefined && isDue(queue.items.first))
        taken.push(this.#shift(queue));
      if (queue.items.first !== undefined) this.#round.push(queue);
    }
    return taken;
  }

  #usedBy(client: Client): number {
    return Math.max(this.#used.get(client) ?? 0, this.#share - SAVED_MAX);
  }

  #shift(queue: ClientQueue<Client, Item>): Item {
    const item = queue.items.shift()!;
    queue.load -= item.load;
    this.#load -= item.load;
    this.#count -= 1;
    if (queue.items.first === undefined) this.#byClient.delete(queue.client);
    if (this.#count === 0 || this.#used.size > CLIENTS_REMEMBERED_MAX) {
      this.#share = 0;
      this.#used.clear();
    }
    return item;
  }
}
