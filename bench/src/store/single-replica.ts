import type { GroupReplica } from '@ledgermq/broker';
import { parseConfig, RaftReplicaHost, type BrokerConfig } from '@ledgermq/broker';
import { SystemClock, SystemRandom, type Logger } from '@ledgermq/platform';
import { plainTopic, TopicPerm } from '@ledgermq/protocol';
import { freePorts, nodeNet } from '@ledgermq/protocol/net';
import { NodeDisk, nodeLevel } from '@ledgermq/store';
import { turn } from './part.ts';
import { recordWriter, type Target } from './records.ts';

const NODE_ID = 'n1';
const BROKER_NAME = 'broker-a';
/** Maximum number of pending messages that the proposer of a replica accepts. */
const IN_FLIGHT = 2048;
const SENDS_PER_TURN = 256;

/** Configuration of a node that is the only member of its only group. */
export async function singleNodeConfig(
  dataDir: string,
  change: Readonly<Record<string, unknown>> = {},
): Promise<Record<string, unknown>> {
  const [peer, listen, admin] = await freePorts('127.0.0.1', 3);
  return {
    nodeId: NODE_ID,
    dataDir,
    brokerIP1: '127.0.0.1',
    // Unused address: routes are not measured.
    namesrvAddr: '127.0.0.1:1',
    peerListen: `127.0.0.1:${peer}`,
    adminListen: `127.0.0.1:${admin}`,
    peers: [{ id: NODE_ID, peerAddress: `127.0.0.1:${peer}` }],
    groups: [{ brokerName: BROKER_NAME, members: [{ id: NODE_ID, listenAddress: `127.0.0.1:${listen}` }] }],
    logLevel: 'warn',
    ...change,
    // Other things may have nearly filled the disk.
    store: { ...(change['store'] as object | undefined), diskSpace: { cleanBelowBytes: 1024 ** 3 } },
  };
}

export interface SendingReport {
  readonly seconds: number;
  /** CPU time of the whole process, seconds. */
  readonly cpuSeconds: number;
}

/**
 * A replica in this process that is leader of a single-member group: proposer, log, state machine and checkpoints as in a
 * broker.
 */
export class SingleReplica {
  readonly replica: GroupReplica;
  readonly #host: RaftReplicaHost;
  #sent = 0;
  #inFlight = 0;
  #failure: string | null = null;

  private constructor(host: RaftReplicaHost, replica: GroupReplica) {
    this.#host = host;
    this.replica = replica;
  }

  static async start(
    dataDir: string,
    change: Readonly<Record<string, unknown>> = {},
    logger: Logger = quietLogger,
  ): Promise<SingleReplica> {
    const config: BrokerConfig = parseConfig(await singleNodeConfig(dataDir, change));
    const clock = new SystemClock();
    let opened: GroupReplica | null = null;
    const host = new RaftReplicaHost(config, {
      clock,
      random: new SystemRandom(),
      loggers: { component: () => logger },
      disk: new NodeDisk(),
      level: nodeLevel,
      net: nodeNet,
      observe: (replica) => {
        opened = replica;
      },
    });
    await host.start();
    const [group] = config.groups;
    if (group === undefined) throw new Error('the configuration contains no group');
    const events = {
      onRole: () => undefined,
      onArrival: () => undefined,
      onTopics: () => undefined,
      onAddresses: () => undefined,
      onSurplus: () => undefined,
      onFatal: (error: Error) => {
        throw error;
      },
    };
    const hosted = await host.open(group, events, new AbortController().signal);
    if (opened === null) throw new Error('no replica was opened');
    hosted.start();
    while (!hosted.leadership.current().leading) await new Promise((resolve) => setTimeout(resolve, 5));
    return new SingleReplica(host, opened);
  }

  /** Number of messages sent so far, which is also part of their ids. */
  get sent(): number {
    return this.#sent;
  }

  async putTopics(names: Iterable<string>, queues: number): Promise<void> {
    let pending = 0;
    for (const name of names) {
      pending += 1;
      this.replica.proposer.propose(
        {
          type: 'putTopic',
          topic: plainTopic(name, queues, TopicPerm.read | TopicPerm.write),
          autoCreate: false,
          creator: '',
        },
        (outcome) => {
          pending -= 1;
          if (outcome.type !== 'applied') this.#failure = `a topic was not created: ${outcome.reason}`;
        },
      );
      while (pending >= IN_FLIGHT) await turn();
    }
    while (pending > 0) await turn();
    this.#check();
  }

  /** Sends to the targets in turn, with the maximum number of pending messages. Resolves when all are stored. */
  async send(targets: readonly Target[], count: number): Promise<SendingReport> {
    const began = performance.now();
    const cpu = process.cpuUsage();
    const end = this.#sent + count;
    while (this.#sent < end) {
      const most = Math.min(SENDS_PER_TURN, end - this.#sent, IN_FLIGHT - this.#inFlight);
      for (let i = 0; i < most; i += 1) this.#sendOne(targets);
      await turn();
      this.#check();
    }
    while (this.#inFlight > 0) await turn();
    this.#check();
    const used = process.cpuUsage(cpu);
    return { seconds: (performance.now() - began) / 1000, cpuSeconds: (used.user + used.system) / 1e6 };
  }

  async stop(): Promise<void> {
    await this.replica.stop();
    await this.#host.stop();
  }

  #sendOne(targets: readonly Target[]): void {
    const target = targets[this.#sent % targets.length];
    if (target === undefined) return;
    this.#inFlight += 1;
    this.replica.proposer.appendMessage(recordWriter(target, this.#sent), (outcome) => {
      this.#inFlight -= 1;
      if (outcome.type !== 'stored') this.#failure = `a message was not stored: ${outcome.reason}`;
      else if (outcome.duplicate) this.#failure = 'a message was treated as a retry';
    });
    this.#sent += 1;
  }

  #check(): void {
    if (this.#failure !== null) throw new Error(this.#failure);
  }
}

const quietLogger: Logger = {
  debug: () => undefined,
  info: () => undefined,
  warn: (text, fields) => {
    console.error('warning:', text, fields ?? {});
  },
  error: (text, fields) => {
    console.error('error:', text, fields ?? {});
  },
};
