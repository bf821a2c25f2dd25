import type { OffsetJump, QueueReading } from '@ledgermq/protocol';

/** How the offset of a group has got past a message. */
export type Passage =
  | { readonly type: 'pending' }
  /**
   * @property since the time of the last start or reset before that; 0 if there was none
   * @property maySeek whether the commit came from a program that can pass over messages
   */
  | { readonly type: 'consumed'; readonly since: number; readonly maySeek: boolean }
  | { readonly type: 'leapt'; readonly jump: OffsetJump };

/** Between two jumps an offset moves only by consumption, so the jumps tell which messages a group has gone through. */
export function passageOf(reading: QueueReading, offset: number): Passage {
  const { committed, leased, lease, handedOutTo, jumps } = reading;
  const position = Math.max(committed ?? 0, leased ? (handedOutTo ?? 0) : 0);
  if (offset >= position || lease !== null) return { type: 'pending' };
  let leap: OffsetJump | null = null;
  let end = position;
  for (const [index, jump] of [...jumps.entries()].reverse()) {
    const isAfter = offset >= jump.to && offset < end;
    const isWithin = offset >= jump.from && offset < jump.to;
    if (isAfter || (isWithin && followsConsumption(jump, reading))) {
      const since = jumps.slice(0, index + 1).findLast(({ kind }) => kind !== 'commits')?.at ?? 0;
      return { type: 'consumed', since, maySeek: !isAfter };
    }
    if (isWithin) leap ??= jump;
    end = jump.from;
  }
  return leap === null || offset < end
    ? { type: 'consumed', since: 0, maySeek: false }
    : { type: 'leapt', jump: leap };
}

/** A commit does not say whether its sender has consumed a message. The master knows whether it has served it. */
function followsConsumption({ kind, by, leasedTo }: OffsetJump, { served, filters }: QueueReading): boolean {
  if (kind === 'reset' || kind === 'start' || leasedTo > 0) return false;
  if (served === true) return true;
  // What a filter rejects is not served either.
  const isRejected = filters.some(({ accepts }) => !accepts);
  return kind === 'commits' && by === '' && (served === null || isRejected);
}
