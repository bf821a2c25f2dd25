import type { ConsumerHealth } from '@ledgermq/client';
import {
  createProducer,
  createPushConsumer,
  createSimpleConsumer,
  createWorker,
} from '@ledgermq/client/ports';
import { decodeCommand, FrameDecoder, plainTopic } from '@ledgermq/protocol';
import type { ProgramHost } from '../../src/machines/program-host.ts';
import type { OpenConnection } from '../../src/machines/sim-network.ts';
import type { SimSocket } from '../../src/machines/sim-socket.ts';
import type { SimWorld } from '../../src/world/sim-world.ts';
import { Terminal, type Session } from '../../src/world/terminal.ts';
import { AdminCluster, type AdminClusterOptions } from '../admin/admin-cluster.ts';

const TOPIC = 'orders';
/** The default of `ensureTopic`: eight in the whole cluster. */
const QUEUES = [3, 3, 2];
/** The times of the default settings. */
const TICKS = { tickMs: 50, heartbeatTicks: 2, electionTimeoutTicks: 20 };
/** Consumers start this far apart, so that a fault meets each at another point between two checks. */
const STAGGER_MS = 680;
const OUTCOME_MS_MAX = 40_000;
const PING_CODE = 32_007;

/** `resting` is a `SimpleConsumer` that never calls `receive`. */
export type Kind = 'worker' | 'consumer' | 'resting';

export interface IdleConsumer {
  readonly kind: Kind;
  readonly host: ProgramHost;
  /** The bodies of its messages. */
  readonly got: Set<string>;
  /** Its changes of health after the start. */
  readonly changes: { readonly at: number; readonly health: ConsumerHealth }[];
}

/** Per second. */
export interface Rates {
  /** All frames, with the pings. */
  readonly frames: number;
  readonly pings: number;
}

/** Three nodes, by default with one broker group, and consumers without messages, each on its own machine. */
export class IdleConsumers {
  readonly cluster: AdminCluster;
  readonly world: SimWorld;
  readonly all: IdleConsumer[] = [];
  /** The client port of the first broker group. */
  readonly port: number = 10_911;
  #sends = 0;

  private constructor(cluster: AdminCluster) {
    this.cluster = cluster;
    this.world = cluster.world;
  }

  static run(options: AdminClusterOptions, test: (idle: IdleConsumers) => Promise<void>): Promise<void> {
    const prepare = async (cluster: AdminCluster): Promise<void> => {
      const places = cluster.world.groups.map((brokerName, i) => ({
        brokerName,
        config: plainTopic(TOPIC, QUEUES[i] ?? 1, 6),
      }));
      await cluster.command(({ admin }) => admin.topics.put(places));
      await cluster.pass(500);
      await test(new IdleConsumers(cluster));
    };
    return AdminCluster.run(prepare, { nameServers: 1, ...TICKS, ...options });
  }

  /** The node that is master of the first broker group. */
  get master(): ProgramHost {
    return this.world.node(this.cluster.master()?.status().id ?? '');
  }

  get followers(): ProgramHost[] {
    return this.world.usedNodes.filter((node) => node !== this.master);
  }

  isConsumer(machine: string): boolean {
    return this.all.some(({ host }) => host.id === machine);
  }

  /** Starts consumers, each in a group of its own, so that it has all queues. */
  async start(kinds: readonly Kind[]): Promise<IdleConsumer[]> {
    const first = this.all.length;
    for (const kind of kinds) {
      const terminal = new Terminal(this.world, `${kind}-${this.all.length}`);
      const consumer: IdleConsumer = { kind, host: terminal.host, got: new Set(), changes: [] };
      this.all.push(consumer);
      terminal.serve((session) => this.#consume(consumer, terminal.host.id, session));
      await this.cluster.pass(STAGGER_MS);
    }
    return this.all.slice(first);
  }

  /** The connections of all consumers. */
  sockets(): SimSocket[] {
    return this.all.flatMap(({ host }) => host.machine.sockets());
  }

  /** The connections that the gateway has opened for clients. The oldest one to each replica is its watch. */
  links(): SimSocket[] {
    const nodes = this.world.usedNodes.map(({ machine }) => machine.address);
    const toNodes = (this.world.gateway?.machine.sockets() ?? []).filter(({ remoteAddress = '' }) =>
      nodes.includes(remoteAddress),
    );
    const peers = toNodes.map(({ remoteAddress, remotePort }) => `${remoteAddress}:${remotePort}`);
    return toNodes.filter((_, at) => peers.indexOf(peers[at] ?? '') < at);
  }

  /** The faults that consumers have reported. */
  changes(): string[] {
    return this.all.flatMap(({ host, changes }) =>
      changes.map(({ health }) => `${host.id}: ${health.reason}`),
    );
  }

  /** Counts what these sockets write from now on, and returns a function that tells the rates. */
  count(sockets: readonly SimSocket[]): () => Rates {
    const from = this.world.now;
    let frames = 0;
    let pings = 0;
    for (const socket of sockets) {
      const decoder = new FrameDecoder({ frameBytesMax: 1 << 20 });
      const write = socket.write.bind(socket);
      socket.write = (bytes, done) => {
        const written = decoder.push(Buffer.from(bytes));
        frames += written.length;
        pings += written.filter((frame) => decodeCommand(frame).code === PING_CODE).length;
        return write(bytes, done);
      };
    }
    const perSecond = (count: number): number => (1_000 * count) / (this.world.now - from);
    return () => ({ frames: perSecond(frames), pings: perSecond(pings) });
  }

  /** Sends a message to each broker group from a new machine. Resolves with the time until every consumer that asks has them all, ms. */
  async deliveryMs(): Promise<number> {
    const { world } = this;
    const from = world.now;
    const terminal = new Terminal(world, `producer-${(this.#sends += 1)}`);
    const bodyFor = (brokerName: string): string => `${terminal.host.id} ${brokerName}`;
    terminal.serve(async ({ options, client }) => {
      const producer = createProducer('shop', options, client);
      const send = (brokerName: string): Promise<unknown> =>
        producer.send({
          topic: TOPIC,
          body: bodyFor(brokerName),
          messageQueue: { topic: TOPIC, brokerName, queueId: 0 },
        });
      await Promise.allSettled(world.groups.map(send));
      await producer.shutdown();
    });
    const bodies = world.groups.map(bodyFor);
    const hasAll = ({ kind, got }: IdleConsumer): boolean =>
      kind === 'resting' || bodies.every((body) => got.has(body));
    const isDone = await world.scheduler.run(from + OUTCOME_MS_MAX, () => this.all.every(hasAll));
    return isDone ? world.now - from : Infinity;
  }

  /** Lets a firewall forget connections. Resolves with the time until the side that has opened them has given them all up, ms. */
  async forgottenMs(chosen: (connection: OpenConnection) => boolean): Promise<number> {
    const { world } = this;
    const from = world.now;
    if (world.network.forget(chosen) === 0) throw new Error('there is no such connection');
    const forgotten = [...this.sockets(), ...this.links()].filter(({ severed }) => severed);
    const isDone = await world.scheduler.run(from + OUTCOME_MS_MAX, () =>
      forgotten.every(({ destroyed }) => destroyed),
    );
    return isDone ? world.now - from : Infinity;
  }

  /** Resolves with the times until the first and the last consumer report a fault, ms. */
  async reportMs(): Promise<{ readonly first: number; readonly last: number }> {
    const from = this.world.now;
    await this.world.scheduler.run(from + OUTCOME_MS_MAX, () =>
      this.all.every(({ changes }) => changes.length > 0),
    );
    const times = this.all.map(({ changes }) => (changes[0]?.at ?? Infinity) - from);
    return { first: Math.min(...times), last: Math.max(...times) };
  }

  async #consume({ kind, got, changes }: IdleConsumer, group: string, session: Session): Promise<void> {
    const options = { ...session.options, consumeFromWhere: 'CONSUME_FROM_FIRST_OFFSET' } as const;
    const handle = ({ body }: { readonly body: Buffer }): void => void got.add(body.toString());
    const creators = {
      worker: () => createWorker(group, options, session.client).subscribe(TOPIC, handle),
      consumer: () => createPushConsumer(group, options, session.client).subscribe(TOPIC, handle),
      resting: () => createSimpleConsumer(group, options, session.client).subscribe(TOPIC),
    };
    const consumer: {
      start(): Promise<unknown>;
      on(name: 'health', listener: (health: ConsumerHealth) => void): unknown;
    } = creators[kind]();
    await consumer.start();
    consumer.on('health', (health) => {
      if (['degraded', 'failing'].includes(health.state)) changes.push({ at: this.world.now, health });
    });
  }
}
