import type { History } from '../history/history.ts';
import type { Operation } from '../history/operation.ts';
import { NS_PER_MS } from '../history/time-units.ts';
import type { AnomalyList } from '../log/anomaly.ts';
import { parseQueueOperation, type ReadOperation } from '../log/queue-operation.ts';
import { observationsOf, type Observation } from './observations.ts';

/** A message that enters its queue later than it is sent. */
export interface DeferredMessage {
  readonly operation: Operation;
  readonly topic: string;
  readonly id: string;
}

/** The first time that a client or an observer saw a message. */
export interface Appearance extends Pick<Observation, 'aheadMs' | 'rate'> {
  /** Null for an observer. */
  readonly operation: Operation | null;
  /** Index and time of the record that shows it. */
  readonly index: number;
  readonly at: number;
}

/** Where and when deferred messages became visible. */
export class Appearances {
  readonly #first = new Map<string, Appearance | null>();
  readonly #stored = new Set<string>();
  readonly #copies: ReadonlyMap<string, readonly Observation[]>;
  readonly #waiting: ReadonlySet<string>;
  readonly #drops: readonly Operation[];

  /** @throws CheckerError OPERATION_INVALID */
  constructor(ids: Iterable<string>, { operations, finalLogs, marks }: History) {
    this.#copies = Map.groupBy(observationsOf(marks, 'kept'), ({ id }) => id);
    this.#waiting = new Set(observationsOf(marks, 'waiting').map(({ id }) => id));
    this.#drops = operations.filter(({ f, outcome }) => f === 'drop' && outcome !== 'fail');
    for (const id of ids) this.#first.set(id, null);
    if (this.#first.size === 0) return;
    for (const operation of operations) {
      const read = parseReadOf(operation);
      if (read === null) continue;
      // A listener has the message when it is called, a pull when it returns.
      const early = read.kind === 'deliver';
      const index = early ? operation.invoked : operation.returned;
      const at = early ? operation.invokedAt : operation.returnedAt;
      for (const [, id] of read.entries) this.#saw(id, { operation, index, at });
    }
    for (const one of observationsOf(marks, 'visible'))
      this.#saw(one.id, { ...one, operation: null, at: one.time });
    for (const { entries } of finalLogs) {
      for (const [, id] of entries) if (this.#first.has(id)) this.#stored.add(id);
    }
  }

  /** Null if nobody saw it. */
  first(id: string): Appearance | null {
    return this.#first.get(id) ?? null;
  }

  /** Whether a final log contains it, or an observer says that it was kept. */
  isStored(id: string): boolean {
    return this.#stored.has(id) || this.#copies.has(id);
  }

  /** Whether it is neither stored nor still waiting, and no deletion of its topic explains that. */
  isMissing(message: DeferredMessage): boolean {
    return (
      !this.isStored(message.id) && !this.#waiting.has(message.id) && this.#dropsAfter(message).length === 0
    );
  }

  /** Reports `duplicate` and `outlived-deletion` for the copies that only an observer has seen. */
  checkCopies(message: DeferredMessage, anomalies: AnomalyList): void {
    const { id, operation } = message;
    const copies = this.#copies.get(id);
    if (copies === undefined) return;
    const drops = this.#dropsAfter(message);
    if (copies.length > 1 && copies[1]?.mayRepeat !== true && drops.length === 0)
      anomalies.add('duplicate', () => `${id} entered its queue ${copies.length} times`, [operation]);
    const enteredAt = Math.round(
      copies.reduce((first, { since = 0 }) => Math.min(first, since), Infinity) * NS_PER_MS,
    );
    const drop = drops.find(
      ({ invoked, returnedAt }) => invoked > operation.returned && returnedAt < enteredAt,
    );
    if (drop !== undefined)
      anomalies.add('outlived-deletion', () => `${id} arrived after its topic was deleted`, [
        operation,
        drop,
      ]);
  }

  /** The deletions of its topic that may have taken effect after it was sent. */
  #dropsAfter({ operation, topic }: DeferredMessage): Operation[] {
    return this.#drops.filter(
      ({ input, returned }) =>
        (input as { readonly topic?: unknown } | null)?.topic === topic && returned > operation.invoked,
    );
  }

  #saw(id: string, appearance: Appearance): void {
    const known = this.#first.get(id);
    if (known === null || (known !== undefined && appearance.index < known.index))
      this.#first.set(id, appearance);
  }
}

function parseReadOf(operation: Operation): ReadOperation | null {
  if (operation.f === 'send' || (operation.outcome !== 'ok' && operation.f !== 'deliver')) return null;
  return parseQueueOperation(operation)?.read ?? null;
}
