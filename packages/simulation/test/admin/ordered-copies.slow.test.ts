import { MessageSelector, type Consumer } from '@ledgermq/client';
import { createPushConsumer } from '@ledgermq/client/ports';
import test from 'ava';
import { Shop } from './grown-topic.ts';

const KEYS = 4;
const COUNT = 160;

test('workers with two filters get replayed and new messages of a key in order, and never two at once', (t) =>
  Shop.run(async (shop) => {
    const fieldsOf = (at: number): object => ({
      shardingKey: `customer-${at % KEYS}`,
      tags: ['refund', 'refund', 'mail', 'refund', 'unwanted'][at % 5],
    });
    const wanted = Array.from({ length: COUNT }, (_, at) => at).filter((at) => at % 5 !== 4);
    const done: string[] = [];
    const running = new Set<string | undefined>();
    const failed = new Set<string>();
    for (const tag of ['refund', 'mail']) {
      const worker = shop.worker('billing');
      worker.subscribe(
        'payments',
        { selector: tag, order: 'key' },
        async ({ body, tags, shardingKey, properties }) => {
          const name = `${properties.has('RETRY_TOPIC') ? 'copy' : 'live'} ${body.toString()}`;
          if (tags !== tag || running.has(shardingKey)) t.fail(`the worker for ${tag} must not run ${name}`);
          running.add(shardingKey);
          await shop.sleep(2);
          running.delete(shardingKey);
          if (name.endsWith('41') && !failed.has(name)) {
            failed.add(name);
            return { retryAfter: 500 };
          }
          return void done.push(name);
        },
      );
      await worker.start();
    }
    await shop.send('payments', COUNT, fieldsOf);
    await shop.until('all are done', () => done.length === wanted.length);
    await shop.sleep(1_000);
    done.length = 0;

    await shop.admin.replay('billing', 'payments', { from: 'start' });
    await shop.send('payments', COUNT, fieldsOf);
    await shop.until('all are done twice', () => done.length === 2 * wanted.length);
    const byKey = (offsets: number[]): number[] => offsets.toSorted((a, b) => (a % KEYS) - (b % KEYS));
    for (const side of ['copy', 'live']) {
      const offsets = done.filter((name) => name.startsWith(side)).map((name) => Number(name.slice(5)));
      t.deepEqual(byKey(offsets), byKey(wanted), side);
    }
    await shop.until('no lag is left', async () => (await shop.admin.lag('billing')).lag === 0);
  }));

test('explain knows that a copy waits behind a failing one of its key', (t) =>
  Shop.run(async (shop) => {
    let calls = 0;
    const worker = shop.worker('billing');
    worker.subscribe('payments', { order: 'key' }, () =>
      (calls += 1) > 2 ? { retryAfter: 600_000 } : undefined,
    );
    await worker.start();
    const message = { topic: 'payments', body: 'payment', shardingKey: 'customer' };
    await shop.producer.send(message);
    const { msgId } = await shop.producer.send(message);
    await shop.until('both are done', () => calls === 2);
    await shop.sleep(1_000);
    await shop.admin.replay('billing', 'payments', { from: 'start' });
    await shop.sleep(5_000);
    t.is(calls, 3);
    const { state, answer } = await shop.admin.explain(msgId, 'billing', { topic: 'payments' });
    t.is(state, 'not-reached');
    t.regex(answer, /which has the same key and is not acknowledged/);
  }));

for (const repair of ['replay', 'resend']) {
  test(`consumers that pull get no copy of a ${repair} that only another member wants`, (t) =>
    Shop.run(async (shop) => {
      const got: string[] = [];
      const start = async (name: string, tags: string): Promise<Consumer> => {
        const { options, client } = shop.session;
        const consumer = createPushConsumer('billing', { ...options, maxReconsumeTimes: 0 }, client);
        consumer.subscribe('payments', MessageSelector.bySql(`TAGS IN (${tags})`), (message) => {
          got.push(`${name} ${message.tags}`);
          return name === 'first' && repair === 'resend' ? 'RECONSUME_LATER' : undefined;
        });
        await consumer.start();
        return consumer;
      };
      const both = `'refund', 'mail'`;
      await shop.send('payments', 4, (at) => ({ tags: at % 2 === 0 ? 'refund' : 'mail' }));
      const first = await start('first', both);
      await shop.until('all are finished', async () => (await shop.admin.lag('billing')).lag === 0);
      await first.shutdown();
      got.length = 0;

      const differing = [await start('refund', `'refund'`), await start('mail', `'mail'`)];
      await shop.sleep(5_000);
      if (repair === 'replay') await shop.admin.replay('billing', 'payments', { from: 'start' });
      else await shop.admin.resendDeadLetters('billing', { all: true });
      await shop.sleep(20_000);
      t.deepEqual(got, []);

      await start('new', both);
      for (const consumer of differing) await consumer.shutdown();
      await shop.sleep(60_000);
      t.deepEqual(got.toSorted(), ['new mail', 'new mail', 'new refund', 'new refund']);
    }));
}
