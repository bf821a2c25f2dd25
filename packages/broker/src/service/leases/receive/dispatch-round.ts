import { hasPriorities, lastLowestQueue, retryTopicOf, TopicPerm } from '@ledgermq/protocol';
import { Since } from '../../../machine/cluster-version.ts';
import { Order } from '../../../machine/tables/leases/lease-rows.ts';
import type { Queue } from '../../../machine/tables/queues.ts';
import type { Topic } from '../../../machine/tables/topics.ts';
import type { MessageFilter } from '../../../replica/group-port.ts';
import { HOLD_CHECK_MS } from '../../keys/key-holds.ts';
import type { WatchRequest } from '../lease-requests.ts';
import type { HasRoom } from './backlog-mover.ts';
import { QueueDispatcher } from './queue-dispatcher.ts';
import { QueueView } from './queue-view.ts';
import type { ReceivePlan } from './receive-plan.ts';
import { RoundResults, type Round, type RoundBudget, type RoundInputs } from './round.ts';
import { RunningKeys } from './running-keys.ts';

/** The suspects that the receives with one filter get in a round at most. */
const SUSPECTS_MAX = 64;
/** More than any round has queues. */
const TURNS = 1_000_003;

interface Suspect {
  readonly dispatcher: QueueDispatcher;
  readonly slot: number;
  readonly dueAt: number;
}

/**
 * Chooses the messages for the waiting receives of one group in one topic. A round lasts for one event-loop
 * iteration.
 *
 * The round reads the applied state, and changes only the plans of the receives. It has one `QueueDispatcher`
 * for each queue of the topic and of the group's retry topic. These remember what they have dispatched, so no
 * message is in two plans. The round stops when its budget is spent, so that it cannot block the event loop.
 *
 * Each receive begins at another queue, so that no queue starves. In a topic with priorities, receives begin
 * at the highest level.
 */
export class DispatchRound implements Round {
  readonly inputs: RoundInputs;
  readonly budget: RoundBudget;
  readonly results: RoundResults;
  /** The number of messages that are due, and that are suspects for a receive which allows few enough attempts. */
  suspectCount = 0;
  readonly #withSuspects: QueueDispatcher[];
  /** The suspects that have waited longest, oldest first, by the filter and the queues that a receive asks for. */
  readonly #suspects = new Map<MessageFilter | null, Map<string, Suspect[]>>();
  readonly #all: QueueDispatcher[] = [];
  /** Whether `#all` is sorted from the highest level down. The retry topic comes last. */
  readonly #hasLevels: boolean;
  /** The answers of the trial rounds that were run for watches, by the request's queue, order and filter. */
  readonly trials: Map<string, boolean> = new Map();
  /** The dispatchers that may have messages left. */
  #open: QueueDispatcher[];
  readonly #firstTurn: number;
  #turn: number;

  constructor(inputs: RoundInputs, budget: RoundBudget) {
    const { replica, group, topic, hold, allowance, now, turn } = inputs;
    this.inputs = inputs;
    this.budget = budget;
    this.results = new RoundResults(now);
    this.results.lookAgainAt(allowance?.againAt ?? Infinity);
    if (hold !== null) this.results.lookAgainAt(now + HOLD_CHECK_MS);
    const hasCopies = hasUnfinishedCopies(inputs);
    const isOrdered = inputs.order > Order.NONE && replica.clusterVersion >= Since.ORDERED_COPIES;
    const running = hasCopies && isOrdered && topic !== retryTopicOf(group) ? new RunningKeys(inputs) : null;
    this.#firstTurn = turn;
    // A key that is busy on both sides goes to the queue that is first when it becomes free.
    this.#turn = running === null ? turn : irregular(turn, TURNS);
    this.#hasLevels = hasPriorities(replica.topics.get(topic)?.attributes ?? {});
    for (const name of new Set(hasCopies ? [topic, retryTopicOf(group)] : [topic])) {
      const stored = replica.topics.topic(name);
      if (stored === undefined || (stored.config.perm & TopicPerm.read) === 0) continue;
      const queues = this.#hasLevels ? byLevel(stored, turn) : stored.queues.all();
      for (const { queueId, identity } of queues) {
        const removed = queueId >= stored.config.readQueueNums;
        this.#all.push(
          new QueueDispatcher(
            new QueueView(this, { group, topic: name, queueId }, identity, running),
            removed,
          ),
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

  /** Whether no receive can get a message, except by a repetition. */
  get empty(): boolean {
    return this.#open.length + this.suspectCount === 0 || this.budget.allowed <= 0;
  }

  mayHaveMessages(request: WatchRequest): boolean {
    return this.suspectCount > 0 || this.#open.some((dispatcher) => dispatcher.serves(request));
  }

  /**
   * Fills the plan of one receive.
   *
   * @param maySuspect whether the receive may get a suspect, which is then its only message
   * @param levelTurn in a topic with priorities: null to begin at the highest level, or else a number that
   * selects the first level
   */
  dispatch(
    plan: ReceivePlan,
    request: WatchRequest,
    maySuspect: boolean,
    levelTurn: number | null = null,
  ): void {
    const suspects = maySuspect ? this.#suspectsFor(plan, request) : [];
    for (let next = suspects.shift(); next !== undefined && !this.budget.spent; next = suspects.shift())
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
    // A receive that a limit on deliveries holds back has no use for further messages.
    const wantsMore: HasRoom = (filter) => this.budget.allowed > 0 && hasRoom(filter);
    let hasGotOn = false;
    for (let i = 0; i < all.length && !(hasGotOn && this.budget.spent); i += 1)
      if ((all[(first + i) % all.length] as QueueDispatcher).catchUp(wantsMore)) hasGotOn = true;
    if (hasGotOn) this.budget.spendAll();
  }

  /**
   * Fills the plan of a repeated receive with the messages that its lease still holds. Returns false if one
   * of them cannot be read yet.
   */
  dispatchAgain(plan: ReceivePlan): boolean {
    return this.#all.every((dispatcher) => dispatcher.dispatchAgain(plan));
  }

  #dispatchInTurn(plan: ReceivePlan, request: WatchRequest, turn: number): void {
    const open = this.#open;
    const searches: (() => void)[] = [];
    for (let i = 0; i < open.length && !plan.full && !this.budget.spent; i += 1) {
      const dispatcher = open[(turn + i) % open.length] as QueueDispatcher;
      const search = dispatcher.serves(request) ? dispatcher.dispatch(plan) : null;
      if (search !== null) searches.push(search);
    }
    for (const search of searches) search();
  }

  /**
   * Dispatches from the highest level down. While a level waits for the disk or for its backlog, the lower ones wait too.
   */
  #dispatchByLevel(plan: ReceivePlan, request: WatchRequest): void {
    for (const dispatcher of this.#open) {
      if (plan.full || this.budget.spent || this.results.cold) return;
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
}

/** The queues of a topic from the highest level down. The queues of the lowest level take turns at being first. */
function byLevel({ config, queues }: Topic, turn: number): Queue[] {
  const all = [...queues.all()].sort((a, b) => b.queueId - a.queueId);
  const lastLowest = lastLowestQueue(config);
  const lowest = all.splice(all.findLastIndex(({ queueId }) => queueId > lastLowest) + 1);
  const first = irregular(turn, lowest.length);
  return [...all, ...lowest.slice(first), ...lowest.slice(0, first)];
}

/** A number below `count` for a turn. Rounds come at a regular pace, which a plain rotation could follow and so always miss a queue. */
function irregular(turn: number, count: number): number {
  return Math.floor(((turn * Math.SQRT2) % 1) * count);
}

/** Whether the group's retry topic has a message that is not done. */
function hasUnfinishedCopies({ replica, group }: RoundInputs): boolean {
  const topic = retryTopicOf(group);
  if (replica.tables.leases.hasAny(group, topic)) return true;
  for (const { queueId } of replica.topics.topic(topic)?.queues.all() ?? []) {
    const end = replica.queues.bounds(topic, queueId)?.maxOffset ?? 0;
    if ((replica.offsets.get(group, topic, queueId) ?? 0) < end) return true;
  }
  return false;
}
