import { Admin, Producer, UnrecoverableError, Worker } from '@ledgermq/client';
import { until } from '@ledgermq/harness';
import { scrollsSideways, seriousFindings } from './browser.ts';
import { MARKUP } from './shop.ts';
import { SignedIn } from './signed-in.ts';

const WAIT_MS = 60_000;
const HOUR_MS = 3_600_000;

const browser = new SignedIn();
const { button, confirm, dialog } = browser;

browser.test(
  'an order is found, corrected and replayed on its timeline, and its timer is cancelled',
  async (t) => {
    const { page, up } = browser;
    const options = { ...up.clientOptions, logger: false } as const;
    await using admin = new Admin(options);
    for (const topic of ['orders', 'receipts', 'reminders']) await admin.ensureTopic(topic);
    await using producer = new Producer('shop', options);
    await producer.send({ topic: 'orders', shardingKey: 'customer-7', body: 'socks' });
    await producer.send({ topic: 'orders', shardingKey: 'customer-7', keys: ['order/2'], body: MARKUP });
    await producer.send({ topic: 'orders', shardingKey: 'customer-8', body: 'shoes' });
    await producer.send({ topic: 'reminders', keys: ['customer-7'], body: 'pay', delayTimeMs: HOUR_MS });

    const handled: string[] = [];
    await using worker = new Worker('packing', options);
    worker.subscribe('orders', { order: 'key' }, ({ body }, { emit }) => {
      if (body.toString() === MARKUP) throw new UnrecoverableError(`no article ${MARKUP}`);
      handled.push(body.toString());
      emit({ topic: 'receipts', body: `packed ${body.toString()}` });
    });
    await worker.start();
    const drained = (): Promise<unknown> =>
      until(async () => (await admin.lag('packing')).lag === 0, 'the group has no lag', WAIT_MS);
    await drained();

    await page.keyboard.press('/');
    await page.keyboard.type('customer-7');
    await page.getByRole('option', { name: 'timeline of a key' }).click();
    const bodies = page.locator('.story > li > a');
    await bodies.first().waitFor();
    t.deepEqual(await bodies.allTextContents(), ['socks', MARKUP, 'packed socks', 'pay']);
    t.deepEqual(await page.locator('.verdict').allTextContents(), ['packinghandled', 'packingdead letter']);
    t.true((await page.getByRole('main').innerText()).includes(`no article ${MARKUP}`));
    t.is(await page.locator('main img, main b').count(), 0, 'bodies and errors stay text');
    t.deepEqual(await seriousFindings(page), []);

    await button('Resend the letter order/2').click();
    await dialog().getByLabel('Body, which you can correct').fill('hats');
    await confirm('Resend');
    await drained();
    t.is(handled.at(-1), 'hats');

    await button('Cancel the delivery of customer-7 to reminders').click();
    await confirm('Never deliver it');
    await page.getByText('recalled', { exact: true }).waitFor();
    await page.getByRole('link', { name: 'Corrected' }).waitFor();

    handled.length = 0;
    await button('Replay customer-7 of orders to packing').first().click();
    await confirm('Replay');
    await drained();
    t.deepEqual(handled, ['socks', 'hats']);

    await page.reload();
    await page.getByText('replayed', { exact: true }).first().waitFor();
    await bodies.getByText(MARKUP).click();
    await page.getByRole('link', { name: 'order/2' }).click();
    await page.getByRole('heading', { name: 'order/2' }).waitFor();
    await bodies.getByText('packed hats').first().waitFor();
    t.is(await bodies.getByText('socks').count(), 0);
    await page.setViewportSize({ width: 400, height: 800 });
    t.false(await scrollsSideways(page));
  },
);
