import { shapeKeeper } from '@ledgermq/platform/internal';
import { retryTopicOf, TopicPerm } from '@ledgermq/protocol';
import { hasPriorities, lastLowestQueue } from '@ledgermq/protocol/internal';
import { supports } from '../../../machine/cluster-version.ts';
import { machineLimits } from '../../../machine/machine-limits.ts';
import type { GroupQueue } from '../../../machine/tables/leases/leased-queue.ts';
import type { Queue } from '../../../machine/tables/queues.ts';
import type { Topic } from '../../../machine/tables/topics.ts';
import type { GroupPort, MessageFilter } from '../../../replica/group-port.ts';
import type { KeyCache } from '../../keys/key-cache.ts';
import { HOLD_CHECK_MS, type KeyHold } from '../../keys/key-holds.ts';
import type { WatchRequest } from '../lease-requests.ts';
import type { Allowance } from '../limits/delivery-limits.ts';
import type { LapsedLeases } from '../settle/lapsed-leases.ts';
import type { GroupSubscription } from '../subscriptions/group-subscription.ts';
import type { HasRoom, PlannedMove } from './backlog-mover.ts';
import { QueueDispatcher } from './queue-dispatcher.ts';
import { QueueView, type Round } from './queue-view.ts';
import type { PlannedQueue, ReceivePlan } from './receive-plan.ts';
import type { ReceiveReader } from './receive-reader.ts';

/** What one round reads at most, which takes a few milliseconds. */
const MESSAGES_MAX = 4_096;
const BYTES_MAX = 4 * 1024 * 1024;
/** Suspects that the takes with one filter get in a round at most. */
const SUSPECTS_MAX = 64;
const FULL = 'has too many unacknowledged messages';

export interface RoundPorts extends Pick<
  Round,
  'replica' | 'reader' | 'keys' | 'lapsed' | 'subscription' | 'topic' | 'order' | 'hold' | 'exhausted'
> {
  readonly group: string;
  /** Rises with each round, so that the queues take turns at being first. */
  readonly turn: number;
  /** Messages that `nodeLeasesMax` still allows. */
  readonly nodeRoom: number;
  /** Size of the further messages that the group may keep from retention. */
  readonly byteRoom: number;
  /** Null if the group has no limits in the topic. */
  readonly allowance: Allowance | null;
}

interface Suspect {
  readonly dispatcher: QueueDispatcher;
  readonly slot: number;
  readonly dueAt: number;
}

const keepShape = shapeKeeper();

/** Chooses the messages for the waiting takes of one group in one topic. It lasts for one event-loop iteration. */
export class DispatchRound implements Round {
  readonly replica: GroupPort;
  readonly reader: ReceiveReader;
  readonly keys: KeyCache;
  readonly lapsed: LapsedLeases;
  readonly subscription: GroupSubscription;
  readonly topic: string;
  readonly order: number;
  readonly hold: KeyHold | null;
  readonly hasKeyCursors: boolean;
  readonly now: number;
  readonly exhausted: (groupQueue: GroupQueue, offset: number, lease: number) => void;
  /** The earliest time at which a further message may be available. */
  nextVisibleAt: number = Infinity;
  room: number;
  roomLimit: string;
  limit: string | null = null;
  crowded = false;
  skipped = false;
  readonly passedOver: PlannedQueue[] = [];
  readonly moves: PlannedMove[] = [];
  cold = false;
  readonly allowance: Allowance | null;
  /** Messages that the allowance still has room for. */
  allowed: number;
  /** Messages that may be handed out now, and are suspects for a take with few enough attempts. */
  suspectCount = 0;
  /** The rows that `unwanted` has named. */
  readonly discarded: Map<GroupQueue, { offsets: number[]; leases: number[] }> = new Map();
  readonly #withSuspects: QueueDispatcher[];
  /** By filter and by the queues that a take asks for: some of the suspects, those that have waited longest first. */
  readonly #suspects = new Map<MessageFilter | null, Map<string, Suspect[]>>();
  readonly #group: string;
  #byteRoom: number;
  readonly #all: QueueDispatcher[] = [];
  /** Whether `#all` is sorted from the highest level down. The retry topic comes last. */
  readonly #hasLevels: boolean;
  /** What trials have found, by what they asked for. */
  readonly trials: Map<string, boolean> = new Map();
  /** Those that may have messages left. */
  #open: QueueDispatcher[];
  readonly #firstTurn: number;
  #turn: number;
  #messages = 0;
  #bytes = 0;

  constructor({
    replica,
    reader,
    keys,
    lapsed,
    subscription,
    group,
    topic,
    order,
    hold,
    turn,
    nodeRoom,
    byteRoom,
    allowance,
    exhausted,
  }: RoundPorts) {
    keepShape(this);
    const { leases } = replica.tables;
    this.replica = replica;
    this.reader = reader;
    this.keys = keys;
    this.lapsed = lapsed;
    this.subscription = subscription;
    this.topic = topic;
    this.order = order;
    this.hasKeyCursors = supports(replica, 'keyCursors');
    this.exhausted = exhausted;
    this.now = replica.timers.now();
    this.hold = hold;
    this.allowance = allowance;
    this.allowed = allowance?.count ?? Infinity;
    this.lookAgainAt(allowance?.againAt ?? Infinity);
    if (hold !== null) this.lookAgainAt(this.now + HOLD_CHECK_MS);
    const groupRoom = machineLimits.groupLeasesMax - leases.countOf(group);
    this.room = Math.min(groupRoom, machineLimits.leasesMax - leases.count, nodeRoom);
    if (this.room === groupRoom) this.roomLimit = `group [${group}] ${FULL} (groupLeasesMax)`;
    else if (this.room === nodeRoom) this.roomLimit = `this node ${FULL} (nodeLeasesMax)`;
    else this.roomLimit = `this broker group ${FULL} (leasesMax)`;
    this.#group = group;
    this.#byteRoom = byteRoom;
    this.#checkBytes();
    this.#firstTurn = this.#turn = turn;
    this.#hasLevels = hasPriorities(replica.topics.get(topic)?.attributes ?? {});
    for (const name of new Set([topic, retryTopicOf(group)])) {
      const stored = replica.topics.topic(name);
      if (stored === undefined || (stored.config.perm & TopicPerm.read) === 0) continue;
      const queues = this.#hasLevels ? byLevel(stored, turn) : stored.queues.all();
      for (const { queueId, identity } of queues) {
        const removed = queueId >= stored.config.readQueueNums;
        this.#all.push(
          new QueueDispatcher(new QueueView(this, { group, topic: name, queueId }, identity), removed),
        );
      }
    }
    this.#open = this.#all.filter(({ closed }) => !closed);
    this.#withSuspects = this.#open.filter((dispatcher) => {
      const before = this.suspectCount;
      dispatcher.findSuspects(null, () => (this.suspectCount += 1));
      return this.suspectCount > before;
    });
  }

  get spent(): boolean {
    return this.#messages >= MESSAGES_MAX || this.#bytes >= BYTES_MAX;
  }

  /** Whether no take can get a message, except by a repetition. */
  get empty(): boolean {
    return this.#open.length + this.suspectCount === 0 || this.allowed <= 0;
  }

  spend(messages: number, bytes: number): void {
    this.#messages += messages;
    this.#bytes += bytes;
  }

  useRoom(bytes: number): void {
    this.room -= 1;
    this.#byteRoom -= bytes;
    this.#checkBytes();
  }

  lookAgainAt(time: number): void {
    if (time > this.now && time < this.nextVisibleAt) this.nextVisibleAt = time;
  }

  unwanted(groupQueue: GroupQueue, offset: number, lease: number): void {
    const rows = this.discarded.get(groupQueue) ?? { offsets: [], leases: [] };
    rows.offsets.push(offset);
    rows.leases.push(lease);
    this.discarded.set(groupQueue, rows);
  }

  /** Adopts the pending disk read and the wake-up time of a trial. */
  include(trial: DispatchRound): void {
    this.cold ||= trial.cold;
    this.nextVisibleAt = Math.min(this.nextVisibleAt, trial.nextVisibleAt);
  }

  mayHaveMessages(request: WatchRequest): boolean {
    return this.suspectCount > 0 || this.#open.some((dispatcher) => dispatcher.serves(request));
  }

  /**
   * @param maySuspect whether the take may get a suspect, which is then its only message
   * @param levelTurn in a topic with priorities: null to begin at the highest level, or else a number that selects the first
   */
  dispatch(
    plan: ReceivePlan,
    request: WatchRequest,
    maySuspect: boolean,
    levelTurn: number | null = null,
  ): void {
    const suspects = maySuspect ? this.#suspectsFor(plan, request) : [];
    for (let next = suspects.shift(); next !== undefined && !this.spent; next = suspects.shift())
      if (next.dispatcher.dispatchSuspect(plan, next.slot)) return;
    if (!this.#hasLevels) this.#dispatchInTurn(plan, request, (this.#turn += 1));
    else if (levelTurn === null) this.#dispatchByLevel(plan, request);
    else this.#dispatchInTurn(plan, request, levelTurn);
    this.#open = this.#open.filter(({ closed }) => !closed);
  }

  /**
   * Uses the rest of the round to find set-aside messages, and to move them into and out of backlogs. A round that may have freed a key or
   * a message is spent, so that another one follows.
   */
  catchUp(hasRoom: HasRoom): void {
    const all = this.#all;
    const first = this.#hasLevels ? 0 : this.#firstTurn;
    // A take that a limit on deliveries holds back has no use for further messages.
    const wantsMore: HasRoom = (filter) => this.allowed > 0 && hasRoom(filter);
    let hasGotOn = false;
    for (let i = 0; i < all.length && !(hasGotOn && this.spent); i += 1)
      if ((all[(first + i) % all.length] as QueueDispatcher).catchUp(wantsMore)) hasGotOn = true;
    if (hasGotOn || this.passedOver.length > 0) this.spend(MESSAGES_MAX, 0);
  }

  /** See `QueueDispatcher.dispatchAgain`. */
  dispatchAgain(plan: ReceivePlan): boolean {
    return this.#all.every((dispatcher) => dispatcher.dispatchAgain(plan));
  }

  #dispatchInTurn(plan: ReceivePlan, request: WatchRequest, turn: number): void {
    const open = this.#open;
    const searches: (() => void)[] = [];
    for (let i = 0; i < open.length && !plan.full && !this.spent; i += 1) {
      const dispatcher = open[(turn + i) % open.length] as QueueDispatcher;
      const search = dispatcher.serves(request) ? dispatcher.dispatch(plan) : null;
      if (search !== null) searches.push(search);
    }
    for (const search of searches) search();
  }

  /** While a level waits for the disk or for its backlog, the lower ones wait too. */
  #dispatchByLevel(plan: ReceivePlan, request: WatchRequest): void {
    for (const dispatcher of this.#open) {
      if (plan.full || this.spent || this.cold) return;
      if (!dispatcher.serves(request)) continue;
      dispatcher.dispatch(plan)?.();
      if (dispatcher.awaitsBacklog(plan)) return;
    }
  }

  #suspectsFor(plan: ReceivePlan, request: WatchRequest): Suspect[] {
    const ofFilter = this.#suspects.get(plan.rules.filter) ?? new Map<string, Suspect[]>();
    const key = `${request.queueId} ${request.withRetryTopic} ${plan.rules.attemptsMax}`;
    const known = ofFilter.get(key);
    if (known !== undefined) return known;
    const suspects: Suspect[] = [];
    for (const dispatcher of this.#withSuspects.filter((one) => one.serves(request))) {
      dispatcher.findSuspects(plan, (slot, dueAt) => {
        const at = suspects.findLastIndex((other) => other.dueAt <= dueAt) + 1;
        if (at < SUSPECTS_MAX) suspects.splice(at, 0, { dispatcher, slot, dueAt });
        if (suspects.length > SUSPECTS_MAX) suspects.pop();
      });
    }
    this.#suspects.set(plan.rules.filter, ofFilter.set(key, suspects));
    return suspects;
  }

  #checkBytes(): void {
    if (this.#byteRoom > 0) return;
    this.room = 0;
    this.roomLimit = `the unacknowledged messages of group [${this.#group}] take too much disk space (heldBytesMax)`;
  }
}

/** The queues of a topic from the highest level down. Those of the lowest take turns at being first. */
function byLevel({ config, queues }: Topic, turn: number): Queue[] {
  const all = [...queues.all()].sort((a, b) => b.queueId - a.queueId);
  const lastLowest = lastLowestQueue(config);
  const lowest = all.splice(all.findLastIndex(({ queueId }) => queueId > lastLowest) + 1);
  // Rounds come at a regular pace, which a plain rotation could follow and so always miss a queue.
  const first = Math.floor(((turn * Math.SQRT2) % 1) * lowest.length);
  return [...all, ...lowest.slice(first), ...lowest.slice(0, first)];
}
