import { json, topic, Worker, type ClientOptions, type Producer } from '@ledgermq/client';

interface Reminder {
  readonly orderId: string;
}

const reminders = topic('reminders', json<Reminder>());

/** Schedules a reminder. The broker keeps it until it is due, so it survives restarts of this process and of brokers. */
export async function remindLater(producer: Producer, orderId: string, dueAt: Date): Promise<void> {
  await producer.send(reminders, { value: { orderId }, keys: orderId, deliverTimeMs: dueAt.getTime() });
}

export interface Shop {
  isPaid(orderId: string): Promise<boolean>;
  remind(orderId: string): Promise<void>;
}

/** Sends the reminders that are due. Reminders are never cancelled: those that are no longer needed are ignored. */
export function reminderWorker(shop: Shop, options: ClientOptions = {}): Worker {
  return new Worker('reminders', options).subscribe(reminders, async ({ value: { orderId } }) => {
    if (!(await shop.isPaid(orderId))) await shop.remind(orderId);
  });
}
