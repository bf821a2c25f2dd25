import { Broker, parseConfig, RaftReplicaHost, type GroupReplica } from '@ledgermq/broker';
import { createProducer } from '@ledgermq/client/ports';
import { Namesrv, namesrvDefaults } from '@ledgermq/namesrv';
import { createRequest, encodeSendHeaderV2, RequestCode } from '@ledgermq/protocol';
import { connect, CONNECTION_DEFAULTS } from '@ledgermq/protocol/net';
import { DiskKvStore } from '../../src/machines/disk-kv-store.ts';
import { ProgramHost, type Life, type Program } from '../../src/machines/program-host.ts';
import { Scheduler } from '../../src/machines/scheduler.ts';
import { SimLoggers } from '../../src/machines/sim-logger.ts';
import { SimNetwork } from '../../src/machines/sim-network.ts';
import type { SimSocket } from '../../src/machines/sim-socket.ts';
import { SeededRandom } from '../../src/seed/seeded-random.ts';
import { clientPortsOf } from '../../src/workload/client-process.ts';

export const NODES = ['n1', 'n2', 'n3'] as const;
const TOPIC = 'orders';

export interface ClusterOptions {
  /** Whether n1 is a fixed master. Otherwise it is the preferred one. */
  readonly fixedMaster?: boolean;
  /** Whether the nodes have no names for each other, and announce their IP addresses as RocketMQ's do. */
  readonly announcing?: boolean;
  /** Whether the nodes have two further groups, which only register. */
  readonly moreGroups?: boolean;
}

/** Three nodes, the name server `ns` and the machine `app`, which reach each other by name, in virtual time. */
export class NamedCluster {
  readonly network: SimNetwork;
  readonly #options: ClusterOptions;
  readonly #errors: unknown[] = [];
  readonly #scheduler = new Scheduler({
    onStep: () => undefined,
    onThrown: (_process, error) => void this.#errors.push(error),
  });
  readonly #random = new SeededRandom(1);
  readonly #hosts = new Map<string, ProgramHost>();
  readonly #replicas = new Map<string, GroupReplica>();
  #app: { readonly life: Life; readonly producer: ReturnType<typeof createProducer> } | null = null;

  private constructor(options: ClusterOptions) {
    this.#options = options;
    const link = { meanMs: 1, tailChance: 0, splitChance: 0, bufferBytes: 16_384 };
    this.network = new SimNetwork(this.#scheduler, this.#random.stream('network'), link);
    this.#add('ns', (life) => this.#nameServer(life));
    for (const id of NODES) this.#add(id, (life) => this.#broker(id, life));
  }

  /** Runs a scenario on a cluster that has stored a message. Rejects if a process threw an exception. */
  static async run(
    options: ClusterOptions,
    scenario: (cluster: NamedCluster) => Promise<void>,
  ): Promise<void> {
    const cluster = new NamedCluster(options);
    try {
      await cluster.pass(3_000);
      cluster.#add('app', (life) => cluster.#application(life));
      await cluster.timeUntil(() => cluster.host('app').state === 'up');
      await cluster.send();
      await cluster.pass(1_000);
      await scenario(cluster);
    } finally {
      for (const host of cluster.#hosts.values()) host.kill('kill');
    }
    if (cluster.#errors.length > 0) throw new Error('a process failed', { cause: cluster.#errors[0] });
  }

  get now(): number {
    return this.#scheduler.now;
  }

  host(id: string): ProgramHost {
    const host = this.#hosts.get(id);
    if (host === undefined) throw new Error(`no machine ${id}`);
    return host;
  }

  /** The open sockets of all machines. */
  sockets(): readonly SimSocket[] {
    return [...this.#hosts.values()].flatMap(({ machine }) => machine.sockets());
  }

  /** Blocks or unblocks everything that a machine sends and receives. */
  isolate(id: string, isolated: boolean): void {
    for (const other of this.#hosts.keys()) {
      if (other === id) continue;
      this.network[isolated ? 'block' : 'unblock'](id, other);
      this.network[isolated ? 'block' : 'unblock'](other, id);
    }
  }

  /** Restarts a machine at another address after `downMs`. Nobody is told that its connections have ended. */
  async move(id: string, downMs: number): Promise<void> {
    this.network.move(id, this.host(id).machine.address.replace('10.0.', '10.1.'));
    this.host(id).kill('kill');
    this.#replicas.delete(id);
    await this.pass(downMs);
    this.host(id).start();
  }

  /** The master of all these nodes, if they agree on one of them and have committed the same entries. */
  masterOf(nodes: readonly string[] = NODES): string | null {
    const views = nodes.map((id) => this.#replicas.get(id)?.status());
    const { leader = null, commitIndex } = views[0] ?? {};
    const agree = views.every((view) => view?.leader === leader && view.commitIndex === commitIndex);
    return agree && leader !== null && nodes.includes(leader) ? leader : null;
  }

  async pass(ms: number): Promise<void> {
    await this.#scheduler.run(this.now + ms);
  }

  /** The time until a condition is true; infinite if that takes more than 30 s. */
  async timeUntil(holds: () => boolean): Promise<number> {
    const from = this.now;
    return (await this.#scheduler.run(from + 30_000, holds)) ? this.now - from : Infinity;
  }

  /** Sends with the production client. Resolves with whether the message was stored. */
  send(): Promise<boolean> {
    return this.#inApplication(({ producer }) => producer.send({ topic: TOPIC, body: 'x' }).then(() => true));
  }

  /** Sends to one node, which forwards the message unless it is master. Resolves with whether it was stored. */
  sendTo(id: string, bytes = 1): Promise<boolean> {
    const header = encodeSendHeaderV2({
      ...{
        producerGroup: 'shop',
        topic: TOPIC,
        defaultTopic: 'TBW102',
        defaultTopicQueueNums: 1,
        queueId: 0,
      },
      ...{ sysFlag: 0, bornTimestamp: Math.round(this.now), flag: 0, properties: '', reconsumeTimes: 0 },
      ...{ unitMode: false, maxReconsumeTimes: null, batch: false, brokerName: 'broker-a' },
    });
    const request = createRequest(RequestCode.SEND_MESSAGE_V2, header, Buffer.alloc(bytes));
    const handler = { onFrames: () => undefined, onClose: () => undefined };
    const options = { ...CONNECTION_DEFAULTS, liveness: { timeoutMs: 2_000 } };
    return this.#inApplication(async ({ life }) => {
      const connection = await connect(id, 10_911, options, handler, 1_000, null, life.net);
      const { code } = await connection.request(request, 25_000).finally(() => connection.close());
      return code === 0;
    });
  }

  /** The number of replicas that the name server knows. */
  async registered(): Promise<number> {
    const handler = { onFrames: () => undefined, onClose: () => undefined };
    let count = 0;
    await this.#inApplication(async ({ life }) => {
      const connection = await connect('ns', 9_876, CONNECTION_DEFAULTS, handler, 1_000, null, life.net);
      const { body } = await connection.request(
        createRequest(RequestCode.GET_BROKER_CLUSTER_INFO, {}),
        1_000,
      );
      connection.close();
      count = body.toString().split(/:109[1-3]1/).length - 1;
      return true;
    });
    return count;
  }

  async #inApplication(
    task: (app: {
      readonly life: Life;
      readonly producer: ReturnType<typeof createProducer>;
    }) => Promise<boolean>,
  ): Promise<boolean> {
    const app = this.#app;
    if (app === null) throw new Error('the application has not started');
    const results: boolean[] = [];
    app.life.clock.setTimer(
      0,
      () =>
        void task(app)
          .catch(() => false)
          .then((result) => results.push(result)),
    );
    await this.timeUntil(() => results.length > 0);
    return results[0] === true;
  }

  #add(id: string, launch: (life: Life) => Program): void {
    const host = new ProgramHost({
      id,
      scheduler: this.#scheduler,
      network: this.network,
      machine: this.network.addMachine(id, `10.0.0.${this.#hosts.size + 1}`),
      random: this.#random.stream(id),
      syncMs: 1,
      launch,
      onChange: ({ state, failure }) => void (state === 'failed' && this.#errors.push(failure)),
    });
    this.#hosts.set(id, host);
    host.start();
  }

  #nameServer({ net, disk, random }: Life): Program {
    const logger = { info: () => undefined, warn: () => undefined };
    const ports = { net, kvStore: new DiskKvStore(disk), random };
    return new Namesrv({ ...namesrvDefaults, listen: 'ns:9876' }, logger, ports);
  }

  #broker(id: string, life: Life): Program {
    const { clock, random, disk, net } = life;
    const level: Life['level'] = (directory) => life.level(directory);
    const onFatal = (error: Error): void => life.fail(error);
    const config = parseConfig(this.#configOf(id));
    const loggers = new SimLoggers(() => undefined);
    const observe = (replica: GroupReplica): void => void this.#replicas.set(id, replica);
    const replicas = new RaftReplicaHost(config, { clock, random, loggers, disk, level, net, observe });
    return new Broker(config, { loggers, onFatal, clock, random, replicas, net, admin: false });
  }

  #configOf(nodeId: string): object {
    const { fixedMaster = false, announcing = false, moreGroups = false } = this.#options;
    const { address } = this.host(nodeId).machine;
    const at = (id: string, port: number): string => {
      if (!announcing || id === 'n1') return `${id}:${port}`;
      return id === nodeId ? `${address}:${port}` : '0.0.0.0:0';
    };
    const members = NODES.map((id) => ({
      id,
      listenAddress: at(id, 10_911),
      ...(fixedMaster ? { brokerRole: id === 'n1' ? 'ASYNC_MASTER' : 'SLAVE' } : {}),
    }));
    const others = (moreGroups ? [10_921, 10_931] : []).map((port) => ({
      brokerName: `broker-${port}`,
      members: NODES.map((id) => ({ id, listenAddress: at(id, port) })),
    }));
    return {
      ...{ nodeId, dataDir: '/data', brokerIP1: address, namesrvAddr: 'ns:9876' },
      ...{ peerListen: `${address}:20000`, adminListen: `${address}:8080` },
      peers: NODES.map((id) => ({ id, peerAddress: at(id, 20_000) })),
      groups: [{ brokerName: 'broker-a', members, preferredLeader: fixedMaster ? null : 'n1' }, ...others],
      store: { segmentBytes: 16_777_216 },
    };
  }

  #application(life: Life): Program {
    const options = { namesrvAddr: 'ns:9876', logger: false } as const;
    const producer = createProducer('shop', options, clientPortsOf({ ...life, id: 'app', life: 1 }));
    this.#app = { life, producer };
    return { start: () => producer.start(), stop: () => producer.shutdown() };
  }
}
