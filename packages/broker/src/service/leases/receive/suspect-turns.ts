import { TABLE_ROWS_MAX } from '@ledgermq/settings';
import { LRUCache } from 'lru-cache';
import { pairKey } from '../../../machine/table.ts';
import type { GroupPort } from '../../../replica/group-port.ts';
import { ANONYMOUS_SPREAD_MS, hasFailedBySilence, SPREAD_MS } from '../older-clients.ts';
import type { ReceivePlan } from './receive-plan.ts';
import type { Waiter } from './waiter.ts';

/** The suspect that a member has got last. */
interface Turn {
  readonly topic: string;
  readonly queueId: number;
  readonly offset: number;
  readonly lease: number;
  /** The time at which the suspect was dispatched, by the group clock. */
  readonly begunAt: number;
  isApplied: boolean;
  /** Whether the member has let the lease of a suspect run out and is still there. */
  failsBySilence: boolean;
}

/**
 * Lets each member of a group have one suspect at a time.
 *
 * A suspect is a message whose deliveries keep ending unsettled, so it may be what crashes its consumers. Its
 * next such ending makes it a dead letter. If a member had two suspects, the crash of one would also cost the
 * other. Members without an id count as one member.
 */
export class SuspectTurns {
  readonly #replica: GroupPort;
  /** The last turn of each member. The cache has room for as many members as can own leases. */
  readonly #turns = new LRUCache<string, Turn>({
    maxSize: TABLE_ROWS_MAX,
    sizeCalculation: () => 1,
  });

  constructor(replica: GroupPort) {
    this.#replica = replica;
  }

  /** The time by the group clock from which the member may have another one, if `waiting` suspects are due. */
  nextAt(waiter: Waiter, waiting: number, now: number): number {
    const { group } = waiter.request;
    const turn = this.#turns.get(keyOf(waiter));
    if (turn === undefined) return 0;
    const rows = this.#replica.tables.leases.of(group, turn.topic, turn.queueId)?.rows;
    const slot = rows?.find(turn.offset) ?? -1;
    const isHeld = slot >= 0 && rows?.isHeld(slot) === true && rows.lease(slot) === turn.lease;
    if (!isHeld && turn.isApplied) return 0;
    const endsAt = isHeld ? rows.visibleAt(slot) : turn.begunAt + SPREAD_MS;
    if (waiter.member === null) return Math.min(endsAt, turn.begunAt + ANONYMOUS_SPREAD_MS / waiting);
    turn.failsBySilence ||= isHeld && hasFailedBySilence(rows, slot, now);
    return turn.failsBySilence ? Math.min(endsAt, turn.begunAt + SPREAD_MS / waiting) : endsAt;
  }

  begin(waiter: Waiter, { queues, rules: { lease } }: ReceivePlan, now: number): void {
    const failsBySilence = this.#turns.get(keyOf(waiter))?.failsBySilence === true;
    const turn = { lease, begunAt: now, isApplied: false, failsBySilence };
    for (const { topic, queueId, offsets } of queues)
      this.#turns.set(keyOf(waiter), { ...turn, topic, queueId, offset: offsets[0] ?? 0 });
  }

  /** Notes that a suspect's entry is applied. From now on the lease table says whether the member has it. */
  applied(waiter: Waiter, plan: ReceivePlan): void {
    const turn = this.#turns.get(keyOf(waiter));
    if (turn?.lease === plan.rules.lease) turn.isApplied = true;
  }
}

function keyOf({ request, member }: Waiter): string {
  return pairKey(request.group, member ?? '');
}
