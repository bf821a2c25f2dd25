import { invalidValue, type Operation } from '../history/operation.ts';
import { isCount } from '../history/record.ts';
import type { AnomalyList } from '../log/anomaly.ts';

const FUNCTIONS: ReadonlySet<string> = new Set(['fill', 'take', 'ack-deleted', 'drop']);

/**
 * Checks topics of one queue that are deleted and created again under the same name. Each has one client, which does one thing at a
 * time, never repeats a `fill` or a `drop`, and acknowledges nothing of an incarnation before its last `ack-deleted`. It begins a
 * `drop` only when it has waited for all messages.
 *
 * - `outlived-deletion`: a message was handed out after its topic was deleted, or a handle of that topic has settled a new message.
 * - `unseen`: an acknowledged message was not handed out, or not again after the old handles had been used.
 *
 * A `fill` with an unknown outcome may arrive in any later incarnation, and such a `drop` may delete any later one.
 *
 * @throws CheckerError OPERATION_INVALID
 */
export function checkDeletions(operations: readonly Operation[], anomalies: AnomalyList): void {
  const own = operations.filter(({ f }) => FUNCTIONS.has(f));
  for (const ofTopic of Map.groupBy(own, (operation) => textIn(operation, 'topic')).values()) {
    const topic = new Incarnations(anomalies);
    for (const operation of ofTopic) topic.apply(operation);
  }
}

class Incarnations {
  readonly #anomalies: AnomalyList;
  /** The `drop` that has deleted each message. */
  readonly #deleted = new Map<string, Operation>();
  /** The `fill` or `take` that shows each message to be in this incarnation. */
  readonly #stored = new Map<string, Operation>();
  /** The `take` of each offset in this incarnation. */
  readonly #taken = new Map<number, Operation>();
  /** Messages that are yet to be handed out. */
  #due = new Map<string, Operation>();
  #mayVanish = false;

  constructor(anomalies: AnomalyList) {
    this.#anomalies = anomalies;
  }

  apply(operation: Operation): void {
    if (operation.f === 'drop') this.#drop(operation);
    else if (operation.f === 'ack-deleted') this.#acknowledgeDeleted(operation);
    else if (operation.outcome !== 'ok') return;
    else if (operation.f === 'take') this.#take(operation);
    else for (const messages of [this.#stored, this.#due]) messages.set(textIn(operation, 'id'), operation);
  }

  #take(take: Operation): void {
    for (const [offset, id] of pairsIn(take, 'id')) {
      const drop = this.#deleted.get(id);
      if (drop !== undefined) {
        const text = `${id} was handed out after its topic was deleted`;
        this.#anomalies.add('outlived-deletion', () => text, [drop, take]);
        continue;
      }
      if (!this.#stored.has(id)) this.#stored.set(id, take);
      this.#taken.set(offset, take);
      this.#due.delete(id);
    }
  }

  #acknowledgeDeleted(acknowledgement: Operation): void {
    this.#due = new Map(this.#stored);
    if (acknowledgement.outcome !== 'ok') return;
    for (const [offset, result] of pairsIn(acknowledgement, 'result')) {
      const take = this.#taken.get(offset);
      if (take === undefined || result === 'stale') continue;
      const text = `a handle of a deleted topic has settled the new message at offset ${offset}`;
      this.#anomalies.add('outlived-deletion', () => text, [take, acknowledgement]);
    }
  }

  #drop(drop: Operation): void {
    for (const [id, proof] of this.#mayVanish ? [] : this.#due)
      this.#anomalies.add('unseen', () => `${id} was not handed out by its new topic`, [proof, drop]);
    this.#due.clear();
    if (drop.outcome === 'info') this.#mayVanish = true;
    if (drop.outcome !== 'ok') return;
    for (const id of this.#stored.keys()) this.#deleted.set(id, drop);
    this.#stored.clear();
    this.#taken.clear();
  }
}

function textIn(operation: Operation, field: string): string {
  const text = (operation.input as Record<string, unknown> | null)?.[field];
  if (typeof text !== 'string') throw invalidValue(operation, `an object with ${field}`);
  return text;
}

function pairsIn(operation: Operation, second: string): (readonly [number, string])[] {
  const { output } = operation;
  if (!Array.isArray(output) || !output.every(isPair)) throw invalidValue(operation, `[[offset, ${second}]]`);
  return output;
}

function isPair(value: unknown): value is readonly [number, string] {
  return Array.isArray(value) && isCount(value[0]) && typeof value[1] === 'string';
}
