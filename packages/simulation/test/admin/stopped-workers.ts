import type { Finding } from '@ledgermq/admin';
import type { WorkerOptions } from '@ledgermq/client';
import { doctorFindings } from '../../src/world/doctor.ts';
import { adminTransportOf } from '../../src/machines/sim-http.ts';
import type { Command } from '../../src/world/terminal.ts';
import { AdminCluster, type AdminClusterOptions } from './admin-cluster.ts';
import { Shop } from './grown-topic.ts';

/** A worker of the group `billing` in a process of its own. */
export interface WorkerProcess {
  /** The bodies that it has handled. */
  readonly bodies: string[];
  stop(): Promise<void>;
  crash(): void;
}

interface Job extends WorkerOptions {
  readonly selector?: string;
  readonly order?: 'none' | 'key';
  readonly handle?: () => Promise<void>;
}

/** A cluster with workers that stop and crash, and what its operator sees of them. */
export class Workshop {
  readonly cluster: AdminCluster;

  constructor(cluster: AdminCluster) {
    this.cluster = cluster;
  }

  static run(test: (workshop: Workshop) => Promise<void>, options: AdminClusterOptions = {}): Promise<void> {
    return AdminCluster.run((cluster) => test(new Workshop(cluster)), options);
  }

  do<Result>(work: (shop: Shop) => Promise<Result>): Promise<Result> {
    return this.cluster.command((session) => work(new Shop(session)));
  }

  /** Starts an application that runs until it is killed. */
  serve(start: (shop: Shop) => Promise<void>): Command {
    return this.cluster.begin((session) => start(new Shop(session)).then(() => new Promise(() => undefined)));
  }

  /** A new group starts at the end of the topic, so that a forgotten start shows as missing messages. */
  async worker(
    topic: string,
    { selector = '*', order = 'none', handle, ...options }: Job = {},
  ): Promise<WorkerProcess> {
    const { cluster } = this;
    const bodies: string[] = [];
    let [isStarted, isStopping] = [false, false];
    const command = cluster.begin(async (session) => {
      const shop = new Shop(session);
      const instanceName = `w${cluster.world.now}`;
      const worker = shop.worker('billing', {
        consumeFromWhere: 'CONSUME_FROM_LAST_OFFSET',
        instanceName,
        ...options,
      });
      worker.subscribe(topic, { selector, order }, async ({ body }) => {
        await handle?.();
        bodies.push(body.toString());
      });
      await worker.start();
      isStarted = true;
      while (!isStopping) await shop.sleep(500);
      await worker.shutdown();
    });
    await cluster.until('the worker runs', () => isStarted || command.outcome.type !== 'running');
    if (command.outcome.type === 'failed') throw command.outcome.error;
    const stop = (): Promise<void> => {
      isStopping = true;
      return cluster.finish(command);
    };
    return { bodies, stop, crash: () => command.kill() };
  }

  /** Kills the master of broker-a, and starts it again when there is another one. */
  async failOver(): Promise<void> {
    const { cluster } = this;
    const id = cluster.master()?.memberId ?? '';
    cluster.world.node(id).kill('kill');
    await cluster.until('there is a new master', () => cluster.master() !== undefined);
    await cluster.start(id);
    await cluster.pass(3_000);
  }

  async findings(...checks: string[]): Promise<Finding[]> {
    const all = await this.cluster.command((session) => doctorFindings(this.cluster.world, session));
    return all.filter(({ check }) => checks.includes(check));
  }

  /** The samples of each node that responds, by their names with labels. */
  scrape(): Promise<Map<string, Map<string, number>>> {
    const { world } = this.cluster;
    return this.cluster.command(async ({ life }) => {
      const pages = new Map<string, Map<string, number>>();
      for (const { id } of world.usedNodes.filter(({ state }) => state === 'up')) {
        const request = { method: 'GET', headers: {}, timeoutMs: 3_000 } as const;
        const response = await adminTransportOf(life.net)(world.layout.adminAddress(id), '/metrics', request);
        let text = '';
        for await (const chunk of response) text += String(chunk);
        const samples = [...text.matchAll(/^(\w+\{.*\}) (\S+)$/gm)];
        pages.set(id, new Map(samples.map(([, name = '', value]) => [name, Number(value)])));
      }
      return pages;
    });
  }

  /** The lag of `billing` in a topic: by `admin.lag`, and by the metrics of all nodes. */
  async lags(topic: string): Promise<[byAdmin: number, byMetrics: number]> {
    const { queues } = await this.do(({ admin }) => admin.lag('billing'));
    const samples = [...(await this.scrape()).values()].flatMap((page) => [...page]);
    const isOwn = (name: string): boolean =>
      name.startsWith('rocketmq_consumer_lag_messages{') && name.includes(`topic="${topic}"`);
    return [
      queues.reduce((sum, { messageQueue, lag }) => sum + (messageQueue.topic === topic ? lag : 0), 0),
      samples.reduce((sum, [name, value]) => sum + (isOwn(name) ? value : 0), 0),
    ];
  }
}
