import type { Clock } from '@ledgermq/platform';
import type { DriverLife } from './driver-life.ts';
import type { EntryFetch, Ready } from '../core/ready.ts';
import type { RaftNode } from '../core/node.ts';
import type { PeerMessages } from './peer-messages.ts';
import type { ReadyExecutor } from './ready-executor.ts';
import type { SnapshotExchange } from '../snapshot/snapshot-exchange.ts';

export interface DriverCycleParts {
  readonly clock: Clock;
  readonly node: RaftNode;
  readonly life: DriverLife;
  readonly inbound: PeerMessages;
  readonly executor: ReadyExecutor;
  readonly exchange: SnapshotExchange;
  /**
   * A cycle ends when it has applied this many bytes more than it has appended. So a long replay does not block the event loop, and
   * applying keeps pace with a log that grows.
   */
  readonly appliedBytesMax: number;
  readonly onTurn: () => void;
}

/** Number of Readies processed before yielding to the event loop. */
const READIES_PER_TURN_MAX = 16;
/**
 * A leader whose entries have waited for longer applies them only when all sockets have been read. It may have been blocked, and must
 * first see which clients have given up. This also limits the time for applying in one iteration.
 */
const PROMPT_COMMIT_MS_MAX = 10;

/**
 * The work of a driver for all events since the last cycle. It passes peer messages and loaded
 * entries to the core, processes Readies until there are none left, and then sends snapshot and repair messages.
 */
export class DriverCycle {
  readonly #parts: DriverCycleParts;
  /** Entries to send to lagging followers in the next cycle. */
  #fetched: EntryFetch[] = [];
  #scheduled = false;
  /** Something has happened since the last cycle began. */
  #due = false;
  #running = false;
  /** `flush` is about to run a cycle. */
  #flushing = false;
  /** Since when this leader has had entries that are not applied; null if it has none. */
  #pendingSince: number | null = null;
  #turns = 0;
  #readies = 0;

  constructor(parts: DriverCycleParts) {
    this.#parts = parts;
  }

  /** Number of cycles since startup. Consensus state changes only within a cycle. */
  get turns(): number {
    return this.#turns;
  }

  get readies(): number {
    return this.#readies;
  }

  /** Runs a cycle at the end of the current event-loop iteration, unless one runs before. */
  schedule(): void {
    const { clock, life } = this.#parts;
    this.#due = true;
    if (this.#scheduled || this.#flushing || !life.running) return;
    this.#scheduled = true;
    clock.immediate(this.#endIteration);
  }

  readonly #endIteration = (): void => {
    this.#scheduled = false;
    if (this.#due) this.turn(0);
  };

  /**
   * An entry was loaded for a follower. It is never sent in the current cycle, even if it was in memory, because other work
   * has priority.
   */
  fetched(fetch: EntryFetch): void {
    this.#fetched.push(fetch);
    this.schedule();
  }

  /** Runs a cycle immediately, unless one is running or scheduled. So work that has yielded gets only one in each iteration. */
  runSoon(): void {
    const since = this.#pendingSince;
    const isLate = since !== null && this.#parts.clock.monotonic() - since > PROMPT_COMMIT_MS_MAX;
    if (isLate || this.#running || this.#scheduled || this.#flushing) this.schedule();
    else this.turn(0);
  }

  /** Calls `before`, and then runs a cycle immediately, unless one is running. */
  flush(before?: () => void): void {
    if (this.#running || this.#flushing) {
      before?.();
      return;
    }
    this.#flushing = true;
    try {
      before?.();
    } finally {
      this.#flushing = false;
      this.turn(0);
    }
  }

  /** Processes messages before ticks: a received message may prevent an unnecessary election. */
  turn(ticks: number): void {
    const { clock, node, life, inbound, executor, exchange, onTurn } = this.#parts;
    if (!life.running) return;
    this.#running = true;
    this.#due = false;
    this.#turns++;
    life.attempt(() => {
      inbound.handle();
      for (const fetch of this.#fetched.splice(0)) node.entryFetched(fetch);
      for (let tick = 0; tick < ticks; tick++) node.tick();
      executor.bypassSlowDisk();
      this.#drain();
      exchange.flush();
      const answers = inbound.takeRepairAnswers();
      if (answers.length > 0) executor.deliver(answers);
    }, 'INVARIANT_VIOLATED');
    const isPending = node.role === 'leader' && node.appliedIndex < node.lastIndex;
    this.#pendingSince = isPending ? (this.#pendingSince ?? clock.monotonic()) : null;
    this.#running = false;
    onTurn();
  }

  #drain(): void {
    const { node, life, executor, appliedBytesMax } = this.#parts;
    let handled = 0;
    let bytesLeft = appliedBytesMax;
    while (life.running && node.hasReady()) {
      if (executor.waitsForDisk()) return;
      if (++handled > READIES_PER_TURN_MAX || bytesLeft <= 0) {
        this.schedule();
        return;
      }
      this.#readies++;
      const ready = this.#takeReady();
      if (ready === null) continue;
      for (const { frame } of ready.entries) bytesLeft += frame.length;
      for (const { frame } of ready.committed) bytesLeft -= frame.length;
      executor.handle(ready);
    }
  }

  /** The core may read the log here. An unreadable entry is detected and repaired at the next start. */
  #takeReady(): Ready | null {
    const { node, life } = this.#parts;
    let ready: Ready | null = null;
    life.attempt(() => {
      ready = node.ready();
    }, 'STORAGE_FAILED');
    return ready;
  }
}
