import type { Clock } from '@ledgermq/platform';
import { decodeCommand } from '@ledgermq/protocol';
import { Membership, TICKS_PER_ROUTE_LOOK, type MembershipRole } from '../consumer/membership.ts';
import { Subscriptions } from '../consumer/subscriptions.ts';
import type { ClientCore } from '../network/client-core.ts';
import type { ClientPorts } from '../options/client-ports.ts';
import { uniqueName } from '../options/config.ts';
import { badOptions } from '../errors.ts';
import { refuseRequest } from '../network/refuse-request.ts';
import { atMost } from '../network/silence.ts';
import { Intake, type IntakePorts } from './intake.ts';
import type { LeaseConfig } from './lease-options.ts';
import { LeaseSource, type SourcePorts } from './lease-source.ts';
import { StepSender } from './step-sender.ts';
import { TopicStarts } from './topic-starts.ts';

/** The parts of a `LeaseMember` in which `Worker` and `SimpleConsumer` differ. */
export interface LeaseRole
  extends
    Pick<IntakePorts, 'room' | 'batchMin' | 'isRoomGrowing' | 'usesStandby' | 'deliver'>,
    Pick<MembershipRole, 'onHealth'>,
    Pick<SourcePorts, 'createMessage' | 'runMax' | 'repeatLeaseTime'> {
  /** Whether the application is working on messages. */
  readonly isBusy: () => boolean;
  /** Called when a receive has ended, with or without messages. */
  readonly onAnswer?: () => void;
}

/** Time for which a shutdown waits until the brokers have its last settlements. */
const LAST_REQUESTS_MS = 3_000;

/**
 * The part that `Worker` and `SimpleConsumer` share: a member of a consumer group that leases its messages.
 *
 * It sends heartbeats, follows the routes of the subscribed topics, and keeps one `LeaseSource` for each
 * topic and broker group. Its `Intake` asks those sources for messages, which its owner processes. A source
 * that has left its route is no longer asked, but stays, so that its leases can still be settled. See
 * docs/internals/leases.md.
 */
export class LeaseMember {
  readonly subscriptions: Subscriptions;
  readonly membership: Membership;
  readonly intake: Intake;
  readonly steps: StepSender;
  readonly clock: Clock;
  readonly #config: LeaseConfig;
  readonly #core: ClientCore;
  readonly #net: ClientPorts['net'];
  readonly #sourcePorts: SourcePorts;
  /** The sources, by topic and broker group. A source that has left its route may still have leases. */
  readonly #sources: Map<string, LeaseSource> = new Map();
  readonly #starts: TopicStarts;
  /** The last tick at which each topic did not exist. */
  readonly #missingAt: Map<string, number> = new Map();
  #stopped = false;
  #onIdle: (() => void) | null = null;

  constructor(config: LeaseConfig, role: LeaseRole, ports: ClientPorts) {
    const { clock, random } = ports;
    this.subscriptions = new Subscriptions();
    this.clock = clock;
    this.#config = config;
    const membershipRole: MembershipRole = {
      heartbeat: () => ({
        consumeType: 'CONSUME_POP',
        subscriptionDataSet: this.subscriptions.all().map(({ data }) => data),
      }),
      topics: () => this.subscriptions.topics(),
      faults: () => [...this.#sources.values()].flatMap((source) => source.faults()),
      onHealth: role.onHealth,
      needsHeartbeats: false,
      onTick: (ticks) => this.#tick(ticks),
      waitsAt: () => [...this.#sources.values()].flatMap((source) => source.waitsAt),
      // A broker ends the leases of a client that has no connection for more than half a second.
      needsConnections: role.isBusy,
      onServerRequest: (frame, connection) => refuseRequest(decodeCommand(frame), connection),
      onBrokerSilent: (address) => {
        for (const source of this.#sources.values()) source.brokerSilent(address);
      },
    };
    this.membership = new Membership(config, membershipRole, ports);
    const { core } = this.membership;
    this.#core = core;
    this.#starts = new TopicStarts(config, core, clock);
    this.#net = ports.net;
    this.intake = new Intake({
      ...role,
      clock,
      onAnswer: () => {
        role.onAnswer?.();
        this.#checkIdle();
      },
    });
    const prefix = uniqueName(ports.process);
    let attempts = 0;
    this.#sourcePorts = {
      ...{
        config,
        core,
        clock,
        random,
        subscriptions: this.subscriptions,
        createMessage: role.createMessage,
        runMax: role.runMax,
        repeatLeaseTime: role.repeatLeaseTime,
      },
      newAttemptId: () => `${prefix}.${(attempts += 1)}`,
      startOf: (topic) => this.#starts.of(topic),
      throttleTopic: (topic, ms) => {
        for (const name of this.#brokersOf(topic)) this.#sourceOf(topic, name).settler.throttle(ms);
      },
      onSettled: () => {
        this.intake.refill();
        this.#checkIdle();
      },
    };
    this.steps = new StepSender(this.#sourcePorts, ports);
  }

  /**
   * Resolves when the brokers have accepted the subscriptions, or the member was stopped meanwhile. Can be called again if it rejects.
   *
   * @param deadline monotonic time until which it looks for the cluster.
   */
  async start(deadline: number): Promise<void> {
    const core = this.#core;
    const topics = this.#noteTopics();
    if (topics.length === 0) throw badOptions('no subscription');
    const brokers = await this.membership.findCluster(async () => {
      const found = await core.requireBrokers();
      await Promise.all(topics.map((topic) => core.routes.refresh(topic)));
      return found;
    }, deadline);
    const missing = topics.filter((topic) => core.routes.peek(topic) === null);
    // A missing topic may be created in any broker group, which then has to know the subscription.
    if (missing.length > 0) core.routes.learnAddresses(brokers);
    const all = brokers.map(({ brokerName }) => brokerName);
    // The check precedes the first heartbeat, so that a member that is refused does not take queues from members that pull.
    await Promise.all(topics.map((topic) => this.#check(topic, all)));
    await this.membership.join();
    if (this.#stopped) return;
    this.membership.start();
    this.#followRoutes();
  }

  /** Cancels the pending receives and tells the brokers, because the subscriptions have changed. Never rejects. */
  async changed(): Promise<void> {
    this.intake.cancelAll();
    await Promise.all(this.#noteTopics().map((topic) => this.#lookAt(topic)));
    await this.#core.heartbeat();
  }

  /** Writes all settlements and steps to the sockets now. The end of this event-loop iteration may be far away. */
  hurry(): void {
    this.steps.flush();
    for (const { settler } of this.#sources.values()) settler.hurry();
    this.#net.turn.flush();
  }

  /** Stops receiving. Leases can still be settled. */
  stopReceiving(): void {
    this.#stopped = true;
    this.intake.stop();
  }

  /** Waits briefly for pending requests, leaves the group and closes all connections. Never rejects. */
  async leave(): Promise<void> {
    const idle = new Promise<void>((resolve) => (this.#onIdle = resolve));
    this.#checkIdle();
    await atMost(this.clock, LAST_REQUESTS_MS, idle);
    await this.membership.leave();
  }

  #checkIdle(): void {
    if (this.#onIdle === null || !this.intake.isIdle) return;
    if ([...this.#sources.values()].every(({ settler }) => settler.isIdle)) this.#onIdle();
  }

  #topics(): string[] {
    return this.subscriptions.topics();
  }

  /** Notes the time from which each new topic is subscribed. Returns all subscribed topics. */
  #noteTopics(): string[] {
    const topics = this.#topics();
    for (const topic of topics) this.#starts.since(topic);
    return topics;
  }

  async #check(topic: string, all: readonly string[]): Promise<void> {
    const start = await this.#starts.of(topic);
    if (start === null) return;
    const brokerNames = this.#brokersOf(topic);
    // The end of a queue needs no clock of this machine. The time is for queues that appear later.
    const isFromNow = brokerNames.length > 0 && start === this.#starts.since(topic);
    const check = (name: string): Promise<void> =>
      this.#sourceOf(topic, name).check(isFromNow ? 'last' : start);
    if (brokerNames.length > 0) await Promise.all(brokerNames.map(check));
    // One broker group is enough to say whether the cluster accepts this consumer.
    else
      await Promise.all(all.map((name, at) => (at === 0 ? check(name) : check(name).catch(() => undefined))));
  }

  #brokersOf(topic: string): string[] {
    const queues = this.#core.routes.peek(topic)?.subscribeQueues ?? [];
    return [...new Set(queues.map(({ brokerName }) => brokerName))];
  }

  #tick(ticks: number): void {
    void this.#core.heartbeatNew();
    const isDue = ticks % TICKS_PER_ROUTE_LOOK === 0;
    for (const topic of this.#topics()) {
      if (this.#brokersOf(topic).length === 0) this.#missingAt.set(topic, ticks);
      // A topic that its first messages create appears on one broker group after the other.
      const mayGrow = ticks - (this.#missingAt.get(topic) ?? 0) < TICKS_PER_ROUTE_LOOK;
      if (isDue || mayGrow) void this.#lookAt(topic);
      if (!this.#stopped) for (const name of this.#brokersOf(topic)) this.#sourceOf(topic, name).tick();
    }
  }

  async #lookAt(topic: string): Promise<void> {
    await this.#core.routes.refresh(topic).catch((error: unknown) => {
      this.#config.logger.debug({ topic, error: String(error) }, 'route refresh failed');
    });
    this.#followRoutes();
  }

  #sourceOf(topic: string, brokerName: string): LeaseSource {
    const key = `${topic} ${brokerName}`;
    const source = this.#sources.get(key) ?? new LeaseSource(this.#sourcePorts, topic, brokerName);
    this.#sources.set(key, source);
    return source;
  }

  #followRoutes(): void {
    if (this.#stopped) return;
    const routed = new Set<LeaseSource>();
    for (const topic of this.#topics()) {
      for (const brokerName of this.#brokersOf(topic)) {
        const source = this.#sourceOf(topic, brokerName);
        routed.add(source);
        source.routesChanged();
      }
    }
    for (const source of this.#sources.values()) if (!routed.has(source)) source.forgetFaults();
    this.intake.use(routed);
  }
}
