import type { Clock } from '@ledgermq/platform';
import type { ConsumerData } from '@ledgermq/protocol';
import type { RepeatingTimer } from '@ledgermq/protocol/net';
import type { ConsumerHealth } from '../health/consumer-health.ts';
import type { Fault } from '../health/fault.ts';
import { HealthMonitor } from '../health/health-monitor.ts';
import { HeartbeatWatch } from '../health/heartbeat-watch.ts';
import { ClientCore, type CoreEvents } from '../network/client-core.ts';
import { periodicTimer } from '../network/periodic-timer.ts';
import { QUIET_LOOK_MS, QuietMasters } from '../network/quiet-masters.ts';
import type { ClientPorts } from '../options/client-ports.ts';
import type { ClientConfig } from '../options/config.ts';
import { MessageTrace } from '../trace/message-trace.ts';

/** Interval for checking missing topics, new brokers and incomplete rebalancing. */
export const TICK_MS = 1000;
/** Number of ticks between route refreshes: the master may change while its predecessor still responds. */
export const TICKS_PER_ROUTE_LOOK = 5;
/** Number of ticks after which a rejected heartbeat is sent again. */
const TICKS_PER_REJECTED_HEARTBEAT = 3;

type MembershipConfig = ClientConfig &
  Pick<ConsumerData, 'messageModel' | 'consumeFromWhere'> & { readonly consumerGroup: string };

export interface MembershipRole extends Omit<CoreEvents, 'rests'> {
  /** How the member consumes, as its heartbeats tell the brokers. */
  readonly heartbeat: () => Pick<ConsumerData, 'consumeType' | 'subscriptionDataSet'>;
  /** Further fields for the header of its heartbeats. */
  readonly heartbeatFields?: () => Readonly<Record<string, string>>;
  /** Called every `TICK_MS`, with the number of the call. */
  readonly onTick: (ticks: number) => void;
  /** The addresses of the brokers that hold requests of the member. */
  readonly waitsAt: () => readonly string[];
  /** The subscribed topics. */
  readonly topics: () => readonly string[];
  /** The faults that the member's requests show. */
  readonly faults: () => readonly Fault[];
  readonly onHealth: (health: ConsumerHealth) => void;
  /** Whether the member gets nothing from a broker that rejects its heartbeats. */
  readonly needsHeartbeats: boolean;
  /** Whether the member loses something unless a lost connection is replaced sooner than with the next tick. */
  readonly needsConnections?: () => boolean;
}

/** What makes a client a member of a consumer group, whether it pulls or leases: its connections, heartbeats and timers. */
export class Membership {
  readonly core: ClientCore;
  readonly health: HealthMonitor;
  readonly #heartbeats: HeartbeatWatch;
  readonly #config: MembershipConfig;
  readonly #role: MembershipRole;
  readonly #clock: Clock;
  readonly #timers: RepeatingTimer[] = [];
  #checksMasters = false;

  constructor(config: MembershipConfig, role: MembershipRole, ports: ClientPorts) {
    this.#config = config;
    this.#role = role;
    this.#clock = ports.clock;
    const { consumerGroup: groupName, messageModel, consumeFromWhere } = config;
    const member = { groupName, messageModel, consumeFromWhere, unitMode: false };
    const heartbeats = new HeartbeatWatch(ports.clock, role.needsHeartbeats);
    this.#heartbeats = heartbeats;
    this.core = new ClientCore(
      config,
      () => ({
        producerDataSet: [],
        consumerDataSet: [{ ...member, ...role.heartbeat() }],
        extFields: role.heartbeatFields?.(),
      }),
      {
        ...role,
        rests: () => this.#rests,
        onHeartbeatResponse: (address, response) => heartbeats.answered(address, response),
      },
      ports,
    );
    this.health = new HealthMonitor({
      config,
      core: this.core,
      clock: ports.clock,
      topics: role.topics,
      faults: () => [...heartbeats.faults(this.core.routes), ...role.faults()],
      onChange: role.onHealth,
    });
    // Every replica must know the member, so that its queues and leases outlast the connection to a master.
    this.core.expectRequests();
  }

  /** Whether the checks of the masters replace the pings to all replicas. */
  get #rests(): boolean {
    return this.#checksMasters && this.#role.needsConnections?.() !== true;
  }

  /** Repeats `look` until it succeeds. Rejects at the deadline, which is monotonic time. */
  async findCluster<T>(look: () => Promise<T>, deadline: number): Promise<T> {
    const search = this.core.search(() =>
      look().catch((error: unknown) => {
        this.health.waitsFor(error);
        throw error;
      }),
    );
    const found = await search.find(deadline);
    this.health.foundCluster();
    return found;
  }

  /** Sends the first heartbeats. Rejects with AccessDeniedException if the brokers refuse them. */
  async join(): Promise<void> {
    await this.core.heartbeat();
    if (this.core.refusal !== null) throw this.core.refusal;
  }

  /** Starts the periodic work. */
  start(): void {
    const { core } = this;
    const { onTick, waitsAt, needsConnections } = this.#role;
    const quietMasters = new QuietMasters({
      connections: core.connections,
      clock: this.#clock,
      isAlive: (address, timeoutMs) => core.isAlive(address, timeoutMs),
      onDoubt: (address, since) => this.health.doubt(address, since),
    });
    let ticks = 0;
    this.#checksMasters = true;
    core.start();
    this.every(TICK_MS, () => {
      ticks += 1;
      onTick(ticks);
      if (this.#heartbeats.isFailing && ticks % TICKS_PER_REJECTED_HEARTBEAT === 0) void core.heartbeat();
      this.health.tick();
    });
    this.every(QUIET_LOOK_MS, () => {
      quietMasters.check(waitsAt(), this.#rests ? core.routes.mastersOrReplicas() : []);
      if (needsConnections?.() === true) void core.heartbeatNew();
    });
  }

  /** Repeats `work` until `stopTimers` or `leave`. */
  every(ms: number, work: () => void): void {
    this.#timers.push(periodicTimer(this.#clock, ms, work));
  }

  createTrace(ports: ClientPorts): MessageTrace {
    return new MessageTrace(this.core, ports, this.#config.consumerGroup);
  }

  /** Heartbeats and route refreshes go on. */
  stopTimers(): void {
    this.#checksMasters = false;
    for (const timer of this.#timers) timer.stop();
  }

  /** Leaves the group and closes all connections. Never rejects. */
  leave(): Promise<void> {
    this.stopTimers();
    return this.core.stop({ producerGroup: null, consumerGroup: this.#config.consumerGroup });
  }
}
