import type { HeldKind, Holding } from '@ledgermq/protocol';
import { ByteTally } from '../../machine/tables/byte-tally.ts';
import type { SendOutcome } from '../../replica/outcome.ts';
import { holderBytesMax, poolBytes, spareBytes } from '../common/held-bytes.ts';
import { refused, type Refusal } from '../common/refusal.ts';
import type { ServiceContext } from '../common/service-context.ts';
import { timerKindOf, type DelayedBytes } from '../delay/delayed-bytes.ts';

/** To whom a message that waits is charged. A delayed half message has both. */
export interface Holders {
  /** The topic for which it is delayed. */
  readonly delayed: string | null;
  /** The producer group of its transaction. */
  readonly half: string | null;
}

const SENT_KINDS = ['delayed', 'retry', 'half'] as const;
type SentKind = (typeof SENT_KINDS)[number];
const WHAT = { delayed: 'delayed messages for', retry: 'retries in', half: 'open transactions of' } as const;
const LISTED_MAX = 20;

/** Admits delayed messages, retries and half messages within the limits of held-bytes.ts, and reports who is near a limit. */
export class HeldMessages {
  readonly #context: ServiceContext;
  readonly #delayed: DelayedBytes;
  /** Proposed, and not applied yet. */
  readonly #pending = { delayed: new ByteTally(), retry: new ByteTally(), half: new ByteTally() };

  constructor(context: ServiceContext, delayed: DelayedBytes) {
    this.#context = context;
    this.#delayed = delayed;
  }

  /**
   * Null if there is room for one more message.
   *
   * @param repeated a node or gateway repeats the request. Its first attempt may have taken the last room, and a refusal would tell
   *   the client that nothing is stored.
   */
  refusal({ delayed, half }: Holders, repeated: boolean): Refusal | null {
    for (const [kind, name] of [
      [timerKindOf(delayed ?? ''), delayed],
      ['half', half],
    ] as const) {
      if (name === null) continue;
      const { bytes, bytesMax } = this.#sentHolding(kind, name);
      if (bytes >= (repeated ? 2 * bytesMax + this.#context.config.maxMessageSize : bytesMax))
        return refused(
          'limit',
          `[LIMIT]the ${WHAT[kind]} ${name} have reached ${bytesMax} bytes, their share of store.diskSpace.heldBytesMax`,
        );
    }
    return null;
  }

  /** Counts a record that is about to be proposed. The proposal must get the returned function in the place of `settle`. */
  counting(
    holders: Holders,
    bytes: number,
    settle: (outcome: SendOutcome) => void,
  ): (outcome: SendOutcome) => void {
    this.#addPending(holders, bytes);
    return (outcome) => {
      this.#addPending(holders, -bytes);
      if (holders.delayed !== null && outcome.type === 'stored' && !outcome.duplicate)
        this.#delayed.stored(holders.delayed, bytes);
      settle(outcome);
    };
  }

  /** The largest of the holders that have used half of their limit. Empty unless this replica is the master. */
  nearLimit(): Holding[] {
    if (!this.#context.leadership.current().leading) return [];
    const holdings = SENT_KINDS.flatMap((kind) =>
      Array.from(this.#stored(kind).names(), (name) => this.#sentHolding(kind, name)),
    );
    const { leases, groups } = this.#context.replica.tables;
    for (const { groupName } of groups.all()) {
      if (leases.bytesOf(groupName) === 0) continue;
      const byTopic = new ByteTally();
      for (const { topic, bytes } of leases.queuesOf(groupName)) byTopic.add(topic, bytes);
      for (const topic of byTopic.names())
        holdings.push({ ...this.#holding('leased', groupName, byTopic.of(topic), leases.bytes), topic });
    }
    return holdings
      .filter(({ bytes, bytesMax }) => bytes >= bytesMax / 2)
      .sort((a, b) => b.bytes - a.bytes)
      .slice(0, LISTED_MAX);
  }

  #addPending({ delayed, half }: Holders, bytes: number): void {
    if (delayed !== null) this.#pending[timerKindOf(delayed)].add(delayed, bytes);
    if (half !== null) this.#pending.half.add(half, bytes);
  }

  #stored(kind: SentKind): Omit<ByteTally, 'add'> {
    return kind !== 'half' ? this.#delayed.tally(kind) : this.#context.replica.tables.transactions.openBytes;
  }

  #sentHolding(kind: SentKind, name: string): Holding {
    const stored = this.#stored(kind);
    const pending = this.#pending[kind];
    const bytes = stored.of(name) + pending.of(name);
    const holding = this.#holding(kind, name, bytes, stored.total + pending.total);
    // Open transactions have a limit in the log too, of which one holder must not take all.
    if (bytes < holding.bytesMax / 2 || kind === 'half') return holding;
    // What others have beyond the largest share is not taken from this holder.
    const largest = holderBytesMax(poolBytes(this.#context.config, kind), 0);
    let total = bytes + pending.total - pending.of(name);
    for (const other of stored.names()) if (other !== name) total += Math.min(largest, stored.of(other));
    const { leases } = this.#context.replica.tables;
    const all = SENT_KINDS.reduce(
      (sum, one) => sum + this.#stored(one).total + this.#pending[one].total,
      leases.bytes,
    );
    const spare = spareBytes(this.#context, all);
    const { bytesMax } = this.#holding(kind, name, bytes, total);
    return { ...holding, bytesMax: spare > 0 ? Math.max(bytesMax, bytes + spare) : bytesMax };
  }

  #holding(kind: HeldKind, name: string, bytes: number, total: number): Holding {
    return {
      kind,
      name,
      bytes,
      bytesMax: holderBytesMax(poolBytes(this.#context.config, kind), total - bytes),
    };
  }
}
