import {
  createLitePullConsumer,
  createPushConsumer,
  createSimpleConsumer,
  createWorker,
} from '@ledgermq/client/ports';
import {
  createRequest,
  decodeCommand,
  FrameDecoder,
  isResponse,
  plainTopic,
  RequestCode,
  type MessageQueue,
} from '@ledgermq/protocol';
import type { Network } from '@ledgermq/protocol/net';
import { RawConnections } from '../../src/workload/raw-connections.ts';
import { Terminal, type Command, type Session } from '../../src/world/terminal.ts';
import { AdminCluster, type AdminClusterOptions } from '../admin/admin-cluster.ts';
import { StockConsumer, type StockKind } from './stock-consumer.ts';

const TOPIC = 'orders';
/** In each broker group. */
const QUEUES = 4;
/** Longer than a replica waits for its clients. */
export const SETTLE_MS = 70_000;
/** The kinds whose members divide the queues among themselves. */
const SHARING: readonly Kind[] = ['push', 'reversed', 'lite pull', 'consumer', 'polling consumer'];

/** The kinds other than `StockKind` are those of `@ledgermq/client`. */
export type Kind =
  | StockKind
  | 'consumer'
  | 'polling consumer'
  | 'broadcasting consumer'
  | 'worker'
  | 'simple consumer';

export const KINDS: readonly Kind[] = [
  'push',
  'reversed',
  'lite pull',
  'broadcasting',
  'pop',
  'grpc',
  'consumer',
  'polling consumer',
  'broadcasting consumer',
  'worker',
  'simple consumer',
];

/** What all clients of a fleet have sent and received. */
export interface Counts {
  notices: number;
  lookups: number;
  /** Requests for the list of members, or for an assignment. */
  lists: number;
  /** Queues that a member has gained or lost. */
  moves: number;
}

const COUNTED: ReadonlyMap<number, keyof Counts> = new Map([
  [RequestCode.NOTIFY_CONSUMER_IDS_CHANGED, 'notices'],
  [RequestCode.GET_ROUTEINFO_BY_TOPIC, 'lookups'],
  [RequestCode.GET_CONSUMER_LIST_BY_GROUP, 'lists'],
  [RequestCode.QUERY_ASSIGNMENT, 'lists'],
]);

/** One consumer on its own machine, whose name begins its client id. */
export interface Member {
  readonly kind: Kind;
  readonly group: string;
  readonly machine: string;
  readonly process: Command;
  /** As "topic/broker group/queue id". */
  queues: ReadonlySet<string>;
  shutdown: () => Promise<void>;
}

interface Reader {
  on(event: 'assigned' | 'revoked', listener: (queues: readonly MessageQueue[]) => void): unknown;
  start(): Promise<unknown>;
  shutdown(): Promise<void>;
}

/** Idle consumers of one topic, whose requests are counted on their sockets. */
export class SmallFleet {
  readonly cluster: AdminCluster;
  readonly members: Member[] = [];
  readonly #counts = Object.fromEntries(KINDS.map((kind) => [kind, noCounts()])) as Record<Kind, Counts>;
  #started = 0;

  private constructor(cluster: AdminCluster) {
    this.cluster = cluster;
  }

  /** By default there are three nodes and one broker group, whose master is n1 whenever it runs. */
  static run(options: AdminClusterOptions, test: (fleet: SmallFleet) => Promise<void>): Promise<void> {
    return AdminCluster.run(
      async (cluster) => {
        const config = plainTopic(TOPIC, QUEUES, 6);
        await cluster.command(({ admin }) =>
          admin.topics.put(cluster.world.groups.map((brokerName) => ({ brokerName, config }))),
        );
        const fleet = new SmallFleet(cluster);
        if (options.preferredLeader !== false) await fleet.untilMaster('n1');
        await test(fleet);
      },
      { nameServers: 1, preferredLeader: options.masters === undefined, ...options },
    );
  }

  /** Starts this many members of each kind, in groups that are named after the kinds. */
  async populate(kinds: readonly Kind[], size: number): Promise<void> {
    if (kinds.includes('pop')) await this.#usePop();
    for (let i = 0; i < size; i += 1) for (const kind of kinds) this.start(kind);
    await this.cluster.pass(1_000);
  }

  /** @param rank begins the name of the machine, and so determines the position among the sorted client ids */
  start(kind: Kind, rank: string = 'm', group: string = kind.replace(' ', '-')): Member {
    const machine = `${rank}${String((this.#started += 1)).padStart(4, '0')}`;
    const process = new Terminal(this.cluster.world, machine).serve(async (session) => {
      await Promise.resolve();
      const { net } = session.client;
      const client = { ...session.client, net: { ...net, network: this.#counting(net.network, kind) } };
      await this.#launch(member, { ...session, client });
    });
    const member: Member = {
      kind,
      group,
      machine,
      process,
      queues: new Set(),
      shutdown: () => Promise.resolve(),
    };
    this.members.push(member);
    return member;
  }

  of(kind: Kind): Member[] {
    return this.members.filter((member) => member.kind === kind);
  }

  /** The member unregisters, and its process ends. */
  stop(member: Member): void {
    this.forget(member);
    void member.shutdown().then(() => member.process.kill());
  }

  kill(member: Member): void {
    this.forget(member);
    member.process.kill();
  }

  /** The queues of this member do not count as consumed any more. */
  forget(member: Member): void {
    this.members.splice(this.members.indexOf(member), 1);
  }

  /** What the clients of each kind do while `work` runs. */
  async countByKind(work: () => Promise<unknown>): Promise<Record<Kind, Counts>> {
    for (const kind of KINDS) this.#counts[kind] = noCounts();
    await work();
    return structuredClone(this.#counts);
  }

  /** What all clients do while `work` runs. */
  async count(work: () => Promise<unknown>): Promise<Counts> {
    const sum = noCounts();
    for (const counts of Object.values(await this.countByKind(work)))
      for (const name of Object.keys(sum) as (keyof Counts)[]) sum[name] += counts[name];
    return sum;
  }

  /** The groups in which a queue of the topic has no owner or several, or a member has none although there are enough. */
  misallocated(): string[] {
    const sharing = this.members.filter(({ kind }) => SHARING.includes(kind));
    const queues = QUEUES * this.cluster.world.groups.length;
    return [...Map.groupBy(sharing, ({ group }) => group)].flatMap(([group, members]) => {
      const shares = members.map((one) => [...one.queues].filter((name) => name.startsWith(`${TOPIC}/`)));
      const owners = shares.filter((share) => share.length > 0).length;
      const isRight = shares.flat().length === queues && new Set(shares.flat()).size === queues;
      return isRight && owners === Math.min(queues, members.length) ? [] : [group];
    });
  }

  untilMaster(id: string): Promise<void> {
    return this.cluster.until(`${id} is master`, () => this.cluster.master()?.memberId === id);
  }

  async #usePop(): Promise<void> {
    const { cluster } = this;
    const body = Buffer.from(JSON.stringify({ consumerGroup: 'pop', topic: TOPIC, mode: 'POP' }));
    const request = createRequest(RequestCode.SET_MESSAGE_REQUEST_MODE, {}, body);
    for (const brokerName of cluster.world.groups) {
      const address = cluster.world.layout.listenAddress(brokerName, 'n1');
      await cluster.command(({ client }) => new RawConnections(client.net).request(address, request, 3_000));
    }
  }

  async #launch(member: Member, session: Session): Promise<void> {
    const { kind, group, machine } = member;
    const { options, client } = session;
    if (kind === 'worker') {
      const worker = createWorker(group, options, client).subscribe(TOPIC, () => undefined);
      member.shutdown = () => worker.shutdown();
      await worker.start();
    } else if (kind === 'simple consumer') {
      const consumer = createSimpleConsumer(group, options, client).subscribe(TOPIC);
      member.shutdown = () => consumer.shutdown();
      await consumer.start();
    } else if (kind === 'consumer' || kind === 'polling consumer' || kind === 'broadcasting consumer') {
      const messageModel = kind === 'broadcasting consumer' ? 'BROADCASTING' : 'CLUSTERING';
      const consumer: Reader =
        kind === 'polling consumer'
          ? createLitePullConsumer(group, options, client).subscribe(TOPIC)
          : createPushConsumer(group, { ...options, messageModel }, client).subscribe(
              TOPIC,
              '*',
              () => undefined,
            );
      consumer.on('assigned', (queues) => this.#own(member, [...member.queues, ...queues.map(nameOf)]));
      consumer.on('revoked', (queues) => {
        const kept = [...member.queues].filter((name) => !queues.map(nameOf).includes(name));
        this.#own(member, kept);
      });
      member.shutdown = () => consumer.shutdown();
      await consumer.start();
    } else {
      const onQueues = (queues: readonly MessageQueue[]): void => this.#own(member, queues.map(nameOf));
      const consumer = new StockConsumer(
        { kind, group, topic: TOPIC, clientId: `${machine}@1`, onQueues },
        session,
      );
      member.shutdown = () => consumer.shutdown();
      await consumer.start();
    }
  }

  #own(member: Member, names: readonly string[]): void {
    const [before, after] = [member.queues, new Set(names)];
    this.#counts[member.kind].moves += [...before, ...after].filter(
      (name) => before.has(name) !== after.has(name),
    ).length;
    member.queues = after;
  }

  #counting(network: Network, kind: Kind): Network {
    const reader = (): ((bytes: Uint8Array) => void) => {
      const decoder = new FrameDecoder({ frameBytesMax: 16_777_216 });
      return (bytes) => {
        for (const command of decoder.push(Buffer.from(bytes)).map((frame) => decodeCommand(frame))) {
          const name = isResponse(command) ? undefined : COUNTED.get(command.code);
          if (name !== undefined) this.#counts[kind][name] += 1;
        }
      };
    };
    return {
      createServer: (onSocket) => network.createServer(onSocket),
      connect: (host, port) => {
        const socket = network.connect(host, port);
        const [write, written] = [socket.write.bind(socket), reader()];
        socket.on('data', reader());
        socket.write = (bytes, ...rest) => {
          written(bytes);
          return write(bytes, ...rest);
        };
        return socket;
      },
    };
  }
}

function nameOf({ topic, brokerName, queueId }: MessageQueue): string {
  return `${topic}/${brokerName}/${queueId}`;
}

function noCounts(): Counts {
  return { notices: 0, lookups: 0, lists: 0, moves: 0 };
}
