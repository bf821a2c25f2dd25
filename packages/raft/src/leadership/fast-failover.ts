import type { Clock, Random, TimerHandle } from '@ledgermq/platform';
import type { RaftConfig } from '../ports/config.ts';
import type { RaftView } from '../core/status.ts';

/** The state that fast failover needs to know. */
export interface ElectionView extends Pick<RaftView, 'role' | 'term' | 'leader'> {
  /** The member that was last promised a vote for the next term, unless this one has campaigned since. */
  readonly supported: string | null;
  /** See RaftNode.backOffs. */
  readonly backOffs: number;
  /** See RaftNode.saving. Omitted means false. */
  readonly saving?: boolean;
}

export interface FastFailoverOptions {
  readonly id: string;
  /** Ids of all voters, including this member if it is one. */
  readonly voters: readonly string[];
  readonly config: RaftConfig;
  readonly clock: Clock;
  readonly random: Random;
  /** The current state of the member. */
  readonly view: ElectionView;
  isDrained(member: string): boolean;
  /** Starts a pre-vote. */
  campaign(): void;
}

/**
 * Number of times that the timer fires without interrupting a newly started term. An election is in progress, and its votes
 * may be waiting for disks; restarting it each time could prevent a slow election from completing.
 */
const OWN_ELECTION_PATIENCE = 3;
const OTHER_ELECTION_PATIENCE = 1;
/** The same after each request of a member that was promised a vote. It repeats them until it starts a term. */
const SUPPORTED_PATIENCE = 2;
/**
 * Each term that ends without a leader multiplies the wait by this factor, until the election timeout comes first. Otherwise no
 * election would ever complete if votes take longer than the initial wait, because of a slow disk or a busy machine.
 */
const PATIENCE_GROWTH = 4;
/** Campaigns after the lost leader has connected again: about ten seconds with the default intervals. */
const CAMPAIGNS_AFTER_RETURN = 100;

/**
 * Starts elections when a connection to the leader closes, without waiting for the election timeout. A killed process
 * closes its sockets, so this is the earliest sign of a failure. If it is a false alarm, no harm is done: the pre-vote
 * fails while others hear from the leader.
 *
 * Survivors start one after the other: each waits for its rank among the connected members times `hintRankDelayMs`, plus a
 * random delay. It retries until a leader is known. A drained member starts `reconnectDelayMs` later, when the others have had
 * their chance.
 *
 * A member that connects to a quorum and hears of no leader campaigns once, so that a group whose majority was restarted does
 * not wait for the timeout either.
 */
export class FastFailover {
  readonly #options: FastFailoverOptions;
  readonly #connected = new Set<string>();
  #voters: readonly string[];
  #timer: TimerHandle | null = null;
  /** The leader whose connection closed, until it connects again or the retries end. */
  #lost: string | null = null;
  #campaignsLeft = Infinity;
  /** True until the preferred leader has been connected to a quorum for the first time. */
  #startPending: boolean;
  #seenTerm = 0;
  #patience = 0;
  /** Terms that have begun since the retries started. */
  #terms = 0;
  #seenBackOffs = 0;

  constructor(options: FastFailoverOptions) {
    this.#options = options;
    this.#voters = options.voters;
    // A member without peers needs no preference, because no other member could lead.
    this.#startPending = options.config.preferredLeader === options.id || options.voters.length === 1;
  }

  start(): void {
    this.#startIfQuorum();
  }

  stop(): void {
    this.#cancel();
    this.#startPending = false;
  }

  setVoters(voters: readonly string[]): void {
    this.#voters = voters;
  }

  isConnected(peer: string): boolean {
    return this.#connected.has(peer);
  }

  peerOpened(peer: string): void {
    const sawQuorum = this.#seesQuorum();
    this.#connected.add(peer);
    if (peer === this.#lost) this.#awaitReturnedLeader();
    this.#startIfQuorum();
    if (!sawQuorum && this.#timer === null) this.#campaignUnlessLed();
  }

  /** @param wasLeader whether `peer` was the leader when the connection closed. */
  peerClosed(peer: string, wasLeader: boolean): void {
    this.#connected.delete(peer);
    if (!wasLeader) return;
    this.#lost = peer;
    this.#begin(this.#rankDelayMs());
  }

  /** A leader is known, so retries stop. */
  leaderKnown(): void {
    this.#startPending = false;
    this.#cancel();
  }

  /**
   * A leader that is still in office gets time for a heartbeat. One that has restarted connects long before it has recovered its
   * log, so the retries then go on. Their number is limited, because a removed member never hears of a leader.
   */
  #awaitReturnedLeader(): void {
    this.#lost = null;
    this.#campaignsLeft = CAMPAIGNS_AFTER_RETURN;
    this.#arm(this.#options.config.reconnectDelayMs + this.#rankDelayMs());
  }

  /** Grows with the rank of this member among the possible new leaders, by id. */
  #rankDelayMs(): number {
    const { id, config, random } = this.#options;
    const rank = this.#voters.filter(
      (voter) => voter < id && this.#connected.has(voter) && (this.#isDrained(id) || !this.#isDrained(voter)),
    ).length;
    const drainedMs = this.#isDrained(id) ? config.reconnectDelayMs : 0;
    return drainedMs + rank * config.hintRankDelayMs + random.nextInt(config.hintJitterMs + 1);
  }

  #isDrained(member: string): boolean {
    return this.#options.isDrained(member);
  }

  /** Does not retry: a member that was removed while it was down never hears of a leader. */
  #campaignUnlessLed(): void {
    const { view, clock, config } = this.#options;
    const { term } = view;
    // The first election of a group is left to the preferred leader.
    if (term === 0 || view.leader !== null || !this.#seesQuorum()) return;
    this.#timer = clock.setTimer(config.reconnectDelayMs + this.#rankDelayMs(), () => {
      this.#timer = null;
      const electing = view.term !== term || view.role === 'candidate';
      if (!electing && view.leader === null) this.#options.campaign();
    });
  }

  #startIfQuorum(): void {
    if (!this.#startPending || !this.#seesQuorum()) return;
    this.#startPending = false;
    if (!this.#isDrained(this.#options.id)) this.#begin(0);
  }

  /** Without a quorum a pre-vote cannot succeed. */
  #seesQuorum(): boolean {
    const seen = this.#voters.filter((voter) => voter === this.#options.id || this.#connected.has(voter));
    return seen.length > this.#voters.length / 2;
  }

  #begin(delayMs: number): void {
    this.#seenTerm = this.#options.view.term;
    this.#patience = 0;
    this.#terms = 0;
    this.#campaignsLeft = Infinity;
    this.#arm(delayMs);
  }

  #arm(delayMs: number): void {
    if (this.#timer !== null) this.#options.clock.clearTimer(this.#timer);
    this.#timer = this.#options.clock.setTimer(delayMs, () => this.#fire());
  }

  #cancel(): void {
    if (this.#timer !== null) this.#options.clock.clearTimer(this.#timer);
    this.#timer = null;
    this.#lost = null;
  }

  #fire(): void {
    this.#timer = null;
    const { config, random } = this.#options;
    const now = this.#options.view;
    if (now.leader !== null || this.#campaignsLeft === 0) {
      this.#cancel();
      return;
    }
    // Set the timer first, because the campaign may complete immediately and cancel it.
    const span = config.hintRetryMsMax - config.hintRetryMsMin;
    this.#arm(config.hintRetryMsMin + random.nextInt(span + 1));
    // The wait for the others begins when this member's own vote has left.
    if (now.saving === true || !this.#mayCampaign(now)) return;
    this.#campaignsLeft--;
    this.#options.campaign();
  }

  #mayCampaign(now: ElectionView): boolean {
    if (now.term !== this.#seenTerm) {
      this.#seenTerm = now.term;
      const initial = now.role === 'candidate' ? OWN_ELECTION_PATIENCE : OTHER_ELECTION_PATIENCE;
      this.#patience = initial * PATIENCE_GROWTH ** this.#terms++;
    }
    if (now.supported !== null && now.backOffs !== this.#seenBackOffs)
      this.#patience = Math.max(this.#patience, SUPPORTED_PATIENCE);
    this.#seenBackOffs = now.backOffs;
    if (this.#patience > 0) {
      this.#patience--;
      return false;
    }
    return this.#seesQuorum();
  }
}
