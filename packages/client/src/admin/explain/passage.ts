import type { OffsetJump, QueueReading } from '@ledgermq/protocol/internal';

/** How the offset of a group has got past a message. */
export type Passage =
  | { readonly type: 'pending' }
  /** @property since the time of the last jump before that; 0 if there was none */
  | { readonly type: 'consumed'; readonly since: number }
  | { readonly type: 'leapt'; readonly jump: OffsetJump };

/** Between two jumps an offset moves only by consumption, so the jumps tell which messages a group has gone through. */
export function passageOf(
  { committed, leased, lease, handedOutTo, jumps }: QueueReading,
  offset: number,
): Passage {
  const position = Math.max(committed ?? 0, leased ? (handedOutTo ?? 0) : 0);
  if (offset >= position || lease !== null) return { type: 'pending' };
  let leap: OffsetJump | null = null;
  let end = position;
  for (const jump of jumps.toReversed()) {
    if (offset >= jump.to && offset < end) return { type: 'consumed', since: jump.at };
    if (offset >= jump.from && offset < jump.to) leap ??= jump;
    end = jump.from;
  }
  return leap === null || offset < end ? { type: 'consumed', since: 0 } : { type: 'leapt', jump: leap };
}
