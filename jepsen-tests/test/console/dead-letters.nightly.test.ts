// The tests share one cluster and one page, and run in this order.
import test, { type ExecutionContext } from 'ava';
import type { Browser, Locator, Page } from 'playwright-core';
import { findChromium, launch } from './browser.ts';
import { SecureUp } from './secure-up.ts';
import { Shop, type Received } from './shop.ts';

const WAIT_MS = 60_000;
/** The screen shows this many letters, and reads them again after this time. */
const PAGE_ROWS = 25;
const REFRESH_MS = 30_000;

const chromium = findChromium();
const up = new SecureUp();
let browser: Browser | undefined;
let page: Page;
let shop: Shop;

const dialog = (): Locator => page.getByRole('dialog');
const button = (name: string, within: Page | Locator = page): Locator =>
  within.getByRole('button', { name, exact: true, disabled: false });

function inBrowser(title: string, run: (t: ExecutionContext) => Promise<void>): void {
  if (chromium === null) test.serial.skip(`${title} (no Chromium on the PATH or in CHROMIUM)`, run);
  else test.serial(title, run);
}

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

test.before(async () => {
  if (chromium === null) return;
  await up.start();
  browser = await launch(chromium);
  page = await browser.newPage({ baseURL: up.consoleUrl, ignoreHTTPSErrors: true, reducedMotion: 'reduce' });
  page.setDefaultTimeout(WAIT_MS);
  await page.clock.install();
  await page.goto('/');
  await page.getByLabel('User').fill(up.superUser.accessKey);
  await page.getByLabel('Secret key').fill(up.superUser.secretKey);
  await page.keyboard.press('Enter');
  await page.getByRole('navigation').waitFor();
  shop = new Shop(page.request);
  await shop.post('topics', { topic: 'orders', queues: 1 });
});

test.after.always(async () => {
  await browser?.close();
  await up.stop();
});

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
