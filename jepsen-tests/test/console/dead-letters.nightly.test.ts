// The tests share one cluster and one page, and run in this order.
import type { Page } from 'playwright-core';
import { Shop, type Received } from './shop.ts';
import { SignedIn } from './signed-in.ts';

/** The screen shows this many letters, and reads them again after this time. */
const PAGE_ROWS = 25;
const REFRESH_MS = 30_000;

let page: Page;
let shop: Shop;
const {
  up,
  test: inBrowser,
  dialog,
  button,
} = new SignedIn(1, async (opened) => {
  page = opened;
  shop = new Shop(page.request);
  await page.clock.install();
  await shop.post('topics', { topic: 'orders', queues: 1 });
});

/** Sends one order for each key, and makes dead letters of them. */
async function fail(keys: readonly string[], body: string): Promise<void> {
  for (const key of keys) await shop.post('topics/orders/messages', { body, keys: [key] });
  await shop.settle('shipping', await shop.receive('shipping', keys.length), { action: 'dead-letter' });
}

async function receiveBodies(): Promise<string[]> {
  const received = (await shop.receive('shipping', 1)) as (Received & { readonly body: string })[];
  await shop.settle('shipping', received);
  return received.map(({ body }) => body);
}

inBrowser('a correction outlasts the row of its letter, and keeps the line ends', async (t) => {
  await fail(['order-0'], 'item,count\r\nsocks,x');
  await page.goto('/#/dead-letters/shipping');
  await button('Resend the letter order-0').click();
  const editor = dialog().getByLabel('Body, which you can correct');
  await editor.press('Control+End');
  await editor.press('Backspace');
  await editor.pressSequentially('2\nhats,1');

  await fail(
    Array.from({ length: PAGE_ROWS }, (_, at) => `order-${at + 1}`),
    'other',
  );
  await page.clock.fastForward(REFRESH_MS);
  await page.locator('table', { hasText: `order-${PAGE_ROWS}` }).waitFor();
  t.is(await page.locator('table', { hasText: 'order-0' }).count(), 0);
  t.is(await editor.inputValue(), 'item,count\nsocks,2\nhats,1');

  await button('Resend', dialog()).click();
  await dialog().waitFor({ state: 'detached' });
  t.deepEqual(await receiveBodies(), ['item,count\r\nsocks,2\r\nhats,1']);
});

inBrowser('a resend of nothing is not done', async (t) => {
  await page.goto('/#/dead-letters/shipping?key=order-0');
  await button('Resend the letter order-0').click();
  await button('Resend', dialog()).click();
  await page.getByText('Nothing was resent').waitFor();
  t.is(await page.getByText('1 letter had been resent before').count(), 1);
});

inBrowser('the command line corrects one letter', async (t) => {
  const [letter] = (await up.run('dlq', 'list', 'shipping', '--key', 'order-1', '--json')).json;
  await t.throwsAsync(up.run('dlq', 'resend', 'shipping', '--all', '--yes', '--body', 'right'), {
    message: /exactly one letter/,
  });
  await up.run('dlq', 'resend', 'shipping', String(letter?.['msgId']), '--body', 'right');
  t.deepEqual(await receiveBodies(), ['right']);
});
