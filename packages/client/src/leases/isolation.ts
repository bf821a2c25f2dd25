import type { Clock, TimerHandle } from '@ledgermq/platform';
import type { Lease } from './lease.ts';

export interface IsolationPorts {
  readonly clock: Clock;
  readonly leaseTime: number;
  /** Whether leases are extended while the application works. If not, a message ends when its lease does. */
  readonly extendsLeases: boolean;
  /** Whether the application is working on messages. */
  readonly isBusy: () => boolean;
  /** Whether the application could begin another message now. */
  readonly hasRoom: () => boolean;
  /** Hands the suspect to the application. `ended` must follow, unless its time runs out. */
  readonly run: (lease: Lease) => void;
  /** Called when `holdsBack` has changed. */
  readonly changed: () => void;
}

/**
 * The time for which a suspect and other messages wait for each other at most, so that a slow or hung handler
 * does not stop the rest.
 */
const APART_MS = 3_000;
const LOOK_MS = 50;
/**
 * The number of earlier deliveries from which a message is kept apart from the suspects of all consumers in
 * the process. It lets a suspect go first, and a suspect waits for it for up to half a lease.
 */
const REPEATED_FROM = 2;

/** The state that all consumers of a process share, because a crash ends them all. */
interface Process {
  /** The consumer that has last started a suspect. */
  latest: Isolation;
  /** The running messages that have come back several times. One of them may end the process too. */
  readonly repeated: Set<Lease>;
}

const processByClock = new WeakMap<Clock, Process>();

/**
 * Runs suspects alone. A suspect is a message that has come back unsettled until only one attempt is left.
 *
 * A crash does not show which of the running messages has caused it. If it counted against all of them, one
 * poison message would make dead letters of healthy ones. So a suspect begins when the other messages have
 * ended, no other message begins while it runs, and the broker is told just before it begins. A crash then
 * counts against that message only. Neither side waits for the other for longer than `APART_MS`. See
 * docs/decisions/0059-suspects.md.
 */
export class Isolation {
  readonly #ports: IsolationPorts;
  /**
   * The suspects that have not begun; a broker group sends one at a time. Their leases are not extended, so
   * another member gets one that waits for long.
   */
  #waiting: Lease[] = [];
  /** The suspect whose turn it is. `since` is the time at which the broker was told, or at which the message began. */
  #current: { readonly lease: Lease; since: number; hasBegun: boolean } | null = null;
  /** The time at which the application last began a message that is no suspect. */
  #lastBegunAt = -Infinity;
  readonly #process: Process;
  #holdsBack = false;
  #timer: TimerHandle | null = null;

  constructor(ports: IsolationPorts) {
    this.#ports = ports;
    this.#process = processByClock.get(ports.clock) ?? { latest: this, repeated: new Set() };
    processByClock.set(ports.clock, this.#process);
  }

  /** Whether no other message may begin now. */
  get holdsBack(): boolean {
    return this.#holdsBack;
  }

  add(lease: Lease): void {
    this.#waiting.push(lease);
    this.advance();
  }

  /** Notes that the application has begun a message that is no suspect. */
  begun(now: number): void {
    this.#lastBegunAt = now;
  }

  /** Whether this message, which is no suspect, may begin. If not, it is given back. Otherwise `ended` must follow. */
  admits(lease: Lease, now: number): boolean {
    if (lease.message.reconsumeTimes < REPEATED_FROM) return true;
    const suspect = this.#hasRival(now) ? this.#process.latest.#current : this.#current;
    const isFree = suspect === null ? this.#waiting.length === 0 : now - suspect.since >= APART_MS;
    if (isFree) this.#process.repeated.add(lease);
    else lease.giveBack(APART_MS);
    return isFree;
  }

  /** Notes that the application has finished a message, suspect or not. */
  ended(lease: Lease): void {
    if (this.#process.repeated.size > 0) this.#process.repeated.delete(lease);
    if (this.#current?.lease === lease) this.#current = null;
  }

  /**
   * Starts the next suspect if it can. Must be called when the application may have room, or may have finished its work.
   */
  advance(): void {
    if (this.#waiting.length === 0 && this.#current === null && !this.#holdsBack) return;
    const { clock, leaseTime, isBusy, hasRoom, changed } = this.#ports;
    const now = clock.monotonic();
    this.#waiting = this.#waiting.filter(({ expiresAt }) => expiresAt > now);
    if (this.#current?.hasBegun === true && !this.#isRunning(this.#current.lease, now)) this.#current = null;
    const isQuiet = !isBusy() || now - this.#lastBegunAt >= Math.min(APART_MS, leaseTime / 3);
    const hasTurn =
      this.#current === null &&
      !this.#hasRival(now) &&
      ![...this.#process.repeated].some(({ receivedAt }) => now - receivedAt < leaseTime / 2);
    const next = hasTurn && isQuiet && hasRoom() ? this.#waiting.shift() : undefined;
    if (next !== undefined) this.#start(next);
    const before = this.#holdsBack;
    this.#holdsBack =
      this.#current === null ? hasTurn && this.#waiting.length > 0 : now - this.#current.since < APART_MS;
    if (this.#holdsBack || this.#waiting.length > 0) this.#timer ??= clock.setTimer(LOOK_MS, this.#look);
    if (this.#holdsBack !== before) changed();
  }

  /** Gives back the suspects that have not begun. */
  giveBackAll(): void {
    for (const lease of this.#waiting.splice(0)) lease.giveBack();
    if (this.#timer !== null) this.#ports.clock.clearTimer(this.#timer);
    this.#timer = null;
    this.#holdsBack = false;
  }

  #isRunning(lease: Lease, now: number): boolean {
    return this.#ports.extendsLeases || lease.expiresAt > now;
  }

  /** Whether the suspect of another consumer of this process is running. */
  #hasRival(now: number): boolean {
    const { latest } = this.#process;
    return latest !== this && latest.#current !== null && latest.#current.lease.expiresAt > now;
  }

  #start(lease: Lease): void {
    const { clock, leaseTime, hasRoom, run } = this.#ports;
    this.#process.latest = this;
    this.#current = { lease, since: clock.monotonic(), hasBegun: false };
    lease.confirm('start', clock, leaseTime, (isValid) => {
      // If the broker was slow, other messages have begun meanwhile.
      if (isValid && this.#holdsBack && hasRoom() && !lease.isThrottled) {
        this.#current = { lease, since: clock.monotonic(), hasBegun: true };
        run(lease);
      } else {
        lease.giveBack();
        this.#current = null;
      }
      this.advance();
    });
  }

  readonly #look = (): void => {
    this.#timer = null;
    this.advance();
  };
}
