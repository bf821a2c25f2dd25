import { execute, updateTopic } from '@ledgermq/admin';
import type { DefaultMQAdmin, DefaultMQProducer, Worker, WorkerOptions } from '@ledgermq/client';
import { brokersOf } from '@ledgermq/client/internal';
import { createAdmin, createProducer, createWorker } from '@ledgermq/client/ports';
import { sleep } from '@ledgermq/platform';
import { leavesFor } from '@ledgermq/protocol';
import type { Settings } from '../../src/world/layout.ts';
import type { Session } from '../../src/world/terminal.ts';
import { AdminCluster } from './admin-cluster.ts';

export const HOUR_MS = 3_600_000;

/** An application in a cluster of three broker groups, as the quick start has them. */
export class Shop {
  readonly session: Session;
  readonly admin: DefaultMQAdmin;
  readonly producer: DefaultMQProducer;

  constructor(session: Session) {
    this.session = session;
    this.admin = createAdmin(session.options, session.client);
    this.producer = createProducer('shop', session.options, session.client);
  }

  static run(
    program: (shop: Shop, cluster: AdminCluster) => Promise<void>,
    founders = 1,
    settings: Settings = {},
  ): Promise<void> {
    return AdminCluster.run((cluster) => cluster.command((session) => program(new Shop(session), cluster)), {
      founders,
      groups: 3,
      settings: { defaultTopicQueueNums: 8, ...settings },
    });
  }

  worker(group: string, options: WorkerOptions = {}): Worker {
    const { session } = this;
    const usual = { consumeFromWhere: 'CONSUME_FROM_FIRST_OFFSET', pollNameServerInterval: 2_000 } as const;
    return createWorker(group, { ...session.options, ...usual, ...options }, session.client);
  }

  /** Starts a worker. The result gets the bodies as they arrive. */
  async consume(topic: string, group = 'billing', options: WorkerOptions = {}): Promise<string[]> {
    const bodies: string[] = [];
    const worker = this.worker(group, options);
    worker.subscribe(topic, ({ body }) => void bodies.push(body.toString()));
    await worker.start();
    return bodies;
  }

  async send(topic: string, count: number, fieldsOf: (at: number) => object = () => ({})): Promise<void> {
    for (let at = 0; at < count; at += 1)
      await this.producer.send({ topic, body: String(at), ...fieldsOf(at) });
  }

  async holders(topic: string): Promise<string[]> {
    return brokersOf(await this.session.admin.topics.find(topic));
  }

  async stored(topic: string): Promise<number> {
    return (await this.session.admin.topics.stats(topic)).messages;
  }

  sleep(ms: number): Promise<void> {
    return sleep(this.session.client.clock, ms);
  }

  async until(what: string, holds: () => boolean | Promise<boolean>): Promise<void> {
    for (let left = 200; !(await holds()); left -= 1) {
      if (left === 0) throw new Error(`never: ${what}`);
      await this.sleep(500);
    }
  }

  /** Shortens the retention of the queues that a topic leaves, as an operator may. */
  async expireOldQueues(topic: string): Promise<void> {
    const { admin } = this.session;
    for (const { brokerName: broker, config } of await admin.topics.find(topic))
      if (leavesFor(config.attributes) !== null)
        await execute(updateTopic(admin, topic, { retention: '40s' }, { broker }));
  }

  async moved(topic: string): Promise<void> {
    await this.expireOldQueues(topic);
    return this.until(
      `${topic} is in one broker group`,
      async () => (await this.holders(topic)).length === 1,
    );
  }
}
