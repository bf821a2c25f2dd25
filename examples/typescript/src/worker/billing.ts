import { UnrecoverableError, Worker, type ClientOptions } from '@ledgermq/client';
import { orders, type Order } from '../orders.ts';

export interface Invoices {
  /** Writes an invoice, unless the order has one. */
  create(order: Order): Promise<void>;
}

/**
 * Writes an invoice for each order. A message can be delivered more than once, so the order's id decides whether there is an
 * invoice already. If `create` fails, the message is delivered again later.
 */
export function billing(invoices: Invoices, options: ClientOptions = {}): Worker {
  return new Worker('billing', options).subscribe(orders, async ({ value: order }) => {
    if (!(order.cents > 0)) throw new UnrecoverableError(`order ${order.id} has no price`);
    await invoices.create(order);
  });
}
