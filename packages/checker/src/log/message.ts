import type { Operation } from '../history/operation.ts';
import type { SendOperation, Sequence } from './queue-operation.ts';
import type { FinalLog } from '../history/final-log.ts';

/** The source that shows a message at an offset. */
export type Witness =
  | { readonly type: 'acknowledgement' | 'read'; readonly operation: Operation }
  | { readonly type: 'final-log'; readonly node: string };

/** An id in a queue, or one of its offsets if there are several: all its sends and reads. */
export class Message {
  readonly id: string;
  /** The earliest invocation of a send that may have taken effect; null if all sends failed. */
  firstEffective: Operation | null = null;
  /** The first acknowledgement. */
  firstAcknowledged: Operation | null = null;
  /** Any send of it, for descriptions. */
  anySend: Operation | null = null;
  sequence: Sequence | null = null;
  /** Its offset according to the final logs, otherwise to its acknowledgement or to reads; -1 if unknown. */
  offset = -1;
  offsetWitness: Witness | null = null;
  /** Other offsets at which it was already found, so that each is reported once. */
  #otherOffsets: Set<number> | null = null;
  /** One bit per replica whose final log contains it. */
  heldBy = 0;
  /** The first read that returned it. */
  firstRead: Operation | null = null;

  constructor(id: string) {
    this.id = id;
  }

  /** @param elsewhere whether the send was acknowledged with a different offset. */
  addSend({ operation, effect, sequence }: SendOperation, elsewhere = false): void {
    this.anySend ??= operation;
    if (effect === 'fail') return;
    // Sends are added in the order of invocation.
    this.firstEffective ??= operation;
    if (elsewhere) return;
    this.sequence ??= sequence;
    if (effect !== 'ok') return;
    if (this.firstAcknowledged === null || operation.returned < this.firstAcknowledged.returned)
      this.firstAcknowledged = operation;
  }

  /** The number of offsets at which it has been found. */
  get copies(): number {
    return Number(this.offset !== -1) + (this.#otherOffsets?.size ?? 0);
  }

  /** False if this other offset was already known. */
  addOtherOffset(offset: number): boolean {
    this.#otherOffsets ??= new Set();
    if (this.#otherOffsets.has(offset)) return false;
    this.#otherOffsets.add(offset);
    return true;
  }
}

/** The replicas whose final logs contain a message. */
export function holdersOf({ heldBy }: Message, finalLogs: readonly FinalLog[]): string[] {
  return finalLogs.filter((_, bit) => (heldBy & (1 << bit)) !== 0).map((log) => log.node);
}
