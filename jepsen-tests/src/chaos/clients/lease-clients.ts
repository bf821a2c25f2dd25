import type { HistoryRecorder } from '@ledgermq/checker';
import { Consumer as PushConsumer, MQError, SimpleConsumer, Worker } from '@ledgermq/client';
import type { LeasedMessage, LeaseOptions, MessageExt } from '@ledgermq/client';
import type { Consumer, ConsumerOptions, Delivery, Listener } from './client-library.ts';

const LEASE_MS = 3_000;
const RETRY_MS = 500;
const EXTENSION_MS = 2_000;
const LOOPS = 4;
/** Every nth first delivery to a `SimpleConsumer` is extended and then left to run out. */
const ABANDONED_EACH = 25;

export interface LeaseClientsPorts {
  readonly namesrvAddr: string;
  readonly recorder: HistoryRecorder;
  readonly onError: (error: unknown) => void;
}

/** Members of one group, in the order of keys: first ones that pull, and after `changeOver` workers and simple consumers in turn. */
export class LeaseClients {
  readonly lockWaitMs: number = 0;
  readonly #ports: LeaseClientsPorts;
  #leasing = false;
  #members = 0;
  #received = 0;

  constructor(ports: LeaseClientsPorts) {
    this.#ports = ports;
  }

  get leasing(): boolean {
    return this.#leasing;
  }

  /** Whether a consumer of another group gets a lease now. */
  async hasLeases(topic: string): Promise<boolean> {
    await using probe = new SimpleConsumer('chaos_lease_probe', this.#options('probe')).subscribe(topic);
    try {
      await probe.start({ timeout: LEASE_MS });
      // A broker group that is unavailable does not make the start fail.
      const messages = await probe.receive({ max: 1, timeout: LEASE_MS });
      await Promise.all(messages.map((message) => message.ack()));
      return messages.length > 0;
    } catch (error) {
      if (error instanceof MQError) return false;
      throw error;
    }
  }

  changeOver(): void {
    this.#leasing = true;
  }

  consumer(options: ConsumerOptions, listener: Listener): Promise<Consumer> {
    if (!this.#leasing) return this.#pulling(options, listener);
    return this.#members++ % 2 === 0 ? this.#simple(options, listener) : this.#worker(options, listener);
  }

  #options(instanceName: string): LeaseOptions {
    const { namesrvAddr } = this.#ports;
    // A dead letter would let later messages of its key pass.
    return { namesrvAddr, instanceName, logger: false, leaseTime: LEASE_MS, maxReconsumeTimes: 1_000_000 };
  }

  #pulling({ name, group, topic }: ConsumerOptions, listener: Listener): Promise<Consumer> {
    const options = { ...this.#options(name), consumeFromWhere: 'CONSUME_FROM_FIRST_OFFSET' } as const;
    return new PushConsumer(group, options)
      .subscribe(topic, { order: 'key' }, (message) => listener(deliveryOf(message)))
      .start();
  }

  #worker({ name, group, topic }: ConsumerOptions, listener: Listener): Promise<Consumer> {
    return new Worker(group, this.#options(name))
      .subscribe(topic, { order: 'key' }, async (message) =>
        (await listener(deliveryOf(message))) ? null : { retryAfter: RETRY_MS },
      )
      .start();
  }

  /** Its leases do not end with a connection, so that the checker knows for how long they last. */
  async #simple({ name, group, topic }: ConsumerOptions, listener: Listener): Promise<Consumer> {
    const options = { ...this.#options(name), releaseOnDisconnect: false };
    const consumer = await new SimpleConsumer(group, options).subscribe(topic, { order: 'key' }).start();
    const loop = async (): Promise<void> => {
      for await (const message of consumer) {
        // A client hands a message on only while about half of its lease is left.
        const leasedUntil = performance.now() + LEASE_MS / 3;
        if (message.reconsumeTimes === 0 && ++this.#received % ABANDONED_EACH === 0)
          await this.#settle(group, message, 'extend', EXTENSION_MS);
        else if (await listener(deliveryOf(message)))
          await this.#settle(group, message, 'ack', 0, leasedUntil);
        else await this.#settle(group, message, 'retry', RETRY_MS);
      }
    };
    const loops = Array.from({ length: LOOPS }, () => loop().catch(this.#ports.onError));
    return {
      async shutdown() {
        // Longer than any lease, because those that are left would be ended early.
        await consumer.shutdown({ grace: 2 * LEASE_MS });
        await Promise.all(loops);
      },
    };
  }

  async #settle(
    group: string,
    message: LeasedMessage,
    action: 'ack' | 'retry' | 'extend',
    ms: number,
    leasedUntil: number = Infinity,
  ): Promise<void> {
    const { topic, body, reconsumeTimes: times } = message;
    const open = this.#ports.recorder.invoke('settle', {
      group,
      topic,
      id: body.toString(),
      times,
      action,
      ms,
    });
    try {
      await (action === 'ack'
        ? message.ack()
        : action === 'retry'
          ? message.retryIn(ms)
          : message.extend(ms));
      open.ok(performance.now() > leasedUntil ? 'late' : null);
    } catch (error) {
      if (!(error instanceof MQError)) throw error;
      open[error.code === 'ERR_MQ_LEASE_LOST' ? 'fail' : 'info']([error.code, error.message]);
    }
  }
}

export function deliveryOf(message: MessageExt): Delivery {
  const { body, reconsumeTimes, queueOffset, topic, brokerName, queueId, shardingKey: key } = message;
  return {
    id: body.toString(),
    reconsumeTimes,
    queueOffset,
    messageQueue: { topic, brokerName, queueId },
    key,
  };
}
