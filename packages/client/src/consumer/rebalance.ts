import type { Clock } from '@ledgermq/platform';
import {
  createRequest,
  decodeConsumerList,
  encodeConsumerGroupHeader,
  isRetryTopic,
  MOVING_TOPICS,
  RequestCode,
  ResponseCode,
  type MessageQueue,
} from '@ledgermq/protocol';
import type { Fault } from '../health/fault.ts';
import type { BrokerRequests } from '../network/broker-requests.ts';
import { AssignmentWatch } from './assignment-watch.ts';
import {
  allocateOldQueuesSeparately,
  allocateQueuesAveragely,
  allocateQueuesByCircle,
} from './allocate-queues.ts';
import type { ConsumerConfig } from './consumer-options.ts';
import { queueKey } from '../network/message-queue.ts';
import { LaterQueues } from './later-queues.ts';
import type { StartTime } from './start-offset.ts';
import { tryCommit, type OffsetStore } from './offset-store.ts';
import type { PullLoop } from './pull-loop.ts';
import type { RouteCache, TopicRoute } from '../network/route-cache.ts';
import type { Subscription } from './subscriptions.ts';

export interface LockAttempt {
  /** Time since the lock was first denied, ms. */
  readonly waitedMs: number;
}

/** Makes the next owner of a queue wait for the previous one. */
export interface QueueOwnership {
  /** False while another member has the queue. */
  lock(queue: MessageQueue, attempt: LockAttempt): Promise<boolean>;
  /** Resolves when no listener call for the queue is running, and none will start. */
  close(loop: PullLoop): Promise<void>;
  unlock(queues: readonly MessageQueue[]): Promise<void>;
}

export interface RebalancePorts {
  readonly config: ConsumerConfig;
  readonly requests: BrokerRequests;
  readonly routes: RouteCache;
  readonly offsets: OffsetStore;
  readonly subscriptions: () => readonly Subscription[];
  /** The queues of a topic that the application has chosen; null if the members share them. */
  readonly assignedQueues: (topic: string) => readonly MessageQueue[] | null;
  /** Start offset of a queue without a committed offset; `since` as in `findStartOffset`. */
  readonly startOffset: (queue: MessageQueue, since: StartTime) => Promise<number>;
  readonly clock: Pick<Clock, 'now' | 'monotonic'>;
  readonly createLoop: (queue: MessageQueue, startOffset: number) => PullLoop;
  /** The offset to commit when another member takes over a queue; null if only the application commits. */
  readonly offsetToCommit: (loop: PullLoop) => number | null;
  /** For the queues of a topic; null if members may consume them at the same time for a moment. */
  readonly ownershipOf: (topic: string) => QueueOwnership | null;
  /** Whether a broker group is out. The consumer's health tells of that, so a lock that is lost there is no warning. */
  readonly isOut?: (brokerName: string) => boolean;
  /** Called with the members of the group before their queues are assigned. */
  readonly onMembers: (members: readonly string[]) => void;
  /** This member has gained or lost queues. */
  readonly onChange: (change: 'assigned' | 'revoked', queues: readonly MessageQueue[]) => void;
}

const MEMBERS_TIMEOUT_MS = 3000;
/** A new topic is created on one broker group after the other; this many route refreshes find all its queues. */
const LOOKS_AT_GROWING_TOPIC = 10;

interface Members {
  readonly ids: readonly string[];
  /** By topic, the broker group to which it moves; see `MOVING_TOPICS`. */
  readonly homes: ReadonlyMap<string, string | undefined>;
}

/** The members of the group by broker name, cached for one round. */
type MembersByBroker = Map<string, Promise<Members>>;

/**
 * Determines the queues of this member: its share of every subscribed topic, or all queues when broadcasting. Only one
 * round runs at a time; a request during a round causes one more.
 */
export class Rebalance {
  readonly #ports: RebalancePorts;
  readonly #loops: Map<string, PullLoop> = new Map();
  /** Queues whose last listener call is still running. */
  readonly #closing: Map<string, { readonly loop: PullLoop; readonly closed: Promise<void> }> = new Map();
  /** Topics whose route was looked up at least once. In a topic created later, every message arrived after this consumer subscribed. */
  readonly #looked: Set<string> = new Set();
  readonly #bornLater: Set<string> = new Set();
  /** The queues that a topic had initially. */
  readonly #firstQueues: Set<string> = new Set();
  /** Null unless this member broadcasts. */
  readonly #later: LaterQueues | null;
  /** Queues that this member could not start consuming, and the time of the first attempt. */
  readonly #wantedSince: Map<string, number> = new Map();
  /** Queues that another member still has, and the monotonic time at which their lock was first denied. */
  readonly #denied: Map<string, { readonly topic: string; readonly since: number }> = new Map();
  /** Requests for locks that have no response yet. */
  readonly #locking: Set<Promise<boolean>> = new Set();
  /** Queues whose start offset is being read, and whose lock has not been lost meanwhile. */
  readonly #starting: Set<string> = new Set();
  /** Topics that will probably get more queues soon, with the number of remaining route refreshes. */
  readonly #growing: Map<string, number> = new Map();
  readonly #watch: AssignmentWatch;
  #running: Promise<void> | null = null;
  #again = false;
  #complete = false;
  #stopped = false;

  constructor(ports: RebalancePorts) {
    this.#ports = ports;
    this.#watch = new AssignmentWatch(ports.clock);
    this.#later = ports.config.messageModel === 'BROADCASTING' ? new LaterQueues(ports.clock) : null;
  }

  /** Whether the last round was complete, so that no retry is needed. Topics without a route are ignored. */
  get complete(): boolean {
    return this.#complete;
  }

  loops(): PullLoop[] {
    return [...this.#loops.values()];
  }

  /** The loops whose offsets this member may commit: also those of closing queues, until they are revoked. */
  ownedLoops(): PullLoop[] {
    const closing = [...this.#closing.values()].map(({ loop }) => loop);
    return [...this.#loops.values(), ...closing.filter((loop) => !loop.signal.aborted)];
  }

  /** What keeps this member from getting queues, or from pulling them. */
  faults(): Fault[] {
    const loops = this.loops();
    const owned = new Set(loops.map(({ queue }) => queue.topic));
    return [...this.#watch.faults(owned, this.#denied.size > 0), ...loops.flatMap((loop) => loop.faults())];
  }

  /** See `SHARED_QUEUES`. */
  sharedQueues(): Map<string, number> {
    const { config, routes, subscriptions, assignedQueues } = this.#ports;
    const counts = new Map<string, number>();
    if (config.messageModel !== 'CLUSTERING') return counts;
    const strategy = config.allocateMessageQueueStrategy;
    const isByOrder = strategy === allocateQueuesAveragely || strategy === allocateQueuesByCircle;
    for (const { topic } of subscriptions()) {
      const queues = routes.peek(topic)?.subscribeQueues ?? [];
      const brokerName = queues[0]?.brokerName;
      if (brokerName === undefined || assignedQueues(topic) !== null) continue;
      counts.set(brokerName, Math.max(counts.get(brokerName) ?? 0, isByOrder ? queues.length : Infinity));
    }
    return counts;
  }

  loopOf(queue: MessageQueue): PullLoop | undefined {
    return this.#loops.get(queueKey(queue));
  }

  /** Resolves after a complete round that started after this call. Never rejects. */
  trigger(): Promise<void> {
    if (this.#running !== null) {
      this.#again = true;
      return this.#running;
    }
    this.#running = this.#run().finally(() => {
      this.#running = null;
    });
    return this.#running;
  }

  /**
   * Refreshes the routes of missing and growing topics, or of all that may have news. True if queues have changed, so that a new round
   * is needed.
   */
  async findQueues(all: boolean): Promise<boolean> {
    const { routes, subscriptions } = this.#ports;
    const topics = subscriptions().map(({ topic }) => topic);
    const changed = await Promise.all(
      topics.map(async (topic) => {
        const before = routes.peek(topic);
        const isDue = all && !(isRetryTopic(topic) && routes.hasSameBrokers(topic, topics));
        if (!isDue && before !== null && !this.#growing.has(topic)) return false;
        const looksLeft = (this.#growing.get(topic) ?? 0) - 1;
        if (looksLeft > 0) this.#growing.set(topic, looksLeft);
        else this.#growing.delete(topic);
        const after = await this.#tryLookAt(topic);
        return after !== null && keysOf(after) !== keysOf(before);
      }),
    );
    this.#followMasters();
    return changed.some(Boolean);
  }

  /** A message was stored for this member in a topic whose route may be outdated. */
  expectQueueOf(topic: string, brokerName: string): void {
    const known = this.#ports.routes.peek(topic)?.subscribeQueues ?? [];
    if (!known.some((queue) => queue.brokerName === brokerName)) {
      this.#growing.set(topic, LOOKS_AT_GROWING_TOPIC);
    }
  }

  /** Refreshes all routes and then runs a round. Never rejects. */
  async refreshAndTrigger(): Promise<void> {
    await Promise.all(this.#ports.subscriptions().map(({ topic }) => this.#tryLookAt(topic)));
    await this.trigger();
  }

  /** Another member may have the queue now: messages in progress are ignored, and the queue is requested again. */
  async lost(queue: MessageQueue): Promise<void> {
    const key = queueKey(queue);
    this.#starting.delete(key);
    this.#closing.get(key)?.loop.revoke();
    const loop = this.#loops.get(key);
    if (loop === undefined) return;
    const level = this.#ports.isOut?.(queue.brokerName) === true ? 'info' : 'warn';
    this.#ports.config.logger[level]({ messageQueue: queue }, 'lost the lock of a queue');
    loop.revoke();
    this.#startClosing(key, loop);
    this.#ports.onChange('revoked', [queue]);
    await this.trigger();
  }

  /** Resolves when all queues that this member had to give up are released, and it gets no further locks. */
  async closed(): Promise<void> {
    await Promise.allSettled(this.#locking);
    await Promise.all([...this.#closing.values()].map(({ closed }) => closed));
  }

  /** Stops waiting for the listeners of queues that this member has to give up: their results are ignored. Commits nothing. */
  revokeClosing(): void {
    for (const { loop } of this.#closing.values()) loop.revoke();
  }

  /** Stops assigning queues. Running pull loops continue until they are stopped. */
  stop(): void {
    this.#stopped = true;
  }

  async #run(): Promise<void> {
    do {
      this.#again = false;
      this.#complete = await this.#round();
    } while (this.#again && !this.#stopped);
  }

  /** False if an operation failed that may succeed later. */
  async #round(): Promise<boolean> {
    const members: MembersByBroker = new Map();
    this.#followMasters();
    const done = await Promise.all(
      this.#ports.subscriptions().map(async ({ topic }) => {
        try {
          return await this.#rebalanceTopic(topic, members);
        } catch (error) {
          this.#ports.config.logger.debug({ topic, error: String(error) }, 'rebalance failed');
          this.#failed(topic, error);
          return false;
        }
      }),
    );
    this.#watch.roundEnded();
    return done.every(Boolean);
  }

  /** The first broker group of the topic has failed to tell the members, or the strategy has thrown. */
  #failed(topic: string, error: unknown): void {
    const brokerName = this.#ports.routes.peek(topic)?.subscribeQueues[0]?.brokerName ?? '';
    this.#watch.failed({ topic, brokerName }, error);
  }

  #followMasters(): void {
    for (const loop of this.#loops.values()) loop.routesChanged();
  }

  async #rebalanceTopic(topic: string, members: MembersByBroker): Promise<boolean> {
    const { config, routes, assignedQueues } = this.#ports;
    const route = routes.peek(topic) ?? (await this.#tryLookAt(topic));
    if (route === null || route.subscribeQueues.length === 0) return true;
    this.#later?.note(route);
    const chosen = assignedQueues(topic);
    let wanted: readonly MessageQueue[] = chosen ?? route.subscribeQueues;
    if (chosen === null && config.messageModel === 'CLUSTERING') {
      const { ids: group, homes } = await this.#membersFor(route, members);
      if (!group.includes(config.clientId)) {
        this.#failed(topic, 'the broker does not list this member');
        return false;
      }
      this.#ports.onMembers(group);
      const home = homes.get(topic);
      wanted =
        home !== undefined
          ? allocateOldQueuesSeparately(route.subscribeQueues, home, group, config.clientId)
          : config.callbacks.run(() =>
              config.allocateMessageQueueStrategy(route.subscribeQueues, group, config.clientId),
            );
    }
    if (this.#stopped) return true;
    await this.#revokeOthers(topic, new Set(wanted.map(queueKey)));
    const added = wanted.filter((queue) => !this.#loops.has(queueKey(queue)));
    const before = new Set(this.#loops.keys());
    const assigned = await Promise.all(added.map((queue) => this.#assign(queue)));
    const got = added.filter((queue) => !before.has(queueKey(queue)) && this.#loops.has(queueKey(queue)));
    if (got.length > 0) this.#ports.onChange('assigned', got);
    return assigned.every(Boolean);
  }

  /** All members query the same broker group, the first by name, so that they get the same list. */
  #membersFor(route: TopicRoute, members: MembersByBroker): Promise<Members> {
    const brokerName = route.subscribeQueues[0]?.brokerName ?? '';
    let asked = members.get(brokerName);
    if (asked === undefined) {
      asked = this.#askMembers(brokerName);
      members.set(brokerName, asked);
    }
    return asked;
  }

  async #askMembers(brokerName: string): Promise<Members> {
    const { requests, config } = this.#ports;
    const header = encodeConsumerGroupHeader({ consumerGroup: config.consumerGroup });
    const command = createRequest(RequestCode.GET_CONSUMER_LIST_BY_GROUP, header);
    const response = await requests.request(brokerName, command, {
      timeoutMs: MEMBERS_TIMEOUT_MS,
    });
    // An error means that the group has no member there, because this member's heartbeat has not arrived yet.
    const ids = response.code === ResponseCode.SUCCESS ? decodeConsumerList(response.body) : [];
    const moves = response.extFields[MOVING_TOPICS]?.split(',').map((move) => move.split('=')) ?? [];
    return { ids, homes: new Map(moves.map(([topic = '', home]) => [topic, home])) };
  }

  async #revokeOthers(topic: string, wanted: ReadonlySet<string>): Promise<void> {
    const { config, offsets, offsetToCommit, ownershipOf, onChange } = this.#ports;
    for (const [key, denied] of this.#denied)
      if (denied.topic === topic && !wanted.has(key)) this.#denied.delete(key);
    const lost = [...this.#loops].filter(([key, loop]) => loop.queue.topic === topic && !wanted.has(key));
    await Promise.all(
      lost.map(async ([key, loop]) => {
        if (ownershipOf(topic) !== null) {
          loop.stopPulling();
          this.#startClosing(key, loop);
          return;
        }
        this.#loops.delete(key);
        const offset = offsetToCommit(loop);
        loop.revoke();
        if (offset !== null) await tryCommit(offsets, loop.queue, offset, config.logger);
        offsets.forget(loop.queue);
      }),
    );
    if (lost.length > 0) {
      onChange(
        'revoked',
        lost.map(([, { queue }]) => queue),
      );
    }
  }

  /** The round does not wait for the queue to close, because a listener may run for a long time. */
  #startClosing(key: string, loop: PullLoop): void {
    this.#loops.delete(key);
    const closed = this.#close(loop).finally(() => this.#closing.delete(key));
    this.#closing.set(key, { loop, closed });
  }

  /** The next owner gets the queue when its last message here is finished and the offset is stored. */
  async #close(loop: PullLoop): Promise<void> {
    const { config, offsets, offsetToCommit, ownershipOf } = this.#ports;
    const { queue } = loop;
    const ownership = ownershipOf(queue.topic);
    await ownership?.close(loop);
    if (!loop.signal.aborted) {
      const offset = offsetToCommit(loop);
      loop.revoke();
      if (offset !== null) await tryCommit(offsets, queue, offset, config.logger);
      await ownership?.unlock([queue]);
    }
    offsets.forget(queue);
  }

  async #assign(queue: MessageQueue): Promise<boolean> {
    const { config, offsets, startOffset, createLoop, clock, ownershipOf } = this.#ports;
    const ownership = ownershipOf(queue.topic);
    const key = queueKey(queue);
    if (this.#closing.has(key)) return false;
    const since = this.#wantedSince.get(key) ?? null;
    const now = clock.now();
    let offset: number;
    let isLocked = false;
    try {
      if (ownership !== null && !(await this.#lock(ownership, queue))) return false;
      isLocked = true;
      this.#starting.add(key);
      const bornLater = this.#bornLater.has(queue.topic);
      const committed = await offsets.read(queue, !bornLater && !this.#firstQueues.has(key));
      offset = committed ?? (bornLater ? 0 : await startOffset(queue, this.#later?.startOf(queue) ?? since));
      // Commit the start offset, so that another member that takes over the queue does not choose a different one.
      const isChosen =
        offset > 0 || (config.consumeFromWhere !== 'CONSUME_FROM_FIRST_OFFSET' && !isRetryTopic(queue.topic));
      if (committed === null && isChosen) await tryCommit(offsets, queue, offset, config.logger);
    } catch (error) {
      config.logger.debug({ messageQueue: queue, error: String(error) }, 'cannot start to consume a queue');
      this.#watch.failed(queue, error);
      this.#starting.delete(key);
      this.#wantedSince.set(key, since ?? now);
      // The next round may assign the queue to another member.
      if (isLocked) await ownership?.unlock([queue]);
      return false;
    }
    if (!this.#starting.delete(key)) {
      // Without its lock the loop would never consume, and another member may have moved the offset.
      this.#wantedSince.set(key, since ?? now);
      return false;
    }
    this.#wantedSince.delete(key);
    if (this.#stopped) return true;
    const loop = createLoop(queue, offset);
    this.#loops.set(key, loop);
    loop.start();
    return true;
  }

  async #lock(ownership: QueueOwnership, queue: MessageQueue): Promise<boolean> {
    if (this.#stopped) return false;
    const key = queueKey(queue);
    const now = this.#ports.clock.monotonic();
    const since = this.#denied.get(key)?.since ?? now;
    const locking = ownership.lock(queue, { waitedMs: now - since });
    this.#locking.add(locking);
    const isLocked = await locking.finally(() => this.#locking.delete(locking));
    if (isLocked) this.#denied.delete(key);
    else this.#denied.set(key, { topic: queue.topic, since });
    return isLocked;
  }

  /** Refreshes the topic's route; null if the topic does not exist. Rejects if no name server responds. */
  async lookAt(topic: string): Promise<TopicRoute | null> {
    const { routes } = this.#ports;
    const isNew = routes.peek(topic) === null;
    const { route, absent } = await routes.lookUp(topic);
    if (route !== null) this.#later?.note(route, absent.keys());
    if (route === null && !this.#looked.has(topic)) this.#bornLater.add(topic);
    this.#looked.add(topic);
    if (route !== null && isNew)
      for (const queue of route.subscribeQueues) this.#firstQueues.add(queueKey(queue));
    if (route !== null && isNew && this.#bornLater.has(topic)) {
      this.#growing.set(topic, LOOKS_AT_GROWING_TOPIC);
    }
    return route;
  }

  async #tryLookAt(topic: string): Promise<TopicRoute | null> {
    try {
      return await this.lookAt(topic);
    } catch (error) {
      this.#ports.config.logger.debug({ topic, error: String(error) }, 'route refresh failed');
      return null;
    }
  }
}

/** A string that is equal for the same queues in the same order, of which the same ones take sends. The undo of a move changes only that. */
function keysOf(route: TopicRoute | null): string {
  return route === null ? '' : [...route.subscribeQueues, ...route.publishQueues].map(queueKey).join();
}
