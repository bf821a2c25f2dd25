import type { ledgermq } from '#generated/command.js';
import { readInt64, toNumber } from './proto-int64.ts';

/** When a delayed record is to be delivered. Both times are by the `GroupClock`. */
export interface RecordTimer {
  readonly due: number;
  /** When the record was proposed. */
  readonly now: number;
}

/** The delayed records of one entry, by position. */
export class EntryTimers {
  /** When the entry was proposed. */
  readonly now: number;
  readonly #dues: ReadonlyMap<number, number>;

  constructor({ now, positions, dues }: ledgermq.machine.Timers.$Properties) {
    this.now = readInt64(now);
    this.#dues = new Map((positions ?? []).map((position, at) => [position, readInt64(dues?.[at])] as const));
  }

  of(position: number): RecordTimer | null {
    const due = this.#dues.get(position);
    return due === undefined ? null : { due, now: this.now };
  }
}

/** What a command or the machine's row says about wall clocks; see `GroupClock`. */
export function readWallClocks({
  wallAhead,
  wallOffset = null,
}: Pick<ledgermq.machine.RemoveTimers.$Properties, 'wallAhead' | 'wallOffset'>): {
  readonly wallAhead: number;
  readonly wallOffset?: number;
} {
  return {
    wallAhead: toNumber(wallAhead),
    ...(wallOffset === null ? {} : { wallOffset: toNumber(wallOffset) }),
  };
}

/** Null if the entry has no delayed record. */
export function timersToProto(
  timers: ReadonlyMap<number, RecordTimer>,
): ledgermq.machine.Timers.$Properties | null {
  if (timers.size === 0) return null;
  const all = [...timers.values()];
  return {
    now: all.reduce((latest, { now }) => Math.max(latest, now), 0),
    positions: [...timers.keys()],
    dues: all.map(({ due }) => due),
  };
}
