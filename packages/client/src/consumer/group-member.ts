import type { Clock } from '@ledgermq/platform';
import {
  decodeCommand,
  decodeConsumerGroupHeader,
  decodeResetOffsetBody,
  encodeSharedQueues,
  RequestCode,
  SEPARATES_OLD_QUEUES,
  SHARED_QUEUES,
  type Frame,
  type MessageQueue,
  type RemotingCommand,
} from '@ledgermq/protocol';
import type { Connection } from '@ledgermq/protocol/net';
import type { BrokerRequests } from '../network/broker-requests.ts';
import type { ClientCore } from '../network/client-core.ts';
import type { ClientPorts } from '../options/client-ports.ts';
import { queueKey } from '../network/message-queue.ts';
import { refuseRequest } from '../network/refuse-request.ts';
import { sharedCall } from '../network/shared-call.ts';
import { atMost } from '../network/silence.ts';
import type { Delivery } from './delivery.ts';
import type { ConsumerConfig } from './consumer-options.ts';
import { Handover, type HandoverPorts } from './handover.ts';
import { Membership, TICKS_PER_ROUTE_LOOK, type MembershipRole } from './membership.ts';
import { BrokerOffsetStore, MemoryOffsetStore, type OffsetStore } from './offset-store.ts';
import { PullLoop, type PullPorts } from './pull-loop.ts';
import { Rebalance, type QueueOwnership, type RebalancePorts } from './rebalance.ts';
import { checkSelectors } from './selector-check.ts';
import {
  findGroupStart,
  findMinOffset,
  findOffsetAt,
  findStartOffset,
  warnOfUnknownStart,
} from './start-offset.ts';
import { Subscriptions } from './subscriptions.ts';
import { allocateQueuesAveragely } from './allocate-queues.ts';

/** Number of ticks between unconditional rebalances (RocketMQ: 20 s). */
const TICKS_PER_REBALANCE = 20;
/** Time for which a start waits until other members have handed over their queues. */
const START_HANDOVER_MS = 1000;

/** What distinguishes the kinds of consumers. */
export interface MemberRole {
  /** Whether the application requests messages, instead of having its listeners called. */
  readonly polls: boolean;
  /** The queues of a topic that the application has chosen; null if the members share them. */
  readonly assignedQueues: (topic: string) => readonly MessageQueue[] | null;
  readonly deliver: (delivery: Delivery) => void;
  /** Whether pulling from a new queue is paused. */
  readonly isPaused: (queue: MessageQueue) => boolean;
  /** See `RebalancePorts`. */
  readonly offsetToCommit: (loop: PullLoop) => number | null;
  /** For a topic that is consumed in order; null for the others. */
  readonly ownershipOf: (topic: string) => QueueOwnership | null;
  /** See `HandoverPorts`. */
  readonly drain: HandoverPorts['drain'];
  /** See `RebalancePorts`. */
  readonly onChange: RebalancePorts['onChange'];
  readonly onHealth: MembershipRole['onHealth'];
  /** Called every second. */
  readonly onTick: () => void;
}

/** What the owner of a member does during a shutdown. */
export interface ShutdownSteps {
  /** Ends the processing of messages. False if some of them are still being processed. */
  readonly finish: () => Promise<boolean>;
  /** Releases the queues for other members, after all were revoked. `ended` is the result of `finish`. */
  readonly release: (ended: boolean) => Promise<void>;
}

/** A member of a consumer group: its heartbeats, queues, pulls and offsets. Its owner processes the messages. */
export class GroupMember {
  readonly subscriptions: Subscriptions;
  readonly membership: Membership;
  readonly requests: BrokerRequests;
  readonly offsets: OffsetStore;
  readonly rebalance: Rebalance;
  readonly #config: ConsumerConfig;
  readonly #role: MemberRole;
  readonly #clock: Clock;
  readonly #core: ClientCore;
  readonly #handover: Handover;
  #resubscribing: Promise<void> | null = null;
  /** The value of `SHARED_QUEUES` that all brokers were told last. */
  #toldShares = '';
  #stopped = false;
  /** Topics in which this new group skips messages. */
  readonly #skippedIn: Set<string> = new Set();
  readonly #groupStarts: Map<string, Promise<number>> = new Map();

  constructor(config: ConsumerConfig, role: MemberRole, ports: ClientPorts) {
    this.subscriptions = new Subscriptions();
    const { clock, random } = ports;
    this.#config = config;
    this.#role = role;
    this.#clock = clock;
    const membershipRole: MembershipRole = {
      heartbeat: () => ({
        consumeType: role.polls ? 'CONSUME_ACTIVELY' : 'CONSUME_PASSIVELY',
        // Members that have chosen their queues may have different subscriptions, which only their pulls contain.
        subscriptionDataSet: this.subscriptions
          .all()
          .flatMap(({ topic, data }) => (role.assignedQueues(topic) === null ? data : [])),
      }),
      heartbeatFields: () => ({
        ...(config.allocateMessageQueueStrategy === allocateQueuesAveragely && {
          [SEPARATES_OLD_QUEUES]: 'true',
        }),
        [SHARED_QUEUES]: encodeSharedQueues(this.rebalance.sharedQueues()),
      }),
      topics: () => this.subscriptions.topics(),
      faults: () => this.rebalance.faults(),
      onHealth: role.onHealth,
      needsHeartbeats: true,
      onTick: (ticks) => void this.#tick(ticks),
      waitsAt: () => this.rebalance.loops().flatMap((loop) => loop.waitsAt ?? []),
      onServerRequest: (frame, connection) => this.#onServerRequest(frame, connection),
      onBrokerSilent: (address) => {
        for (const loop of this.rebalance.loops()) loop.brokerSilent(address);
      },
      onRoutesPolled: () => void this.rebalance.trigger(),
    };
    this.membership = new Membership(config, membershipRole, ports);
    this.#core = this.membership.core;
    const { connections, routes } = this.#core;
    this.requests = this.#core.requests;
    this.offsets =
      config.messageModel === 'CLUSTERING'
        ? new BrokerOffsetStore(config.consumerGroup, config.clientId, this.requests)
        : new MemoryOffsetStore({
            now: () => clock.now(),
            hasMessageBefore: async (queue, time) =>
              (await findOffsetAt(this.requests, queue, time + 1)) >
              (await findMinOffset(this.requests, queue)),
          });
    const pullPorts: PullPorts = {
      config,
      connections,
      routes,
      clock,
      random,
      subscriptions: this.subscriptions,
      sendsSubscription: role.polls,
      deliver: role.deliver,
      resubscribe: () => this.#resubscribe(),
      // The broker no longer has the offset that was committed last, so the same one must be sent again.
      offsetMoved: (queue) => {
        if (config.messageModel === 'CLUSTERING') this.offsets.forget(queue);
      },
    };
    this.#handover = new Handover({
      config,
      requests: this.requests,
      clock,
      drain: role.drain,
      rebalance: () => this.rebalance.trigger(),
    });
    const handsOver = config.messageModel === 'CLUSTERING' && config.handoverTimeout > 0;
    this.rebalance = new Rebalance({
      config,
      requests: this.requests,
      routes,
      offsets: this.offsets,
      subscriptions: () => this.subscriptions.all(),
      assignedQueues: role.assignedQueues,
      startOffset: (queue, since) =>
        findStartOffset(this.requests, queue, config, since, () => this.#startOfGroup(queue.topic)),
      clock,
      createLoop: (queue, offset) => new PullLoop(pullPorts, queue, offset, role.isPaused(queue)),
      offsetToCommit: role.offsetToCommit,
      ownershipOf: (topic) =>
        role.ownershipOf(topic) ?? (handsOver && role.assignedQueues(topic) === null ? this.#handover : null),
      isOut: (brokerName) => this.membership.health.isOut(brokerName),
      onMembers: (members) => this.#handover.membersAre(members),
      onChange: role.onChange,
    });
  }

  get clock(): Clock {
    return this.#clock;
  }

  get routes(): ClientCore['routes'] {
    return this.#core.routes;
  }

  /**
   * Resolves when the member has its first queues, or was stopped meanwhile. Can be called again if it rejects.
   *
   * @param deadline monotonic time until which it looks for the cluster.
   */
  async start(deadline: number): Promise<void> {
    const subscriptions = this.subscriptions.all();
    await this.membership.findCluster(async () => {
      await this.#core.requireBrokers();
      return Promise.all(subscriptions.map(({ topic }) => this.rebalance.lookAt(topic)));
    }, deadline);
    await checkSelectors(subscriptions, this.#config, this.#core.routes, this.requests);
    this.#sharesChanged();
    await this.membership.join();
    await this.rebalance.trigger();
    await atMost(this.#clock, START_HANDOVER_MS, this.#handover.settled());
    if (this.#stopped) return;
    this.membership.start();
    const commitMs = this.#config.persistConsumerOffsetInterval;
    if (commitMs !== null) this.membership.every(commitMs, () => void this.commitAll());
  }

  /** The subscriptions or the assigned queues have changed. */
  async changed(): Promise<void> {
    await this.#core.heartbeat();
    await this.rebalance.trigger();
  }

  /** Commits offsets, leaves the group and closes all connections. Never rejects. */
  async shutdown({ finish, release }: ShutdownSteps): Promise<void> {
    this.#stopPulling();
    const ended = await finish();
    await this.commitAll();
    this.#revokeAll();
    await release(ended);
    await this.#handover.stop();
    await this.membership.leave();
  }

  /** Stops pulling and assigning queues. Messages in progress can still be finished. */
  #stopPulling(): void {
    this.#stopped = true;
    this.membership.stopTimers();
    this.rebalance.stop();
    for (const loop of this.rebalance.loops()) loop.stopPulling();
  }

  /** All further results are ignored. */
  #revokeAll(): void {
    const loops = this.rebalance.loops();
    for (const loop of loops) loop.revoke();
    if (loops.length > 0) {
      this.#role.onChange(
        'revoked',
        loops.map(({ queue }) => queue),
      );
    }
  }

  async commitAll(): Promise<void> {
    await Promise.all(this.rebalance.ownedLoops().map((loop) => this.#commit(loop)));
  }

  /** Never rejects. */
  async #commit(loop: PullLoop): Promise<void> {
    const offset = this.#role.offsetToCommit(loop);
    if (offset === null) return;
    try {
      await this.offsets.commit(loop.queue, offset, loop.commitDetails());
      loop.commits.succeeded();
    } catch (error) {
      // Until the shutdown, the next commit makes up for it.
      const details = { messageQueue: loop.queue, offset, error: String(error) };
      this.#config.logger[this.#stopped ? 'warn' : 'debug'](details, 'offset commit failed');
      loop.commits.failed(error);
    }
  }

  /** Ticks may overlap if a server does not respond, so that it does not delay others; concurrent requests are shared. */
  async #tick(ticks: number): Promise<void> {
    this.#role.onTick();
    this.#handover.check();
    for (const loop of this.rebalance.loops()) loop.tick();
    for (const loop of this.rebalance.ownedLoops()) if (loop.hasHeld) void this.#commit(loop);
    void this.#core.heartbeatNew();
    const found = await this.rebalance.findQueues(ticks % TICKS_PER_ROUTE_LOOK === 0);
    const { complete } = this.rebalance;
    const hasNewShares = this.#sharesChanged();
    // A heartbeat that is under way has the former shares.
    if (hasNewShares) await this.#core.heartbeat();
    else if (found || !complete) await this.#resubscribe();
    if (hasNewShares || found || !complete || ticks % TICKS_PER_REBALANCE === 0)
      await this.rebalance.trigger();
  }

  /** Whether the brokers need a heartbeat, because they decide by outdated numbers of queues whether to notify this member. */
  #sharesChanged(): boolean {
    const before = this.#toldShares;
    this.#toldShares = encodeSharedQueues(this.rebalance.sharedQueues());
    return this.#toldShares !== before;
  }

  /** See `findGroupStart`. The queues of a topic that start together share the requests. */
  #startOfGroup(topic: string): Promise<number> {
    const { consumerGroup, messageModel } = this.#config;
    if (messageModel !== 'CLUSTERING') return Promise.resolve(Infinity);
    const queues = this.routes.peek(topic)?.subscribeQueues ?? [];
    const absent = this.routes.absentFrom(topic) ?? [];
    return sharedCall(this.#groupStarts, topic, async () => {
      const start = await findGroupStart(this.requests, consumerGroup, queues);
      if (start === Infinity && absent.length > 0 && !this.#skippedIn.has(topic)) {
        this.#skippedIn.add(topic);
        warnOfUnknownStart(this.#config, topic, absent);
      }
      return start;
    });
  }

  #onServerRequest(frame: Frame, connection: Connection): void {
    const command = decodeCommand(frame);
    if (command.code === RequestCode.NOTIFY_CONSUMER_IDS_CHANGED) {
      const { consumerGroup } = decodeConsumerGroupHeader(command.extFields);
      if (consumerGroup === this.#config.consumerGroup) void this.rebalance.refreshAndTrigger();
    } else if (command.code === RequestCode.RESET_CONSUMER_CLIENT_OFFSET) {
      this.#moveOffsets(command);
    } else {
      refuseRequest(command, connection);
    }
  }

  /** Ignored when broadcasting: members then manage their own offsets. */
  #moveOffsets({ extFields, body }: RemotingCommand): void {
    const { consumerGroup, messageModel, logger } = this.#config;
    if (extFields['group'] !== consumerGroup || messageModel !== 'CLUSTERING') return;
    try {
      const offsets = new Map(
        decodeResetOffsetBody(body).map(([queue, offset]) => [queueKey(queue), offset]),
      );
      for (const loop of this.rebalance.loops()) {
        const offset = offsets.get(queueKey(loop.queue));
        if (offset === undefined) continue;
        loop.moveTo(offset);
        // The broker no longer has the offset that was committed last.
        this.offsets.forget(loop.queue);
      }
    } catch (error) {
      logger.warn({ error: String(error) }, 'invalid offset reset from a broker');
    }
  }

  /** Called by each queue; one round of heartbeats serves all of them. */
  #resubscribe(): Promise<void> {
    this.#resubscribing ??= this.#core.heartbeat().finally(() => {
      this.#resubscribing = null;
    });
    return this.#resubscribing;
  }
}
