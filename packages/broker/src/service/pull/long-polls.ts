import type { Clock, TimerHandle } from '@ledgermq/platform';
import type { MemoryBudget } from '@ledgermq/protocol/net';
import { FairShares } from '../common/fair-shares.ts';
import type { Caller, CallerConnection } from '../common/caller.ts';
import type { MessageFilter } from '../../replica/group-port.ts';

/** A pull that found no message and waits for one in its queue. */
export interface LongPoll {
  readonly connection: CallerConnection;
  readonly caller?: Pick<Caller, 'abandoned'>;
  /** "ip:port" of the client if another replica forwarded the pull, else null. */
  readonly forwardedFor: string | null;
  /** See `quotaOwnerOf`. */
  readonly owner: string;
  readonly topic: string;
  readonly queueId: number;
  /** The next queue offset that the consumer needs. */
  readonly fromOffset: number;
  /** Whether `fromOffset` refers to a topic that has been deleted. Any message of its successor then resumes the pull. */
  readonly isStale?: () => boolean;
  /** Monotonic time at which the pull is answered in any case, ms. */
  readonly deadline: number;
  /**
   * Null accepts any message. Only the first filter step is used here; the second one follows when the pull runs again.
   */
  readonly filter: MessageFilter | null;
  /** The consumer group of a pull; absent for a take. */
  readonly group?: string;
  /** Memory that the request uses, without its filter. */
  readonly bytes: number;
  /** Runs the pull again, without waiting. Called at most once. */
  resume(): void;
}

export interface LongPollOptions {
  /** Shared by all users and addresses; see `FairShares`. */
  readonly longPollsMax: number;
  /** Interval at which deadlines are checked. A response can be late by this time. */
  readonly scanMs: number;
  readonly memory: Pick<MemoryBudget, 'take' | 'give'>;
}

/** Approximate memory used by one waiting pull in addition to its request. */
const PULL_BYTES = 1_024;
/** Time for resumed pulls in one event-loop iteration, ms. */
const RESUME_MS_MAX = 5;

/**
 * Long polling: holds pulls that found no message until a matching one arrives in their queue, their deadline passes,
 * or their connection closes.
 *
 * Pulls are resumed at the end of the event-loop iteration, so that they return all messages of an applied batch and
 * not only the first. Tens of thousands can be due at once, so each iteration resumes and releases only some of them.
 * One timer serves all deadlines. It runs only while pulls are waiting.
 */
export class LongPolls {
  readonly #options: LongPollOptions;
  readonly #clock: Clock;
  readonly #queues = new Map<string, Map<number, Set<LongPoll>>>();
  readonly #byConnection = new Map<CallerConnection, Set<LongPoll>>();
  /** By `secondOf`, so that a scan looks only at those that are nearly due. */
  readonly #bySecond = new Map<number, Set<LongPoll>>();
  readonly #shares: FairShares;
  /** The filters of the waiting pulls, with the number of pulls that share each. */
  readonly #filters = new Map<MessageFilter, number>();
  /** Pulls to resume, in order. They are no longer in any queue, but still count towards the limits. */
  readonly #woken = new Set<LongPoll>();
  #resuming = false;
  #count = 0;
  #bytes = 0;
  #timer: TimerHandle | null = null;

  constructor(clock: Clock, options: LongPollOptions) {
    this.#clock = clock;
    this.#options = options;
    this.#shares = new FairShares(options.longPollsMax);
  }

  get count(): number {
    return this.#count;
  }

  /** Returns false if the client's share or the memory is used up. */
  hold(pull: LongPoll): boolean {
    if (pull.connection.closed || !this.#shares.take(pull.owner)) return false;
    if (!this.#takeMemory(pull)) {
      this.#shares.give(pull.owner);
      return false;
    }
    let queues = this.#queues.get(pull.topic);
    if (queues === undefined) {
      queues = new Map();
      this.#queues.set(pull.topic, queues);
    }
    addTo(queues, pull.queueId, pull);
    addTo(this.#byConnection, pull.connection, pull);
    addTo(this.#bySecond, secondOf(pull.deadline), pull);
    this.#count += 1;
    this.#timer ??= this.#clock.setTimer(this.#options.scanMs, () => {
      this.#scan();
    });
    return true;
  }

  /** Whether a pull of the group waits at the end of the queue, because its filter has rejected all messages since it began. */
  isFiltering({ group, topic, queueId }: Pick<LongPoll, 'topic' | 'queueId' | 'group'>): boolean {
    for (const pull of this.#queues.get(topic)?.get(queueId) ?? [])
      if (pull.group === group && pull.filter !== null) return true;
    return false;
  }

  /** False once the pull has been resumed or dropped. */
  holds(pull: LongPoll): boolean {
    return this.#byConnection.get(pull.connection)?.has(pull) === true;
  }

  /** Ends the wait of a pull without resuming it. */
  drop(pull: LongPoll): void {
    if (this.holds(pull)) this.#remove(pull);
  }

  /** A message became readable in this queue; `maxOffset` is the offset after it. */
  arrived(topic: string, queueId: number, maxOffset: number, tagsCode: number): void {
    const held = this.#queues.get(topic)?.get(queueId);
    if (held === undefined) {
      return;
    }
    for (const pull of held) {
      if (
        pull.fromOffset < maxOffset
          ? pull.filter === null || pull.filter.mayMatch(tagsCode)
          : pull.isStale?.() === true
      ) {
        this.#wake(pull);
      }
    }
  }

  /** Drops the pulls of this connection. */
  connectionClosed(connection: CallerConnection): void {
    for (const pull of this.#byConnection.get(connection) ?? []) {
      this.#remove(pull);
    }
  }

  /** Drops the pulls that another replica forwarded over this connection for these clients. */
  forwardedClosed(connection: CallerConnection, clients: ReadonlySet<string>): void {
    for (const pull of this.#byConnection.get(connection) ?? []) {
      if (pull.forwardedFor !== null && clients.has(pull.forwardedFor)) this.#remove(pull);
    }
  }

  /** Drops the pulls that need no response any more. */
  dropAbandoned(): void {
    for (const held of this.#byConnection.values()) {
      for (const pull of held) if (pull.caller?.abandoned === true) this.#remove(pull);
    }
  }

  /** Resumes all pulls after a change of master, so that they are forwarded to the new one or rejected. */
  releaseAll(): void {
    for (const held of [...this.#byConnection.values()]) {
      for (const pull of held) {
        this.#wake(pull);
      }
    }
  }

  /** Drops all pulls without a response and stops the timer. */
  stop(): void {
    this.#queues.clear();
    this.#byConnection.clear();
    this.#bySecond.clear();
    this.#filters.clear();
    this.#shares.clear();
    this.#woken.clear();
    this.#options.memory.give(this.#bytes);
    this.#bytes = 0;
    this.#count = 0;
    this.#stopTimer();
  }

  #scan(): void {
    this.#timer = null;
    const now = this.#clock.monotonic();
    for (const [second, held] of this.#bySecond) {
      if (second > secondOf(now)) continue;
      for (const pull of held) if (pull.deadline <= now) this.#wake(pull);
    }
    if (this.#count > 0) {
      this.#timer = this.#clock.setTimer(this.#options.scanMs, () => {
        this.#scan();
      });
    }
  }

  #wake(pull: LongPoll): void {
    if (this.#woken.has(pull)) return;
    this.#leaveQueue(pull);
    this.#woken.add(pull);
    this.#resumeLater();
  }

  #resumeLater(): void {
    if (this.#resuming) return;
    this.#resuming = true;
    this.#clock.immediate(() => {
      this.#resuming = false;
      this.#resumeSome();
    });
  }

  #resumeSome(): void {
    const until = this.#clock.monotonic() + RESUME_MS_MAX;
    let resumed = 0;
    for (const next of this.#woken) {
      if (resumed > 0 && this.#clock.monotonic() >= until) break;
      resumed += 1;
      this.#remove(next);
      if (!next.connection.closed) next.resume();
    }
    if (this.#woken.size > 0) this.#resumeLater();
  }

  /** The memory of a filter counts once, for the first pull that waits with it. */
  #takeMemory({ filter, bytes }: LongPoll): boolean {
    const sharing = filter === null ? 0 : (this.#filters.get(filter) ?? 0);
    const needed = PULL_BYTES + bytes + (filter === null || sharing > 0 ? 0 : filter.bytes);
    if (!this.#options.memory.take(needed)) return false;
    if (filter !== null) this.#filters.set(filter, sharing + 1);
    this.#bytes += needed;
    return true;
  }

  #giveMemory({ filter, bytes }: LongPoll): void {
    let freed = PULL_BYTES + bytes;
    if (filter !== null) {
      const sharing = (this.#filters.get(filter) ?? 1) - 1;
      if (sharing > 0) {
        this.#filters.set(filter, sharing);
      } else {
        this.#filters.delete(filter);
        freed += filter.bytes;
      }
    }
    this.#bytes -= freed;
    this.#options.memory.give(freed);
  }

  #leaveQueue(pull: LongPoll): void {
    const queues = this.#queues.get(pull.topic);
    if (queues === undefined) return;
    removeFrom(queues, pull.queueId, pull);
    if (queues.size === 0) this.#queues.delete(pull.topic);
  }

  #remove(pull: LongPoll): void {
    if (!this.#woken.delete(pull)) this.#leaveQueue(pull);
    removeFrom(this.#byConnection, pull.connection, pull);
    removeFrom(this.#bySecond, secondOf(pull.deadline), pull);
    this.#count -= 1;
    this.#shares.give(pull.owner);
    this.#giveMemory(pull);
    if (this.#count === 0) {
      this.#stopTimer();
    }
  }

  #stopTimer(): void {
    if (this.#timer !== null) {
      this.#clock.clearTimer(this.#timer);
      this.#timer = null;
    }
  }
}

function secondOf(ms: number): number {
  return Math.floor(ms / 1_000);
}

function addTo<K>(sets: Map<K, Set<LongPoll>>, key: K, pull: LongPoll): void {
  const set = sets.get(key);
  if (set === undefined) {
    sets.set(key, new Set([pull]));
  } else {
    set.add(pull);
  }
}

function removeFrom<K>(sets: Map<K, Set<LongPoll>>, key: K, pull: LongPoll): void {
  const set = sets.get(key);
  if (set?.delete(pull) === true && set.size === 0) {
    sets.delete(key);
  }
}
