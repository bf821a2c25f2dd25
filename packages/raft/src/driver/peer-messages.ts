import { InboundQueue } from './inbound-queue.ts';
import type { Message, RepairAnswer, RepairRequest } from '../wire/message.ts';
import type { RaftNode } from '../core/node.ts';
import type { RepairAnswerer } from '../repair/repair-answerer.ts';
import type { SnapshotExchange } from '../snapshot/snapshot-exchange.ts';

/** Repair responses per cycle. They read from disk; a member that gets no response asks again. */
const REPAIR_ANSWERS_PER_TURN_MAX = 1;

/** Determines which messages this member accepts, given the state of its disk. */
export interface Fitness {
  readonly diskFull: boolean;
  readonly mayLead: boolean;
}

export interface PeerMessagesParts {
  readonly node: RaftNode;
  readonly exchange: SnapshotExchange;
  readonly answerer: RepairAnswerer;
  readonly messagesMax: number;
  readonly bytesMax: number;
}

/** Distributes received messages to the core, the snapshot exchange or the repair. */
export class PeerMessages {
  readonly #parts: PeerMessagesParts;
  readonly #waiting: InboundQueue;
  /** Repair requests to answer at the end of this cycle. */
  #repairs: RepairRequest[] = [];
  #repairAnswers = 0;

  constructor(parts: PeerMessagesParts) {
    this.#parts = parts;
    this.#waiting = new InboundQueue(parts.messagesMax, parts.bytesMax);
  }

  get dropped(): number {
    return this.#waiting.dropped;
  }

  /** Repair responses since startup. */
  get repairAnswers(): number {
    return this.#repairAnswers;
  }

  /**
   * Queues messages of `from` until the next cycle. Messages that claim another sender, or that this member
   * cannot accept now, are dropped.
   */
  add(from: string, messages: readonly Message[], fitness: Fitness): void {
    for (const message of messages) {
      if (message.from === from && takes(message, fitness)) this.#waiting.add(message);
    }
  }

  /** Processes all queued messages. */
  handle(): void {
    for (const message of this.#waiting.take()) this.#route(message);
  }

  /** Responses to members that repair their log. */
  takeRepairAnswers(): readonly RepairAnswer[] {
    if (this.#repairs.length === 0) return [];
    const answers = this.#repairs.map((request) => this.#parts.answerer.answer(request));
    this.#repairAnswers += answers.length;
    this.#repairs = [];
    return answers;
  }

  clear(): void {
    this.#waiting.take();
  }

  #route(message: Message): void {
    const { node, exchange } = this.#parts;
    switch (message.type) {
      case 'snapshot-chunk':
        node.step(message);
        exchange.chunk(message);
        return;
      case 'snapshot-answer':
        node.step(message);
        exchange.answer(message);
        return;
      case 'repair-request':
        if (this.#repairs.length < REPAIR_ANSWERS_PER_TURN_MAX) this.#repairs.push(message);
        return;
      case 'repair-answer':
        // A log that needs repair has no driver yet, so this response is late.
        return;
      default:
        node.step(message);
    }
  }
}

/**
 * With a full disk a member rejects appends, which the leader sends again, and leadership. It also rejects leadership while
 * its disk is nearly full or slow, because it would transfer it away again.
 */
function takes(message: Message, { diskFull, mayLead }: Fitness): boolean {
  if (message.type === 'timeout-now') return mayLead && !diskFull;
  return !(diskFull && message.type === 'append-request' && message.entries.length > 0);
}
