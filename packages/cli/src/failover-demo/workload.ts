import { DefaultMQAdmin, DefaultMQProducer, DefaultMQPushConsumer } from '@ledgermq/client';
import { setTimeout as delay } from 'node:timers/promises';
import { Ledger } from './ledger.ts';
import { Pace } from './pace.ts';

export interface WorkloadOptions {
  readonly namesrvAddr: string;
  readonly topic: string;
  readonly brokerNames: readonly string[];
  readonly queuesPerBroker: number;
  /** Total number of sends per second. */
  readonly rate: number;
}

const BODY_BYTES = 256;
/** Interval at which a sender sends the messages that are due. */
const STEP_MS = 5;

/** Sends numbered messages to every broker group at a steady rate, and consumes all of them. */
export class Workload {
  readonly ledger: Ledger = new Ledger();
  readonly #options: WorkloadOptions;
  readonly #producer: DefaultMQProducer;
  readonly #consumer: DefaultMQPushConsumer;
  readonly #senders: Promise<void>[] = [];
  readonly #waiters: Map<string, { invokedAfter: number; resolve: (ms: number) => void }> = new Map();
  readonly #onError: (message: string) => void;
  #stopped = false;

  constructor(options: WorkloadOptions, onError: (message: string) => void) {
    this.#options = options;
    this.#onError = onError;
    this.#producer = new DefaultMQProducer('failover_demo_producer', {
      namesrvAddr: options.namesrvAddr,
      retryDeadline: 20_000,
    });
    this.#consumer = new DefaultMQPushConsumer('failover_demo_consumer', {
      namesrvAddr: options.namesrvAddr,
      consumeFromWhere: 'CONSUME_FROM_FIRST_OFFSET',
    });
  }

  async start(): Promise<void> {
    const { topic, queuesPerBroker, brokerNames } = this.#options;
    await this.#producer.start();
    await using admin = new DefaultMQAdmin({ namesrvAddr: this.#options.namesrvAddr });
    await admin.ensureTopic(topic, { queues: queuesPerBroker * brokerNames.length });
    this.#consumer.subscribe(topic, '*', (message) => {
      const number = Number(message.body.toString('latin1').split(' ', 1)[0]);
      this.ledger.receive(number, placeOf(message.brokerName, message.queueId, message.queueOffset));
    });
    await this.#consumer.start();
    for (const brokerName of brokerNames) this.#senders.push(this.#sendTo(brokerName));
  }

  /**
   * Resolves with the time in ms from `since` (a value of performance.now()) to the first acknowledgement of a send to this
   * group that was started after `since`.
   */
  firstAcknowledgement(brokerName: string, since: number): Promise<number> {
    return new Promise((resolve) => this.#waiters.set(brokerName, { invokedAfter: since, resolve }));
  }

  /** Stops sending, waits for pending sends, and then until the consumer has received all acknowledged messages. */
  async drain(timeoutMs: number): Promise<void> {
    this.#stopped = true;
    await Promise.all(this.#senders);
    const deadline = performance.now() + timeoutMs;
    while (this.ledger.missing() > 0 && performance.now() < deadline) await delay(50);
    await delay(500); // Duplicates may still arrive.
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    await Promise.all(this.#senders);
    await this.#consumer.shutdown();
    await this.#producer.shutdown();
  }

  async #sendTo(brokerName: string): Promise<void> {
    const { rate, brokerNames, queuesPerBroker } = this.#options;
    const pace = new Pace((rate / brokerNames.length / 1000) * STEP_MS);
    /** The pending sends with their start times, oldest first. */
    const open = new Map<Promise<void>, number>();
    let queueId = 0;
    while (!this.#stopped) {
      const now = performance.now();
      const [oldest = now] = open.values();
      for (let left = pace.step(open.size, now - oldest); left > 0; left--) {
        queueId = (queueId + 1) % queuesPerBroker;
        const sending = this.#sendOne(brokerName, queueId).finally(() => open.delete(sending));
        open.set(sending, now);
      }
      await delay(STEP_MS);
    }
    await Promise.all(open.keys());
  }

  async #sendOne(brokerName: string, queueId: number): Promise<void> {
    const number = this.ledger.nextNumber();
    const invokedAt = performance.now();
    const { topic } = this.#options;
    try {
      const result = await this.#producer.send({
        topic,
        body: `${number} `.padEnd(BODY_BYTES, '.'),
        messageQueue: { topic, brokerName, queueId },
      });
      this.ledger.acknowledge(number, placeOf(brokerName, result.messageQueue.queueId, result.queueOffset));
      const waiter = this.#waiters.get(brokerName);
      if (waiter !== undefined && invokedAt >= waiter.invokedAfter) {
        this.#waiters.delete(brokerName);
        waiter.resolve(performance.now() - waiter.invokedAfter);
      }
    } catch (error) {
      this.ledger.fail();
      this.#onError(
        `send to ${brokerName} failed: ${error instanceof Error ? error.message : String(error)}`,
      );
    }
  }
}

function placeOf(brokerName: string, queueId: number, queueOffset: number): string {
  return `${brokerName}/${queueId}@${queueOffset}`;
}
