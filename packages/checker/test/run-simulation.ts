import {
  HistoryRecorder,
  collectHistory,
  type FinalLog,
  type HistoryRecord,
  type PlacedId,
} from '../src/index.ts';
import type { History } from '../src/history/history.ts';

/** A recorded run. Its final logs are separate so that tests can change them. */
export interface SimulatedRun {
  readonly records: readonly HistoryRecord[];
  readonly finalLogs: readonly FinalLog[];
}

export const LOG = 'b/Log/0';
export const PUSH = 'b/Push/0';
export const ORDERED = 'b/Ordered/0';
export const TRANSACTIONS = 'b/Transactions/0';
export const DELAY = 'b/Delay/0';
export const NODES: readonly string[] = ['n1', 'n2', 'n3'];
export const GROUP = 'g';
export const ORDERED_GROUP = 'o';

/** Start time of the history. The clock advances in steps of 1 ms. */
export const STARTED_AT = 1_700_000_000_000;
const STEP_NS = 1e6;
const PENDING_MAX = 4;
const ATTEMPTS_MAX = 3;

export function historyOf({ records, finalLogs }: SimulatedRun): History {
  return { ...collectHistory(records), finalLogs };
}

/** A message awaiting delivery to the consumer group. */
interface Waiting {
  readonly queue: string;
  readonly offset: number;
  readonly id: string;
  readonly times: number;
}

/**
 * A correct cluster with clients for all workloads. Each number is a step: it starts an operation, completes a pending one, or
 * advances time. At the end, all deliverable messages are delivered.
 */
export class RunSimulation {
  #steps = 0;
  readonly #recorder = new HistoryRecorder({ clock: () => this.#steps * STEP_NS });
  readonly #logs = new Map<string, string[]>(
    [LOG, PUSH, ORDERED, TRANSACTIONS, DELAY].map((queue) => [queue, []]),
  );
  readonly #deadLetters: string[] = [];
  /** Completions of operations that have taken effect. */
  readonly #pending: (() => void)[] = [];
  readonly #waiting: Waiting[] = [];
  readonly #undecided: { readonly id: string; readonly settle: 'commit' | 'rollback' }[] = [];
  readonly #timers: { readonly id: string; readonly due: number }[] = [];
  /** Finished offsets per queue, from which consumers commit. */
  readonly #finished = new Map<string, Set<number>>();
  #orderedNext = 0;
  #nextId = 0;

  static run(numbers: readonly number[]): SimulatedRun {
    const simulation = new RunSimulation();
    for (const number of numbers) simulation.#step(number);
    return simulation.#finish();
  }

  #step(number: number): void {
    this.#steps += 1 + (number % 3);
    this.#fireTimers();
    const choice = Math.floor(number / 16);
    if (this.#pending.length > choice % PENDING_MAX)
      this.#pending.splice(choice % this.#pending.length, 1)[0]?.();
    const actions = [
      () => this.#send(LOG, choice),
      () => this.#send(PUSH, choice),
      () => this.#send(ORDERED, choice),
      () => this.#transact(choice),
      () => this.#sendDelayed(choice),
      () => this.#pull(choice),
      () => this.#deliver(choice),
      () => this.#deliver(choice),
      () => this.#consumeInOrder(choice),
      () => this.#settleTransaction(),
      () => this.#queryOffset(),
    ];
    actions[number % actions.length]?.();
  }

  #append(queue: string, id: string): number {
    const log = this.#logs.get(queue) ?? [];
    const offset = log.push(id) - 1;
    if (queue !== LOG && queue !== ORDERED) this.#waiting.push({ queue, offset, id, times: 0 });
    return offset;
  }

  #newId(): string {
    return `m${this.#nextId++}`;
  }

  /** The client chooses the queue of pushed messages itself. */
  #send(queue: string, choice: number): void {
    const id = this.#newId();
    const open = this.#recorder.invoke('send', [queue === PUSH ? null : queue, id, null]);
    if (choice % 7 === 0) return open.fail(['SYSTEM_BUSY']);
    if (choice % 7 === 1) return open.info(['timeout']);
    const offset = this.#append(queue, id);
    if (choice % 7 === 2) return open.info(['timeout']);
    this.#pending.push(() => open.ok([queue, id, offset]));
  }

  #transact(choice: number): void {
    const id = this.#newId();
    const settle = choice % 2 === 0 ? 'commit' : 'rollback';
    const plan = choice % 3 === 0 ? 'unknown' : settle;
    const open = this.#recorder.invoke('transaction', { topic: 'Transactions', id, plan, settle });
    if (choice % 5 === 0) return open.fail(['SYSTEM_BUSY']);
    if (plan === 'unknown') this.#undecided.push({ id, settle });
    else this.#decide(id, settle);
    open.ok(null);
  }

  #decide(id: string, answer: 'commit' | 'rollback'): void {
    this.#recorder.mark('producer', 'check-transaction', { id, answer });
    if (answer === 'commit') this.#append(TRANSACTIONS, id);
  }

  #settleTransaction(): void {
    const open = this.#undecided.shift();
    if (open !== undefined) this.#decide(open.id, open.settle);
  }

  #sendDelayed(choice: number): void {
    const id = this.#newId();
    const due = this.#steps + 5 + (choice % 40);
    const open = this.#recorder.invoke('send-delayed', { topic: 'Delay', id, due: STARTED_AT + due });
    this.#timers.push({ id, due });
    this.#pending.push(() => open.ok(null));
  }

  #fireTimers(): void {
    for (const [at, { id, due }] of [...this.#timers.entries()].reverse()) {
      if (due > this.#steps) continue;
      this.#timers.splice(at, 1);
      this.#append(DELAY, id);
    }
  }

  #pull(choice: number): void {
    const log = this.#logs.get(LOG) ?? [];
    const from = log.length === 0 ? 0 : choice % log.length;
    const entries = log.slice(from, from + 4).map((id, at) => [from + at, id]);
    const answer = { queue: LOG, from, entries, highWatermark: log.length };
    const open = this.#recorder.invoke('pull', { queue: LOG, from });
    this.#pending.push(() => open.ok(answer));
  }

  #deliver(choice: number): void {
    const message = this.#waiting.shift();
    if (message === undefined) return;
    const open = this.#recorder.invoke('deliver', { group: GROUP, client: `c${choice % 2}`, ...message });
    const { queue, offset, id, times } = message;
    if (choice % 9 === 0) {
      open.info(['died']);
      this.#waiting.unshift(message);
      return;
    }
    const finished = this.#finished.get(queue) ?? new Set();
    this.#finished.set(queue, finished);
    if (choice % 9 !== 1) {
      this.#pending.push(() => {
        open.ok(null);
        finished.add(offset);
      });
      return;
    }
    open.fail(['RECONSUME_LATER']);
    finished.add(offset);
    if (times + 1 >= ATTEMPTS_MAX) this.#deadLetters.push(id);
    else this.#waiting.push({ queue: `b/%RETRY%${GROUP}/0`, offset: this.#steps, id, times: times + 1 });
  }

  #consumeInOrder(choice: number): void {
    const first = this.#orderedNext;
    const last = Math.min(first + (choice % 3), (this.#logs.get(ORDERED)?.length ?? 0) - 1);
    if (last < first) return;
    const call = { group: ORDERED_GROUP, queue: ORDERED, client: 'c0', first, last };
    const open = this.#recorder.invoke('consume', call);
    if (choice % 5 === 0) return open.fail(['SUSPEND']);
    open.ok(null);
    this.#orderedNext = last + 1;
  }

  /** The first offset that is not finished. */
  #offsetOf(queue: string): number {
    const finished = this.#finished.get(queue) ?? new Set();
    let offset = 0;
    while (finished.has(offset)) offset += 1;
    return offset;
  }

  #queryOffset(): void {
    const open = this.#recorder.invoke('query-offset', { group: GROUP, queue: PUSH });
    const offset = this.#offsetOf(PUSH);
    this.#pending.push(() => open.ok({ offset }));
  }

  #finish(): SimulatedRun {
    while (this.#undecided.length > 0) this.#settleTransaction();
    this.#steps += 100;
    this.#fireTimers();
    while (this.#waiting.length > 0) this.#deliver(2);
    while (this.#orderedNext < (this.#logs.get(ORDERED)?.length ?? 0)) this.#consumeInOrder(1);
    for (const complete of this.#pending.splice(0)) complete();
    for (const queue of [PUSH, TRANSACTIONS, DELAY])
      this.#recorder.mark('checker', 'final-offset', { group: GROUP, queue, offset: this.#offsetOf(queue) });
    for (const workload of ['push', 'ordered', 'transactions', 'delay'])
      this.#recorder.mark('checker', 'caught-up', { workload });
    this.#logs.set(`b/%DLQ%${GROUP}/0`, this.#deadLetters);
    const finalLogs = NODES.flatMap((node) =>
      [...this.#logs].map(([queue, ids]): FinalLog => {
        const entries = ids.map((id, offset): PlacedId => [offset, id]);
        return { node, queue, logStart: 0, entries };
      }),
    );
    return { records: this.#recorder.records, finalLogs };
  }
}
