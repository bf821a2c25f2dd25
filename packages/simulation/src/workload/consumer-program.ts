import { MQError, type DefaultMQPushConsumer, type PushConsumerOptions } from '@ledgermq/client';
import { createPushConsumer } from '@ledgermq/client/ports';
import type { Program } from '../machines/program-host.ts';
import type { ClientPorts } from './client-ports.ts';
import { clientPortsOf } from './client-process.ts';

const POLL_ROUTES_MS = 2_000;
const HEARTBEAT_MS = 5_000;
const COMMIT_MS = 1_000;

/** A member of a consumer group that uses the production client. */
export abstract class ConsumerProgram implements Program {
  protected readonly ports: ClientPorts;
  readonly #group: string;
  readonly #options: PushConsumerOptions;
  #consumer: DefaultMQPushConsumer | null = null;

  constructor(ports: ClientPorts, group: string, options: PushConsumerOptions = {}) {
    this.ports = ports;
    this.#group = group;
    this.#options = options;
  }

  protected abstract subscribe(consumer: DefaultMQPushConsumer, topic: string): void;

  start(): Promise<void> {
    this.#consumer = this.#create();
    void this.#run(this.#consumer);
    return Promise.resolve();
  }

  async stop(): Promise<void> {
    await this.#consumer?.shutdown();
  }

  /** Keeps looking for the cluster until the consumer can start. */
  async #run(consumer: DefaultMQPushConsumer): Promise<void> {
    try {
      await consumer.start({ timeout: Number.POSITIVE_INFINITY });
    } catch (error) {
      if (!(error instanceof MQError) || error.code !== 'ERR_MQ_SHUT_DOWN') throw error;
    }
  }

  #create(): DefaultMQPushConsumer {
    const { id, life, topology } = this.ports;
    const consumer = createPushConsumer(
      this.#group,
      {
        namesrvAddr: topology.namesrvAddresses,
        instanceName: `${id}-${life}`,
        logger: false,
        consumeFromWhere: 'CONSUME_FROM_FIRST_OFFSET',
        pollNameServerInterval: POLL_ROUTES_MS,
        heartbeatBrokerInterval: HEARTBEAT_MS,
        persistConsumerOffsetInterval: COMMIT_MS,
        ...this.#options,
      },
      clientPortsOf(this.ports),
    );
    for (const topic of topology.topics) this.subscribe(consumer, topic);
    return consumer;
  }
}
