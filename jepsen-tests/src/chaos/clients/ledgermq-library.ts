import { DefaultMQProducer, DefaultMQPushConsumer, TransactionMQProducer } from '@ledgermq/client';
import {
  PERSIST_OFFSETS_MS,
  SUSPEND_MS,
  type ClientLibrary,
  type Consumer,
  type ConsumerOptions,
  type Listener,
  type Producer,
  type TransactionListener,
  type TransactionProducer,
} from './client-library.ts';

export const LEDGERMQ = 'ledgermq';

/** The client of this repository. */
export class LedgerMqLibrary implements ClientLibrary {
  readonly name: string = LEDGERMQ;
  readonly lockWaitMs: number = 0;
  readonly #namesrvAddr: string;
  readonly #deadline: { readonly retryDeadline?: number };

  /** @param retryDeadline of plain sends; default: the client's */
  constructor(namesrvAddr: string, retryDeadline?: number) {
    this.#deadline = retryDeadline === undefined ? {} : { retryDeadline };
    this.#namesrvAddr = namesrvAddr;
  }

  producer(group: string): Producer {
    return new DefaultMQProducer(group, { namesrvAddr: this.#namesrvAddr, logger: false, ...this.#deadline });
  }

  transactionProducer(group: string, listener: TransactionListener): TransactionProducer {
    const producer = new TransactionMQProducer(
      group,
      {
        executeLocalTransaction: ({ body }) => listener.execute(String(body)),
        checkLocalTransaction: ({ body }) => listener.check(body.toString()),
      },
      { namesrvAddr: this.#namesrvAddr, logger: false },
    );
    return {
      async sendInTransaction(topic, id) {
        const { sendStatus } = await producer.sendMessageInTransaction({ topic, body: id });
        return sendStatus;
      },
      shutdown: () => producer.shutdown(),
    };
  }

  async consumer({ name, group, topic, orderly }: ConsumerOptions, listener: Listener): Promise<Consumer> {
    const consumer = new DefaultMQPushConsumer(group, {
      namesrvAddr: this.#namesrvAddr,
      orderly,
      instanceName: name,
      consumeFromWhere: 'CONSUME_FROM_FIRST_OFFSET',
      persistConsumerOffsetInterval: PERSIST_OFFSETS_MS,
      suspendCurrentQueueTimeMillis: SUSPEND_MS,
      logger: false,
    });
    const again = orderly ? 'SUSPEND_CURRENT_QUEUE_A_MOMENT' : 'RECONSUME_LATER';
    const done = orderly ? 'SUCCESS' : 'CONSUME_SUCCESS';
    consumer.subscribe(topic, async ({ body, reconsumeTimes, queueOffset }, { messageQueue }) => {
      const delivery = { id: body.toString(), reconsumeTimes, queueOffset, messageQueue };
      return (await listener(delivery)) ? done : again;
    });
    await consumer.start();
    return consumer;
  }

  async close(): Promise<void> {}
}
