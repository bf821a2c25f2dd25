import { DefaultMQProducer, TransactionMQProducer } from '@ledgermq/client';
import type { APIRequestContext } from 'playwright-core';
import type { SecureUp } from './secure-up.ts';

export const ORDERS = 6;
export const MARKUP = '<img src=x onerror=alert(1)><b>bold</b>';
/** Above 2 ** 53: parsing it as a number would change it. */
export const LARGE_ID = '9007199254740993';

export interface Received {
  readonly receipt: string;
  readonly keys: readonly string[];
}

/** The messages that the browser tests look at, and consumers for them that use the HTTP API. */
export class Shop {
  readonly #http: APIRequestContext;

  constructor(http: APIRequestContext) {
    this.#http = http;
  }

  /**
   * Afterwards `billing` has handled all orders, `shipping` has made dead letters of them for two reasons, and `refunds` has
   * filtered them out. A delayed message and a half message wait.
   */
  async fill(up: SecureUp): Promise<void> {
    await this.post('topics', { topic: 'orders', queues: 2 });
    await using producer = new DefaultMQProducer('shop', up.clientOptions);
    for (let order = 1; order <= ORDERS; order++) {
      const body = `{"id":${LARGE_ID},"note":"${MARKUP}"}`;
      await producer.send({
        topic: 'orders',
        body,
        tags: 'new',
        keys: [`order-${order}`],
        properties: { note: MARKUP },
      });
    }
    await this.settle('billing', await this.receive('billing', ORDERS));
    const failing = await this.receive('shipping', ORDERS);
    const early = ({ keys }: Received): boolean => keys[0] === 'order-1' || keys[0] === 'order-2';
    await this.settle('shipping', failing.filter(early), {
      action: 'dead-letter',
      error: 'carrier timed out',
    });
    await this.settle(
      'shipping',
      failing.filter((one) => !early(one)),
      { action: 'dead-letter', error: MARKUP },
    );
    await this.post('groups/refunds/topics/orders/receive', { tags: 'cancelled', waitMs: 200 });

    await this.post('topics', { topic: 'reminders', queues: 1 });
    await this.post('topics/reminders/messages', { body: 'pay', keys: ['reminder-1'], delayMs: 3_600_000 });
    const undecided = {
      executeLocalTransaction: () => 'UNKNOW' as const,
      checkLocalTransaction: () => 'UNKNOW' as const,
    };
    await using checkout = new TransactionMQProducer('checkout', undecided, up.clientOptions);
    await checkout.start();
    await checkout.sendMessageInTransaction({ topic: 'reminders', body: 'perhaps', keys: ['half-1'] });
  }

  /** Waits until the group has got at least `count` orders. */
  async receive(group: string, count: number): Promise<Received[]> {
    const received: Received[] = [];
    for (let attempt = 0; attempt < 30 && received.length < count; attempt++) {
      const body = { max: 32, waitMs: 1000, leaseMs: 600_000 };
      received.push(
        ...(await this.post<{ items: Received[] }>(`groups/${group}/topics/orders/receive`, body)).items,
      );
    }
    return received;
  }

  async settle(group: string, messages: readonly Received[], how: object = {}): Promise<void> {
    await this.post(`groups/${group}/topics/orders/settle`, {
      receipts: messages.map(({ receipt }) => receipt),
      ...how,
    });
  }

  async post<Answer>(path: string, data: object): Promise<Answer> {
    const response = await this.#http.post(`api/v1/${path}`, { data });
    if (!response.ok()) throw new Error(`POST ${path}: ${await response.text()}`);
    return (await response.json()) as Answer;
  }
}
