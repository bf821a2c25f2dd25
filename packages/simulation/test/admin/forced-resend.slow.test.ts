import { UnrecoverableError } from '@ledgermq/client';
import { Administration, Cluster } from '@ledgermq/client/internal';
import test from 'ava';
import { Shop } from './grown-topic.ts';

test('each forced resend of a dead letter is stored, although the connection of the one before has just closed', (t) =>
  Shop.run(async (shop) => {
    const { options, client } = shop.session;
    await shop.send('orders', 1);
    const worker = shop.worker('billing');
    await worker.subscribe('orders', () => Promise.reject(new UnrecoverableError('no'))).start();
    await shop.sleep(3_000);
    await worker.shutdown();
    for (let left = 3; left > 0; left -= 1) {
      using cluster = new Cluster(String(options.namesrvAddr).split(/[;,]/), client);
      const { deadLetters, messages } = new Administration(cluster);
      const queues = await messages.ranges('%DLQ%billing');
      const forced = { toTopic: true, force: true, dryRun: false };
      for await (const { result } of deadLetters.resend('billing', queues, {}, forced))
        t.is(result, 'resent');
    }
    t.is(await shop.stored('orders'), 4);
  }));
