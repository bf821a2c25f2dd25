import type { HistoryRecorder, OpenOperation } from '@ledgermq/checker';

interface Tried {
  readonly operation: OpenOperation;
  /** Attempts at this queue that may have been executed, including those whose response named another queue. */
  unknown: number;
  reason: string;
}

/**
 * A send of an application in the history, with one operation for each queue of its attempts. All of them end with the
 * send, because until then any may be the one that stored the message.
 */
export class RecordedSend {
  readonly name: string;
  /** Queue and offset of its acknowledgement. */
  place: string | null = null;
  readonly #history: HistoryRecorder;
  readonly #id: string;
  readonly #tried: Map<string, Tried> = new Map();

  /**
   * @param id the id in the body.
   * @param name distinguishes this send from others with the same message.
   */
  constructor(history: HistoryRecorder, id: string, name: string) {
    this.#history = history;
    this.#id = id;
    this.name = name;
  }

  attempt(queue: string): void {
    this.#of(queue).unknown += 1;
  }

  failed(queue: string, type: 'refused' | 'unknown', reason: string): void {
    const tried = this.#of(queue);
    if (type === 'refused') tried.unknown -= 1;
    tried.reason = reason;
  }

  /** The response may name the queue of an earlier attempt. */
  stored(queue: string, offset: number): void {
    this.#of(queue).operation.ok([queue, this.#id, offset, { send: this.name }]);
    this.place = `${queue} ${offset}`;
    this.#tried.delete(queue);
    this.gaveUp();
  }

  gaveUp(): void {
    for (const { operation, unknown, reason } of this.#tried.values()) {
      if (unknown > 0) operation.info([reason]);
      else operation.fail([reason]);
    }
    this.#tried.clear();
  }

  #of(queue: string): Tried {
    let tried = this.#tried.get(queue);
    if (tried === undefined) {
      const operation = this.#history.invoke('send', [queue, this.#id, null, { send: this.name }]);
      tried = { operation, unknown: 0, reason: 'stored elsewhere' };
      this.#tried.set(queue, tried);
    }
    return tried;
  }
}
