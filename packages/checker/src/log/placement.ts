import type { AnomalyList } from './anomaly.ts';
import { Message, type Witness } from './message.ts';
import type { QueueHistory } from './queue-history.ts';
import type { SendOperation } from './queue-operation.ts';
import type { SendCounts } from './send-counts.ts';
import type { SpareCopies } from './failed-attempts.ts';

/**
 * Determines the id at each offset. The first source for an offset or id is trusted, and contradictions are anomalies; the
 * order is final logs, acknowledgements, reads.
 */
export class Placement {
  readonly #anomalies: AnomalyList;
  readonly #byId = new Map<string, Message>();
  readonly #byOffset = new Map<number, { readonly message: Message; readonly witness: Witness }>();
  /** Reported pairs, so that a thousand reads of one wrong message are one anomaly. */
  readonly #told = new Set<string>();
  /** Sends of ids that are counted: each of their offsets is a separate message. */
  readonly #counted: ReadonlyMap<string, readonly SendOperation[]>;
  readonly #spareCopies: SpareCopies;

  constructor(
    anomalies: AnomalyList,
    counted: ReadonlyMap<string, readonly SendOperation[]>,
    spareCopies: SpareCopies,
  ) {
    this.#spareCopies = spareCopies;
    this.#anomalies = anomalies;
    this.#counted = counted;
  }

  get messages(): IterableIterator<Message> {
    return this.#byId.values();
  }

  /** All known offsets. */
  get offsets(): IterableIterator<number> {
    return this.#byOffset.keys();
  }

  /** @param offset its new offset. */
  message(id: string, offset: number = -1): Message {
    const sends = this.#counted.size === 0 ? undefined : this.#counted.get(id);
    const key = sends === undefined ? id : `${id} ${offset}`;
    let message = this.#byId.get(key);
    if (message === undefined) {
      message = new Message(id);
      this.#byId.set(key, message);
      for (const send of sends ?? []) message.addSend(send, send.offset !== offset);
    }
    return message;
  }

  place(message: Message, offset: number, witness: Witness): void {
    const known = this.#byOffset.get(offset);
    if (known === undefined) {
      this.#byOffset.set(offset, { message, witness });
    } else if (known.message !== message) {
      this.#contradict(offset, known.message, known.witness, message, witness);
    }
    if (message.offset === -1) {
      message.offset = offset;
      message.offsetWitness = witness;
    } else if (message.offset !== offset && message.addOtherOffset(offset)) {
      const { copies, firstEffective: send } = message;
      this.#anomalies.add(
        send !== null && copies <= 1 + this.#spareCopies(message.id, [send])
          ? 'duplicate-unread-response'
          : 'duplicate',
        () => `${message.id} is at offset ${message.offset} and at offset ${offset}`,
        ...proofOf(message.offsetWitness, witness),
        offset,
      );
    }
  }

  #contradict(offset: number, a: Message, aWitness: Witness, b: Message, bWitness: Witness): void {
    const key = `${offset} ${b.id}`;
    if (this.#told.has(key)) return;
    this.#told.add(key);
    this.#anomalies.add(
      'inconsistent-offsets',
      () =>
        `offset ${offset} is ${a.id} (${describeWitness(aWitness)}) and ${b.id} (${describeWitness(bWitness)})`,
      ...proofOf(aWitness, bWitness),
      offset,
    );
  }
}

/** Combines sends, final logs, acknowledgements and reads of a queue. */
export function placeAll(
  history: QueueHistory,
  anomalies: AnomalyList,
  counts: SendCounts,
  spareCopies: SpareCopies,
): Placement {
  const counted = new Map<string, SendOperation[]>();
  const placement = new Placement(anomalies, counted, spareCopies);
  for (const send of history.sends) {
    if (!counts.has(send.id)) placement.message(send.id).addSend(send);
    else if (counted.get(send.id)?.push(send) === undefined) counted.set(send.id, [send]);
  }
  for (const [bit, { node, entries }] of history.finalLogs.entries()) {
    const witness: Witness = { type: 'final-log', node };
    for (const [offset, id] of entries) {
      const message = placement.message(id, offset);
      message.heldBy |= 1 << bit;
      placement.place(message, offset, witness);
    }
  }
  for (const { operation, id, offset } of history.sends) {
    if (offset !== -1)
      placement.place(placement.message(id, offset), offset, { type: 'acknowledgement', operation });
  }
  for (const { operation, entries } of history.reads) {
    if (entries.length === 0) continue;
    const witness: Witness = { type: 'read', operation };
    for (const [offset, id] of entries) {
      const message = placement.message(id, offset);
      message.firstRead ??= operation;
      placement.place(message, offset, witness);
    }
  }
  return placement;
}

function describeWitness(witness: Witness): string {
  return witness.type === 'final-log' ? `final log of ${witness.node}` : witness.type;
}

type Proof = [operations: NonNullable<Message['anySend']>[], nodes: string[]];

function proofOf(...witnesses: readonly (Witness | null)[]): Proof {
  const operations: Proof[0] = [];
  const nodes: string[] = [];
  for (const witness of witnesses) {
    if (witness === null) continue;
    if (witness.type === 'final-log') nodes.push(witness.node);
    else operations.push(witness.operation);
  }
  return [operations, nodes];
}
