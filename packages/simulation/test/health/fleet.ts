import type { ClientOptions, ConsumerHealth, Logger } from '@ledgermq/client';
import {
  createLitePullConsumer,
  createProducer,
  createPushConsumer,
  createSimpleConsumer,
  createWorker,
} from '@ledgermq/client/ports';
import { sleep } from '@ledgermq/platform';
import { plainTopic } from '@ledgermq/protocol';
import { Terminal, type Session } from '../../src/world/terminal.ts';
import { AdminCluster, type AdminClusterOptions } from '../admin/admin-cluster.ts';

export const TOPIC = 'orders';

interface Watched {
  health(): ConsumerHealth;
  on(name: 'health', listener: (health: ConsumerHealth) => void): unknown;
  start(): Promise<unknown>;
  shutdown(): Promise<void>;
}

interface Setup {
  readonly group: string;
  readonly options: ClientOptions;
  readonly session: Session;
  readonly topic: string;
  readonly selector: string;
  readonly handle: () => void;
}

/** The consumer, and what the application does after its start. */
type Kind = (setup: Setup) => readonly [Watched, (() => Promise<void>)?];

const pushing =
  (change: object): Kind =>
  ({ group, options, session, topic, selector, handle }) => [
    createPushConsumer(group, { ...options, ...change }, session.client).subscribe(topic, selector, handle),
  ];

export type KindName =
  | 'worker'
  | 'busy'
  | 'simple'
  | 'polling'
  | 'resting'
  | 'push'
  | 'orderly'
  | 'broadcasting'
  | 'lite';

const KINDS: Readonly<Record<KindName, Kind>> = {
  worker: ({ group, options, session, topic, selector, handle }) => [
    createWorker(group, options, session.client).subscribe(topic, selector, handle),
  ],
  /** Its only slot is taken by a job of ten minutes. */
  busy: ({ group, options, session: { client }, topic, selector }) => [
    createWorker(group, { ...options, concurrency: 1 }, client).subscribe(topic, selector, () =>
      sleep(client.clock, 600_000),
    ),
  ],
  simple: ({ group, options, session, topic, selector, handle }) => {
    const consumer = createSimpleConsumer(group, options, session.client).subscribe(topic, selector);
    const loop = async (): Promise<void> => {
      for await (const message of consumer) await message.ack().then(handle, handle);
    };
    return [consumer, loop];
  },
  /** It pauses between its calls of `receive`. */
  polling: ({ group, options, session: { client }, topic, selector, handle }) => {
    const consumer = createSimpleConsumer(group, options, client).subscribe(topic, selector);
    const loop = async (): Promise<void> => {
      for (; consumer.health().state !== 'stopped'; await sleep(client.clock, 3_000))
        for (const message of await consumer.receive({ timeout: 5_000 }))
          await message.ack().then(handle, handle);
    };
    return [consumer, loop];
  },
  /** It never calls `receive`. */
  resting: ({ group, options, session, topic, selector }) => [
    createSimpleConsumer(group, options, session.client).subscribe(topic, selector),
  ],
  push: pushing({}),
  orderly: pushing({ orderly: true }),
  broadcasting: pushing({ messageModel: 'BROADCASTING' }),
  lite: ({ group, options, session, topic, selector, handle }) => {
    const consumer = createLitePullConsumer(group, options, session.client).subscribe(topic, selector);
    const loop = async (): Promise<void> => {
      for await (const message of consumer) if (message.topic === topic) handle();
    };
    return [consumer, loop];
  },
};

/** Without `polling`, whose timing depends on its pauses. */
export const ALL: readonly KindName[] = (Object.keys(KINDS) as KindName[]).filter(
  (kind) => kind !== 'polling',
);
/** The kinds that keep asking for messages. */
export const ASKING: readonly KindName[] = ALL.filter((kind) => kind !== 'busy' && kind !== 'resting');

export interface Entry {
  readonly at: number;
  readonly text: string;
}

/** One consumer on its own machine, in the group that is named after its kind. */
export interface Member {
  readonly kind: KindName;
  readonly terminal: Terminal;
  /** Warnings and errors. */
  readonly warnings: Entry[];
  readonly recoveries: Entry[];
  /** The events, as `state` or `state cause`. */
  readonly changes: string[];
  consumer: Watched | null;
  startError: unknown;
  handled: number;
}

export interface MemberOptions {
  readonly topic?: string;
  readonly selector?: string;
  readonly options?: ClientOptions;
  /** Called before the consumer starts. */
  readonly prepare?: (machine: string) => void;
}

/** Consumers of all kinds with their logs, at a cluster of three nodes and two broker groups. */
export class Fleet {
  readonly cluster: AdminCluster;
  readonly members: Member[] = [];
  /** Warnings and errors of the producer. */
  readonly producerWarnings: Entry[] = [];

  /** Warnings that are not recorded. Long jobs are reported, whatever the cluster does. */
  readonly ignored: string[] = ['a message handler is still running'];

  constructor(cluster: AdminCluster) {
    this.cluster = cluster;
  }

  static run(test: (fleet: Fleet) => Promise<void>, options: AdminClusterOptions = {}): Promise<void> {
    return AdminCluster.run(
      async (cluster) => {
        const fleet = new Fleet(cluster);
        if (options.secured !== true) await fleet.createTopic(TOPIC);
        await test(fleet);
      },
      { groups: 2, nameServers: 1, ...options },
    );
  }

  async createTopic(topic: string): Promise<void> {
    const { cluster } = this;
    const places = cluster.world.groups.map((brokerName) => ({
      brokerName,
      config: plainTopic(topic, 2, 6),
    }));
    await cluster.command(({ admin }) => admin.topics.put(places));
    await cluster.pass(500);
  }

  add(kinds: readonly KindName[], wishes: MemberOptions = {}): Member[] {
    return kinds.map((kind) => this.#addOne(kind, wishes));
  }

  /** Sends two messages per second from now on. */
  produce(): void {
    const logger = this.#logger(this.producerWarnings, []);
    new Terminal(this.cluster.world, 'producer').serve(async ({ options, client }) => {
      const producer = createProducer('shop', { ...options, logger }, client);
      for (; ; await sleep(client.clock, 500))
        producer.send({ topic: TOPIC, body: 'order' }).catch(() => null);
    });
  }

  /** Shuts the consumers down, as in a deploy. */
  async stop(members: readonly Member[]): Promise<void> {
    let running = members.length;
    for (const { consumer } of members) void consumer?.shutdown().then(() => (running -= 1));
    await this.cluster.until('the consumers have stopped', () => running === 0);
  }

  #addOne(kind: KindName, { topic = TOPIC, selector = '*', options, prepare }: MemberOptions): Member {
    const machine = `${kind}-${this.members.length}`;
    const terminal = new Terminal(this.cluster.world, machine);
    const member: Member = {
      kind,
      terminal,
      warnings: [],
      recoveries: [],
      changes: [],
      consumer: null,
      startError: null,
      handled: 0,
    };
    this.members.push(member);
    prepare?.(machine);
    terminal.serve(async (session) => {
      const logger = this.#logger(member.warnings, member.recoveries);
      const all = { ...session.options, consumeFromWhere: 'CONSUME_FROM_FIRST_OFFSET', ...options, logger };
      const handle = (): void => void (member.handled += 1);
      const [consumer, loop] = KINDS[kind]({ group: kind, options: all, session, topic, selector, handle });
      member.consumer = consumer;
      consumer.on('health', ({ state, cause }) => void member.changes.push(`${state} ${cause ?? ''}`.trim()));
      await consumer.start().then(loop, (error: unknown) => (member.startError = error));
    });
    return member;
  }

  #logger(warnings: Entry[], recoveries: Entry[]): Logger {
    const entry = (details: object, text: string): Entry => ({
      at: this.cluster.world.now,
      text: `${text} ${JSON.stringify(details)}`,
    });
    const warn = (details: object, text: string): void => {
      if (!this.ignored.includes(text)) warnings.push(entry(details, text));
    };
    const info = (details: object, text: string): void => {
      if (text === 'the consumer has recovered') recoveries.push(entry(details, text));
    };
    return { debug: () => undefined, info, warn, error: warn };
  }
}

/** The current `state` or `state cause`. */
export function stateOf({ consumer }: Member): string {
  const health = consumer?.health();
  return `${health?.state} ${health?.cause ?? ''}`.trim();
}
