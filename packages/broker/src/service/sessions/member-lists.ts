import type { Buffer } from 'node:buffer';
import { within, type TimerHandle } from '@ledgermq/platform';
import {
  changeBetween,
  type ClientRegistry,
  type ConsumerGroupView,
  type MemberChange,
} from '../clients/client-registry.ts';
import type { OtherReplicas } from '../clients/other-replicas.ts';
import type { ServiceContext } from '../common/service-context.ts';
import { ESTABLISHED_MS, isEstablished, verdictOn, type ChangeVerdict } from './change-verdict.ts';
import { MemberInquiries, type MemberReport } from './member-inquiries.ts';
import type { MemberNotices } from './member-notices.ts';
import { RecentAnnouncements } from './recent-announcements.ts';

export interface MemberListParts {
  readonly clients: Pick<ClientRegistry, 'consumerGroup' | 'consumerIds'>;
  readonly notices: Pick<MemberNotices, 'announce' | 'notify' | 'backlogMs'>;
  readonly replicas: OtherReplicas;
}

/** What a replica that may not know all members has learnt about a group. */
interface Expectation {
  /** The members that are listed although only other replicas know them; null until a list has been asked for. */
  borrowed: Set<string> | null;
  /** The members whose leaving was announced before that. Other replicas may still know them. */
  readonly gone: Set<string>;
}

/** Time until every client has found a replica: RocketMQ's clients look up routes every 30 s, and send heartbeats as often. */
const ARRIVAL_MS = 65_000;
/** A replica that has had no master for longer may have been cut off from the clients too. */
const OUTAGE_MS = 10_000;
/** Time for the master to see a change that a follower has seen. Each further question waits as long as all before it. */
const MASTER_LEAD_MS = 100;
/** Time after which a follower accepts that another replica has not seen its change. */
const DISPUTE_MS = 1_500;
/** Time for which a member that the other replicas still know may be without a connection to the master. */
const RECONNECT_MS = 1_000;
/** The same time while clients are arriving. A gateway then has thousands of connections to open, and a second attempt waits behind them. */
const ARRIVAL_RECONNECT_MS = 5_000;
const FIRST_PAUSE_MS = 10;
const PAUSE_MS_MAX = 500;
/** Time for which the master waits for the other replicas before it takes a closed connection for the end of a member. */
const DOUBT_MS = 100;
/** The same time while clients are arriving, and keep all replicas busy. */
const ARRIVAL_DOUBT_MS = 1_000;
/** Members ask for the list every 20 s. */
const READER_MS = 30_000;
/** Members of one group that are remembered as gone. Above this, the group's list counts as complete. */
const GONE_MAX = 1_000;
/** Groups with an `Expectation`. The lists of further ones count as complete. */
const EXPECTATIONS_MAX = 100_000;
/** Changes that wait for their next question. Further ones are announced at once. */
const DOUBTS_MAX = 100_000;

/**
 * The lists of members from which consumers compute their queues, and the decision whether a change of connections is a change of a group.
 *
 * Each replica learns of members from their own connections. A failover moves those: the new master sees all members arrive one by one, and
 * the old one sees them leave, although no group has changed. So a replica that is in doubt asks the others:
 *
 * - A replica that clients may not have found yet *borrows* the members of the others for its lists. Their arrival is no change.
 * - A member whose connection to the master closes stays listed for a moment, as long as the other replicas know it.
 * - A follower checks that the master has sent the notices for a change. If no master vouches for that, it sends them itself.
 *
 * Without an answer, every change counts. A needless notice costs some requests, a missing one up to 20 s until members ask by themselves.
 * See docs/decisions/0103-notices-follow-changes.md.
 */
export class MemberLists {
  readonly #context: Pick<ServiceContext, 'leadership' | 'clock'>;
  readonly #parts: MemberListParts;
  readonly #inquiries: MemberInquiries;
  readonly #announcements = new RecentAnnouncements();
  /** By group. Empty while the lists are complete. */
  readonly #expectations = new Map<string, Expectation>();
  /** By group, the members whose connection has just closed. */
  readonly #reconnecting = new Map<string, Map<string, MemberChange>>();
  /** When a client last asked this replica for the list while it was not master. */
  readonly #readAt = new WeakMap<ConsumerGroupView, number>();
  readonly #timers = new Set<TimerHandle>();
  /** Monotonic time from which all clients have found this replica. */
  #completeFrom: number;
  /** Monotonic time since which no master is known; null while there is one. */
  #masterlessFrom: number | null;
  #wasMaster = false;
  #awaitsCompletion = false;
  #stopped = false;

  constructor(context: Pick<ServiceContext, 'leadership' | 'clock'>, parts: MemberListParts) {
    this.#context = context;
    this.#parts = parts;
    this.#inquiries = new MemberInquiries(parts.replicas, parts.clients, context.clock);
    this.#masterlessFrom = this.#now;
    this.#completeFrom = this.#now + ARRIVAL_MS;
  }

  /** The client ids of a group. Empty if none of them is connected here. Never rejects. */
  of(name: string): readonly string[] | Promise<readonly string[]> {
    const group = this.#parts.clients.consumerGroup(name);
    if (group === undefined) return [];
    if (!this.#isMaster) this.#readAt.set(group, this.#now);
    const expectation = this.#expectationOf(name);
    if (expectation === null || expectation.borrowed?.size === 0) return this.#idsOf(name);
    return this.#inquiries.aboutAll(name).then((reports) => {
      this.#borrow(name, expectation, reports);
      return this.#idsOf(name);
    });
  }

  changed(change: MemberChange): void {
    const { type, group, member } = change;
    if (type === 'joined' && this.#hasReturned(change)) return;
    if (type === 'reconnected' || type === 'resubscribed') this.#repeatSince(member.seenAt, change);
    if (!mayNeedNotice(change)) return;
    if (this.#isAlone || this.#timers.size >= DOUBTS_MAX) this.#announce(change, 'at-once');
    else if (!this.#isMaster) this.#changedAtFollower(change);
    else if (type === 'disconnected') void this.#awaitReconnection(change);
    else if (type === 'joined' && this.#mayBeArrival(group, member.clientId)) void this.#checkArrival(change);
    else this.#announce(change, 'at-once');
  }

  /** See `MemberInquiries.answer`. */
  answer(body: Buffer): Buffer {
    const vouches = this.#isMaster && this.#isComplete;
    return this.#inquiries.answer(body, vouches ? this.#parts.notices.backlogMs : null);
  }

  /** Must be called when the role of this replica or the known master has changed. */
  leadershipChanged(): void {
    const { leading, leader } = this.#context.leadership.current();
    const now = this.#now;
    // Behind a gateway, the routes do not contain the master's own address, so a former master loses its clients.
    const hasResigned = this.#wasMaster && !leading;
    if (hasResigned || now - (this.#masterlessFrom ?? now) > OUTAGE_MS) this.#completeFrom = now + ARRIVAL_MS;
    if (hasResigned) this.#expectations.clear();
    this.#wasMaster = leading;
    this.#masterlessFrom = leader === null ? (this.#masterlessFrom ?? now) : null;
  }

  stop(): void {
    this.#stopped = true;
    this.#inquiries.stop();
    for (const timer of this.#timers) this.#context.clock.clearTimer(timer);
  }

  get #now(): number {
    return this.#context.clock.monotonic();
  }

  get #isMaster(): boolean {
    return this.#context.leadership.current().leading;
  }

  get #isAlone(): boolean {
    return this.#parts.replicas.addresses.length === 0;
  }

  /** The first master has no predecessor from whom members could come. */
  get #isComplete(): boolean {
    return (
      this.#now >= this.#completeFrom || (this.#isMaster && this.#context.leadership.current().term <= 1)
    );
  }

  #hasReaders(group: ConsumerGroupView): boolean {
    return this.#now - (this.#readAt.get(group) ?? -Infinity) < READER_MS;
  }

  #idsOf(name: string): string[] {
    const ids = this.#parts.clients.consumerIds(name);
    const borrowed = this.#expectations.get(name)?.borrowed ?? [];
    const absent = [...borrowed, ...(this.#reconnecting.get(name)?.keys() ?? [])];
    return ids.length === 0 || absent.length === 0 ? ids : [...new Set([...ids, ...absent])];
  }

  /** @param when a `late` announcement may follow those of later changes, so the positions of the members do not tell who is affected */
  #announce(
    { type, group: { groupName }, member: { clientId } }: MemberChange,
    when: 'at-once' | 'late',
  ): void {
    // The group may have lost all members since the change, and got new ones.
    const group = this.#parts.clients.consumerGroup(groupName);
    if (group?.clients.has(clientId) === true) this.#parts.notices.notify(group, clientId);
    else this.#stopExpecting(groupName, clientId);
    if (type !== 'resubscribed') this.#listChanged(groupName, when === 'at-once' ? clientId : null);
  }

  #listChanged(name: string, clientId: string | null): void {
    const group = this.#parts.clients.consumerGroup(name);
    this.#announcements.note(name, this.#now);
    if (group !== undefined) this.#parts.notices.announce(group, clientId);
  }

  /** Notifies a member on its new connection, if it may have missed a notice since this monotonic time. */
  #repeatSince(time: number, { group, member: { clientId, allocation } }: MemberChange): void {
    if (allocation === 'shared' && this.#announcements.hasSince(group.groupName, time))
      this.#parts.notices.notify(group, clientId);
  }

  /** Null if this replica knows all members. */
  #expectationOf(name: string): Expectation | null {
    const known = this.#expectations.get(name);
    if (known !== undefined) return known;
    if (this.#isComplete || this.#isAlone || this.#expectations.size >= EXPECTATIONS_MAX) return null;
    const expectation: Expectation = { borrowed: null, gone: new Set() };
    this.#expectations.set(name, expectation);
    void this.#endExpectations();
    return expectation;
  }

  #stopExpecting(name: string, clientId: string): void {
    const expectation = this.#expectationOf(name);
    if (expectation === null) return;
    if (expectation.borrowed !== null) expectation.borrowed.delete(clientId);
    else if (expectation.gone.add(clientId).size >= GONE_MAX) expectation.borrowed = new Set();
  }

  /** Members that have not arrived in time cannot reach this replica, so the others take their queues. */
  async #endExpectations(): Promise<void> {
    if (this.#awaitsCompletion) return;
    this.#awaitsCompletion = true;
    while (this.#now < this.#completeFrom) await this.#sleep(Math.ceil(this.#completeFrom - this.#now));
    this.#awaitsCompletion = false;
    for (const [name, { borrowed }] of this.#expectations) {
      if (borrowed === null || borrowed.size === 0) continue;
      const group = this.#parts.clients.consumerGroup(name);
      if (group !== undefined && (this.#isMaster || this.#hasReaders(group))) this.#listChanged(name, null);
    }
    this.#expectations.clear();
  }

  /** The first reports determine the borrowed members. Later ones can only remove some, because a new member comes here by itself. */
  #borrow(name: string, expectation: Expectation, reports: readonly MemberReport[]): void {
    if (expectation.borrowed === null) {
      const members = this.#parts.clients.consumerGroup(name)?.clients;
      const established = reports.flatMap(({ ages }) => [...ages].filter(([, ms]) => ms >= ESTABLISHED_MS));
      const isAbsent = (id: string): boolean => members?.has(id) !== true && !expectation.gone.has(id);
      expectation.borrowed = new Set(established.map(([id]) => id).filter(isAbsent));
    }
    for (const id of expectation.borrowed) {
      if (reports.some(({ ages }) => ages.has(id))) continue;
      expectation.borrowed.delete(id);
      this.#listChanged(name, null);
    }
  }

  /** Whether a member that has joined was listed all the time. If so, it gets the notices that it has missed. */
  #hasReturned(change: MemberChange): boolean {
    const { group, member } = change;
    const before = this.#endReconnection(group.groupName, member.clientId)?.member;
    const isBorrowed = this.#expectations.get(group.groupName)?.borrowed?.delete(member.clientId) === true;
    if (before !== undefined)
      this.changed({ type: changeBetween(before, member) ?? 'reconnected', group, member: before });
    else if (isBorrowed) this.#repeatSince(this.#completeFrom - ARRIVAL_MS, change);
    return before !== undefined || isBorrowed;
  }

  /** False if lists without this member may have been given out. */
  #mayBeArrival({ groupName }: ConsumerGroupView, clientId: string): boolean {
    const expectation = this.#expectationOf(groupName);
    return expectation?.borrowed === null && !expectation.gone.has(clientId);
  }

  async #checkArrival(change: MemberChange): Promise<void> {
    const { group, member } = change;
    const reports = await this.#inquiries.about(group.groupName, member.clientId);
    if (isEstablished(member.clientId, reports, this.#now - member.joinedAt))
      this.#repeatSince(this.#completeFrom - ARRIVAL_MS, change);
    else this.#announce(change, 'late');
  }

  /** The end of a process closes its connections to all replicas, so the first report usually decides. */
  async #awaitReconnection(change: MemberChange): Promise<void> {
    const [name, id] = [change.group.groupName, change.member.clientId];
    const deadline = this.#now + (this.#isComplete ? RECONNECT_MS : ARRIVAL_RECONNECT_MS);
    const doubtMs = this.#isComplete ? DOUBT_MS : ARRIVAL_DOUBT_MS;
    const members = this.#reconnecting.get(name) ?? new Map<string, MemberChange>();
    this.#reconnecting.set(name, members.set(id, change));
    for (let pause = FIRST_PAUSE_MS; members.get(id) === change && this.#now < deadline; pause *= 3) {
      const reports = (await within(this.#context.clock, doubtMs, this.#inquiries.about(name, id))) ?? [];
      if (reports.length === 0 || !reports.every(({ ages }) => ages.has(id))) break;
      await this.#sleep(Math.max(0, Math.min(pause, PAUSE_MS_MAX, Math.ceil(deadline - this.#now))));
    }
    if (members.get(id) !== change) return;
    this.#endReconnection(name, id);
    // The member was listed until now.
    if (this.#isMaster) this.#announce(change, 'at-once');
    else this.#changedAtFollower(change);
  }

  #endReconnection(name: string, clientId: string): MemberChange | undefined {
    const members = this.#reconnecting.get(name);
    const change = members?.get(clientId);
    members?.delete(clientId);
    if (members?.size === 0) this.#reconnecting.delete(name);
    return change;
  }

  #changedAtFollower(change: MemberChange): void {
    const { type, group, member } = change;
    const borrowed = this.#expectations.get(group.groupName)?.borrowed ?? null;
    // The member may only have moved to the new master.
    if (type === 'disconnected' && borrowed !== null) borrowed.add(member.clientId);
    if ((type === 'disconnected' && borrowed !== null) || !this.#hasReaders(group))
      void this.#checkMaster(change);
    else this.#announce(change, 'late');
  }

  /** Asks the other replicas until it is clear whether this one has to announce a change. */
  async #checkMaster(change: MemberChange): Promise<void> {
    const { group, member } = change;
    const changedAt = this.#now;
    let verdict: ChangeVerdict = 'queued';
    for (let ageMs = 0; verdict === 'queued' || (verdict === 'disputed' && ageMs < DISPUTE_MS);) {
      await this.#sleep(Math.max(MASTER_LEAD_MS, Math.ceil(this.#now - changedAt)));
      const reports = await this.#inquiries.about(group.groupName, member.clientId);
      ageMs = this.#now - changedAt;
      verdict = verdictOn(change, reports, ageMs, !this.#hasReaders(group));
    }
    // What other replicas know does not matter to the list of a replica that has become master meanwhile.
    if (verdict === 'notify' || (verdict === 'disputed' && this.#isMaster)) this.#announce(change, 'late');
  }

  /** Never resolves after `stop`. */
  #sleep(ms: number): Promise<void> {
    return new Promise((resolve) => {
      if (this.#stopped) return;
      const timer = this.#context.clock.setTimer(ms, () => {
        this.#timers.delete(timer);
        resolve();
      });
      this.#timers.add(timer);
    });
  }
}

function mayNeedNotice({ type, group, member }: MemberChange): boolean {
  if (type === 'reconnected') return false;
  // RocketMQ's clients look at a new topic only after a notice. A client that names its queues does so by itself.
  if (type === 'resubscribed') return member.allocation !== 'none' && member.sharedQueues === undefined;
  return (
    group.sharing > 0 || member.allocation === 'shared' || (type === 'joined' && member.allocation === 'all')
  );
}
