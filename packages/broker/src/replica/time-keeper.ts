import type { Clock } from '@ledgermq/platform';
import type { RemoveTimers } from '../machine/command.ts';
import type { BrokerMachine } from '../machine/machine.ts';
import { GroupClock } from './group-clock.ts';
import type { Proposer } from './propose/proposer.ts';

/** Interval at which the time is written to the log while anything waits. */
const RECORD_MS = 5_000;
/** A wall clock that gains more than this is recorded at once. */
const WALL_JUMP_MS = 100;

export interface TimeKeeperPorts {
  readonly machine: Pick<BrokerMachine, 'waiting' | 'transactions' | 'leases' | 'deduplicationKeys'>;
  readonly proposer: Pick<Proposer, 'propose'>;
  /** Ids of the other members. */
  readonly others: () => readonly string[];
  readonly clock: Pick<Clock, 'now' | 'monotonic' | 'suspendedMs'>;
}

/** The state of the group clock, as a command records it. */
export type ClockState = Pick<RemoveTimers, 'now' | 'wallAhead' | 'wallOffset'>;

/**
 * Keeps the `GroupClock` in the log, for the masters that follow. Its state is recorded before any time that is taken
 * from it, so that the log never has a time without the means to continue from it.
 */
export class TimeKeeper {
  readonly clock: GroupClock;
  readonly #ports: TimeKeeperPorts;
  /** The state that this master proposed last; null if there is none, or if it was not applied. */
  #recorded: ClockState | null = null;

  constructor(ports: TimeKeeperPorts) {
    this.#ports = ports;
    const { clock, others, machine } = ports;
    const withSuspensions = {
      now: () => clock.now(),
      monotonic: () => (clock.suspendedMs?.() ?? 0) + clock.monotonic(),
    };
    this.clock = new GroupClock({ clock: withSuspensions, others, logged: () => machine.waiting.time });
  }

  /** Sets the clock for this replica's term as master. Returns false if it must first hear from other members. */
  begin(term: number): boolean {
    const waiting = this.#waiting;
    if (waiting && !this.clock.mayBegin(term)) return false;
    this.clock.begin(term, waiting);
    this.#recorded = null;
    return true;
  }

  /** Must be called regularly while this replica is the master. */
  tick(): void {
    const state = this.state();
    if (this.#waiting) this.#record(state);
  }

  now(): number {
    return this.clock.now();
  }

  fromWall(wall: number): number {
    return this.clock.fromWall(wall);
  }

  skip(ms: number): void {
    this.clock.skip(ms);
  }

  /** The current time, for a record that is proposed next. */
  stamp(): number {
    const state = this.state();
    this.#record(state);
    return state.now;
  }

  state(): ClockState {
    const { clock } = this;
    const { wallOffset } = clock;
    const state = { now: clock.now(), wallAhead: clock.wallAhead() };
    return wallOffset === null ? state : { ...state, wallOffset };
  }

  get #waiting(): boolean {
    const { waiting, transactions, leases, deduplicationKeys } = this.#ports.machine;
    return (
      waiting.size +
        transactions.openCount +
        transactions.parkedCount +
        leases.count +
        deduplicationKeys.count >
      0
    );
  }

  #record(state: ClockState): void {
    const last = this.#recorded;
    const current =
      last !== null &&
      state.now - last.now < RECORD_MS &&
      state.wallAhead - last.wallAhead <= WALL_JUMP_MS &&
      state.wallOffset === last.wallOffset;
    if (current) return;
    this.#recorded = state;
    this.#ports.proposer.propose({ type: 'removeTimers', timers: [], ...state }, ({ type }) => {
      if (type !== 'applied' && this.#recorded === state) this.#recorded = null;
    });
  }
}
