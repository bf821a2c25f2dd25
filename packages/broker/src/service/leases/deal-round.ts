import { shapeKeeper } from '@ledgermq/platform/internal';
import { retryTopicOf, TopicPerm } from '@ledgermq/protocol';
import type { GroupQueue } from '../../machine/leases/leased-queue.ts';
import { machineLimits } from '../../machine/machine-limits.ts';
import type { GroupPort } from '../../replica/group-port.ts';
import type { WatchRequest } from './lease-requests.ts';
import type { LineReader } from './line-reader.ts';
import { QueueOffer, type Round } from './queue-offer.ts';
import type { TakePlan } from './take-plan.ts';

/** What one round reads at most, which takes a few milliseconds. */
const MESSAGES_MAX = 4_096;
const BYTES_MAX = 4 * 1024 * 1024;
const FULL = 'has too many unacknowledged messages';

export interface RoundPorts extends Pick<Round, 'replica' | 'reader' | 'topic' | 'exhausted'> {
  readonly group: string;
  /** Rises with each round, so that the queues take turns at being first. */
  readonly turn: number;
  /** Messages that `nodeLeasesMax` still allows. */
  readonly nodeRoom: number;
}

const keepShape = shapeKeeper();

/** Chooses the messages for the waiting takes of one group in one topic. It lasts for one event-loop iteration. */
export class DealRound implements Round {
  readonly replica: GroupPort;
  readonly reader: LineReader;
  readonly topic: string;
  readonly now: number;
  readonly exhausted: (place: GroupQueue, offset: number, lease: number) => void;
  nextVisibleAt: number = Infinity;
  room: number;
  readonly roomLimit: string;
  limit: string | null = null;
  keysBlock = false;
  cold = false;
  readonly #all: QueueOffer[] = [];
  /** What trials have found, by what they asked for. */
  readonly trials: Map<string, boolean> = new Map();
  /** Those that may have messages left. */
  #open: QueueOffer[];
  #turn: number;
  #messages = 0;
  #bytes = 0;

  constructor({ replica, reader, group, topic, turn, nodeRoom, exhausted }: RoundPorts) {
    keepShape(this);
    const { leases } = replica.tables;
    this.replica = replica;
    this.reader = reader;
    this.topic = topic;
    this.exhausted = exhausted;
    this.now = replica.timers.now();
    const groupRoom = machineLimits.groupLeasesMax - leases.countOf(group);
    this.room = Math.min(groupRoom, machineLimits.leasesMax - leases.count, nodeRoom);
    if (this.room === groupRoom) this.roomLimit = `group [${group}] ${FULL} (groupLeasesMax)`;
    else if (this.room === nodeRoom) this.roomLimit = `this node ${FULL} (nodeLeasesMax)`;
    else this.roomLimit = `this broker group ${FULL} (leasesMax)`;
    this.#turn = turn;
    for (const name of new Set([topic, retryTopicOf(group)])) {
      const stored = replica.topics.topic(name);
      if (stored === undefined || (stored.config.perm & TopicPerm.read) === 0) continue;
      for (const { queueId } of stored.queues.all()) {
        const removed = queueId >= stored.config.readQueueNums;
        this.#all.push(new QueueOffer(this, { group, topic: name, queueId }, removed));
      }
    }
    this.#open = this.#all.filter((offer) => offer.mayHaveMessages('none'));
  }

  get spent(): boolean {
    return this.#messages >= MESSAGES_MAX || this.#bytes >= BYTES_MAX;
  }

  /** Whether no take can get a message, except by a repetition. */
  get empty(): boolean {
    return this.#open.length === 0;
  }

  spend(messages: number, bytes: number): void {
    this.#messages += messages;
    this.#bytes += bytes;
  }

  /** Waits for what a trial waits for. */
  include(trial: DealRound): void {
    this.cold ||= trial.cold;
    this.nextVisibleAt = Math.min(this.nextVisibleAt, trial.nextVisibleAt);
  }

  mayHaveMessages(request: WatchRequest): boolean {
    return this.#open.some((offer) => serves(offer, request) && offer.mayHaveMessages(request.order));
  }

  deal(plan: TakePlan, request: WatchRequest): void {
    const open = this.#open;
    this.#turn += 1;
    for (let i = 0; i < open.length && !plan.full && !this.spent; i += 1) {
      const offer = open[(this.#turn + i) % open.length] as QueueOffer;
      if (serves(offer, request)) offer.deal(plan);
    }
    this.#open = open.filter(({ closed }) => !closed);
  }

  /** See `QueueOffer.dealAgain`. */
  dealAgain(plan: TakePlan): boolean {
    return this.#all.every((offer) => offer.dealAgain(plan));
  }
}

function serves({ retry, place }: QueueOffer, { queueId, withRetryTopic }: WatchRequest): boolean {
  return retry ? withRetryTopic : queueId === null || queueId === place.queueId;
}
