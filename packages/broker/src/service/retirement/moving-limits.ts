import {
  limitsIn,
  MOVING_TO,
  retryTopicOf,
  shareOf,
  type DividedLimits,
  type LimitClaim,
  type LimitClaims,
  type LimitShare,
} from '@ledgermq/protocol';
import { countHeld } from '../../machine/tables/leases/held-rows.ts';
import type { Duty, DutyRun, Steps } from '../../replica/duties/duty.ts';
import type { ServiceContext } from '../common/service-context.ts';
import { hashOf } from '../keys/key-cache.ts';
import { consumersOf } from '../keys/key-answer.ts';
import type { OtherGroups } from '../keys/other-groups.ts';

/** Interval at which a broker group that the topic leaves renews its shares. */
const RENEW_MS = 250;
/** The home takes and lends nothing until the others have had this time to report. One that is silent for longer only keeps what it has. */
const REPORT_MS = 2_500;
/** A share that delivers nothing, as behind a failing message, is given up after the first time, and asked for again after the second. Both grow with a slow rate. */
const UNUSED_MS = 1_500;
const PAUSE_MS = 10_000;

type Amounts = Omit<LimitShare, 'group'>;

const NOTHING: Amounts = { concurrency: 0, rate: 0 };

/** The limits of a topic in one broker group. Times are monotonic. */
interface Move {
  readonly home: string;
  readonly seenAt: number;
  /** At the home: what each of the others uses, by broker name and consumer group. */
  readonly claims: Map<string, { readonly at: number; readonly groups: Map<string, LimitClaim> }>;
  /** The present shares by consumer group. Null if the home gives none, as when it is gone. */
  shares: Map<string, Amounts> | null;
  isAsking: boolean;
  /** Whether the home has heard that this broker group neither has nor wants a share. */
  isIdle: boolean;
  /** By consumer group: its lag here, and when its share was last in use. */
  readonly progress: Map<string, { lag: number; at: number }>;
}

/**
 * Divides the limits of consumer groups while their topic moves into one broker group, its home. The home has them all, except for the
 * shares that it lends to the others while those have messages to deliver. See docs/decisions/0089-a-topic-grows-into-its-features.md.
 */
export class MovingLimits implements Duty {
  readonly name = 'moving-limits';
  readonly #context: ServiceContext;
  readonly #others: OtherGroups;
  readonly #moves = new Map<string, Move>();
  #run: DutyRun | null = null;

  constructor(context: ServiceContext, others: OtherGroups) {
    this.#context = context;
    this.#others = others;
  }

  /** What this broker group may deliver now of a topic that is moving; null if the stored part of the limits applies. */
  limitsNow(group: string, topic: string, limits: DividedLimits): DividedLimits | null {
    const move = this.watch(topic);
    if (move === null || move.shares === null) return null;
    const { replica, clock } = this.#context;
    if (!move.progress.has(group)) move.progress.set(group, { lag: 0, at: clock.monotonic() });
    if (move.home === replica.brokerName)
      move.shares.set(group, this.#shareOf(move.home, move, { group, topic }, limits));
    const share = move.shares.get(group) ?? NOTHING;
    return {
      ...(limits.concurrency !== undefined && { concurrency: share.concurrency }),
      ...(limits.rate !== undefined && { rate: { ...limits.rate, count: share.rate } }),
      part: 1,
      parts: 1,
    };
  }

  /** Null unless the topic is moving. */
  watch(topic: string): Move | null {
    const home = this.#homeOf(topic);
    if (home === null) return null;
    let move = this.#moves.get(topic);
    if (move?.home !== home) {
      const seenAt = this.#context.clock.monotonic();
      move = {
        home,
        seenAt,
        claims: new Map(),
        shares: new Map(),
        isAsking: false,
        isIdle: false,
        progress: new Map(),
      };
      this.#moves.set(topic, move);
      this.#run?.wakeIn(0);
    }
    return move;
  }

  /** The shares for another broker group; undefined unless this one is the home. */
  lend(topic: string, { brokerName, groups }: LimitClaims): LimitShare[] | undefined {
    const { replica, clock } = this.#context;
    const move = this.watch(topic);
    if (move?.home !== replica.brokerName) return undefined;
    if (!this.#others.names().includes(brokerName)) return [];
    const before = move.claims.get(brokerName)?.groups;
    const claims = new Map(groups.map((claim) => [claim.group, claim]));
    move.claims.set(brokerName, { at: clock.monotonic(), groups: claims });
    return groups.flatMap((claim) => {
      const { group } = claim;
      const limits = limitsIn(replica.groups.get(group), topic);
      // Leases that the home is just storing are counted by the second request.
      if (limits === null || !claim.wants || before?.get(group)?.wants !== true) return [];
      const share = this.#shareOf(brokerName, move, { group, topic }, limits);
      claims.set(group, { ...claim, ...larger(claim, share) });
      return { group, ...share };
    });
  }

  /** A broker group that has deleted the topic reports no more, so its last shares end here. */
  left(topic: string, brokerName: string): void {
    this.#moves.get(topic)?.claims.delete(brokerName);
  }

  *work(run: DutyRun): Steps {
    this.#run = run;
    for (;;) {
      for (const topic of this.#moves.keys()) {
        const move = this.watch(topic);
        if (move === null) this.#moves.delete(topic);
        else if (move.home !== this.#context.replica.brokerName && !move.isAsking) this.#renew(topic, move);
      }
      yield this.#moves.size === 0 ? Infinity : RENEW_MS;
    }
  }

  end(): void {
    this.#run = null;
    this.#moves.clear();
  }

  /** The successor of a home that is retiring has the same attribute, and borrows like the others. */
  #homeOf(topic: string): string | null {
    return this.#context.replica.topics.get(topic)?.attributes[MOVING_TO] || null;
  }

  /**
   * An equal share among those that want one, as far as the others have given it up. The home wants one always, and comes last. While it
   * is retiring, it comes first as long as it has messages to deliver.
   */
  #shareOf(
    name: string,
    move: Move,
    scope: { group: string; topic: string },
    limits: DividedLimits,
  ): Amounts {
    const { replica, clock } = this.#context;
    const now = clock.monotonic();
    if (now - move.seenAt < REPORT_MS) return NOTHING;
    const claims = [...move.claims].flatMap(([other, { at, groups }]) => {
      const claim = groups.get(scope.group);
      const isSilent = now - at > REPORT_MS;
      if (claim === undefined || (isSilent && !this.#others.names().includes(other))) return [];
      return { ...claim, name: other, wants: claim.wants && !isSilent };
    });
    const wanting = claims.flatMap((one) => (one.wants ? one.name : [])).sort();
    if (!this.#context.retiring()) wanting.push(move.home);
    else if (this.#claimOf(scope.group, scope.topic, move)?.wants === true) wanting.unshift(move.home);
    const amountOf = (kind: keyof Amounts, total: number, usedHere: number): number => {
      const equalShare = (one: string): number =>
        wanting.includes(one) ? shareOf(total, { part: wanting.indexOf(one) + 1, parts: wanting.length }) : 0;
      let left =
        total - (name === replica.brokerName ? 0 : Math.max(usedHere, equalShare(replica.brokerName)));
      for (const claim of claims) if (claim.name !== name) left -= claim[kind];
      return Math.max(0, Math.min(left, equalShare(name)));
    };
    return {
      concurrency: amountOf('concurrency', limits.concurrency ?? 0, this.#leased(scope.group, scope.topic)),
      rate: amountOf('rate', limits.rate?.count ?? 0, 0),
    };
  }

  #renew(topic: string, move: Move): void {
    const { replica } = this.#context;
    const known = new Set([...consumersOf(replica, topic), ...move.progress.keys()]);
    const groups = [...known].flatMap((group) => this.#claimOf(group, topic, move) ?? []);
    const isIdle = groups.every(({ wants, concurrency, rate }) => !wants && concurrency + rate === 0);
    if (groups.length === 0 || (isIdle && move.isIdle)) return;
    const question = { topic, epoch: 0, group: null, claims: { brokerName: replica.brokerName, groups } };
    move.isAsking = true;
    void this.#others.ask(move.home, question).then((answer) => {
      move.isAsking = false;
      move.isIdle = isIdle && answer?.shares !== undefined;
      if (answer === null) return;
      move.shares = answer.shares ? new Map(answer.shares.map((share) => [share.group, share])) : null;
    });
  }

  /** Null if the group has no limits. */
  #claimOf(group: string, topic: string, { shares, progress }: Move): LimitClaim | null {
    const { replica, clock } = this.#context;
    const limits = limitsIn(replica.groups.get(group), topic);
    if (limits === null) return null;
    const [now, lag, leased] = [clock.monotonic(), this.#lagOf(group, topic), this.#leased(group, topic)];
    const share = shares?.get(group) ?? NOTHING;
    const { rate } = limits;
    const unusedMs = UNUSED_MS + (rate === undefined ? 0 : (2 * rate.period) / Math.ceil(rate.count / 4));
    const last = progress.get(group) ?? { lag, at: now };
    const hasShare = (limits.concurrency === undefined || share.concurrency > 0) && (!rate || share.rate > 0);
    const idleMs = now - last.at;
    const isTrying = idleMs < unusedMs ? !hasShare : idleMs > unusedMs + Math.max(PAUSE_MS, 4 * unusedMs);
    const at = leased > 0 || lag !== last.lag || isTrying ? now : last.at;
    progress.set(group, { lag, at });
    return {
      group,
      wants: lag > 0 && now - at < unusedMs,
      ...larger(share, { concurrency: leased, rate: 0 }),
    };
  }

  #leased(group: string, topic: string): number {
    return countHeld(this.#context.replica.tables.leases, { group, topic, retryKey: hashOf(topic) });
  }

  /** The messages that the group has not acknowledged in the topic and in its retry topic. */
  #lagOf(group: string, topic: string): number {
    const { tables, queues, offsets } = this.#context.replica;
    let lag = 0;
    for (const name of [topic, retryTopicOf(group)])
      for (const { queueId } of tables.topics.topic(name)?.queues.all() ?? []) {
        const { minOffset = 0, maxOffset = 0 } = queues.bounds(name, queueId) ?? {};
        const leased = tables.leases.of(group, name, queueId);
        if (leased?.setAside && leased.firstAwaited >= maxOffset) continue;
        const next = Math.max(minOffset, leased?.next ?? offsets.get(group, name, queueId) ?? 0);
        lag += maxOffset - next + (leased?.size ?? 0);
      }
    return lag;
  }
}

function larger(one: Amounts, other: Amounts): Amounts {
  return { concurrency: Math.max(one.concurrency, other.concurrency), rate: Math.max(one.rate, other.rate) };
}
