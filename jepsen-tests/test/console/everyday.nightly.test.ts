// Jobs in which the page must tell the truth and keep what was typed. The tests share one cluster and one page.
import { Admin, TransactionMQProducer } from '@ledgermq/client';
import { until } from '@ledgermq/harness';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import type { Locator, Page } from 'playwright-core';
import { Shop, type Received } from './shop.ts';
import { SignedIn, WIDE } from './signed-in.ts';

const HOUR_MS = 3_600_000;
/** Longer than the wait of a master before it gives the role back. */
const RETURN_MS = 12_000;
/** The visible controls that reach beyond the window or their dialog, and whether either scrolls sideways. */
const OUT_OF_VIEW = `(() => {
  const dialog = document.querySelector('dialog[open]');
  const root = dialog ?? document.documentElement;
  const edge = dialog?.getBoundingClientRect().right ?? innerWidth;
  const outside = [...root.querySelectorAll('button, a.button, input, textarea')]
    .filter((one) => one.checkVisibility() && one.getBoundingClientRect().right > edge + 1)
    .map((one) => one.textContent || one.tagName);
  return root.scrollWidth > root.clientWidth ? ['it scrolls sideways', ...outside] : outside;
})()`;

let page: Page;
let shop: Shop;
const {
  up,
  test: inBrowser,
  dialog,
  button,
  confirm,
} = new SignedIn(3, (opened) => {
  page = opened;
  shop = new Shop(page.request);
});

const shown = (text: string | RegExp, within: Locator = page.getByRole('main')): Promise<void> =>
  within.getByText(text).filter({ visible: true }).first().waitFor();
const figure = (label: string): Promise<string> =>
  page.locator(`.figures dt:text-is("${label}") + dd`).innerText();

async function get<Answer>(path: string): Promise<Answer> {
  return (await (await page.request.get(`api/v1/${path}`)).json()) as Answer;
}

async function receive(
  group: string,
  topic: string,
  count: number,
): Promise<(Received & { body: string })[]> {
  const all: (Received & { body: string })[] = [];
  await until(async () => {
    const wanted = { max: count - all.length, waitMs: 1_000, leaseMs: 600_000 };
    const { items } = await shop.post<{ items: typeof all }>(
      `groups/${group}/topics/${topic}/receive`,
      wanted,
    );
    return all.push(...items) === count;
  }, `${count} messages of ${topic}`);
  return all;
}

/** Sends messages, and makes dead letters of them. */
async function fail(
  group: string,
  topic: string,
  keys: readonly string[],
  error: string = 'broken',
): Promise<void> {
  for (const key of keys)
    await shop.post(`topics/${topic}/messages`, { body: `body of ${key}`, keys: [key] });
  const receipts = (await receive(group, topic, keys.length)).map(({ receipt }) => receipt);
  await shop.post(`groups/${group}/topics/${topic}/settle`, { receipts, action: 'dead-letter', error });
}

inBrowser('a hand-over lasts, until the placement is automatic again', async (t) => {
  const state = async (): Promise<string> => {
    const [{ master, preferredMaster } = {}] = (await up.run('status', '--json')).json;
    return `${String(master)} ${String(preferredMaster)}`;
  };
  await until(async () => (await state()) === 'n1 n1', 'n1 is master');
  await page.goto('/#/cluster');
  await button('Hand over broker-a').click();
  await dialog().getByLabel('n3').check();
  await shown('prefer n3', dialog());
  await confirm('Hand over');
  const card = page.getByRole('region', { name: 'broker-a' });
  await shown('preferred', card.getByRole('listitem').filter({ hasText: 'n3' }));
  await delay(RETURN_MS);
  t.is(await state(), 'n3 n3');
  t.regex((await up.run('status')).stdout, /PREFERRED\nbroker-a +n3 .* n3$/m);

  await button('Hand over broker-a').click();
  await dialog().getByLabel('Automatic').check();
  await shown('prefer n1', dialog());
  await confirm('Hand over');
  await until(async () => (await state()) === 'n1 n1', 'n1 is master again');
});

inBrowser('a dialog keeps its correction when new dead letters push its row off the page', async (t) => {
  await shop.post('topics', { topic: 'parcels', queues: 1 });
  await fail('post', 'parcels', ['first']);
  await page.goto('/#/dead-letters/post');
  const row = page.getByRole('row').filter({ hasText: 'first' });
  await button(/^Resend/, row).click();
  await dialog().getByRole('textbox').fill('corrected');
  await fail(
    'post',
    'parcels',
    Array.from({ length: 26 }, (_, at) => `later-${at}`),
  );
  await page.locator('tr', { hasText: /^first/ }).waitFor({ state: 'detached' });
  await shown('later-');
  t.is(await dialog().getByRole('textbox').inputValue(), 'corrected');
  await confirm('Resend');
  t.like(await receive('post', 'parcels', 1), [{ body: 'corrected', keys: ['first'] }]);
});

inBrowser('a dialog on Waiting stays with its message, and Changes leads to that', async (t) => {
  const remind = (key: string, delayMs: number): Promise<unknown> =>
    shop.post('topics/reminders/messages', { body: 'pay', keys: [key], delayMs });
  await remind('late', 2 * HOUR_MS);
  await page.goto('/#/waiting');
  await button('Cancel the delivery of late').click();
  for (let at = 0; at < 11; at += 1) await remind(`early-${at}`, HOUR_MS);
  await page.locator('tr', { hasText: /^late/ }).waitFor({ state: 'detached' });
  await confirm('Never deliver it');
  t.is((await get<{ total: number }>('timers')).total, 11);

  await shop.post('topics/parcels/purge', {});
  await page.goto('/#/changes');
  await shown(/\d+ messages? removed/);
  t.notRegex((await page.getByRole('table').textContent()) ?? '', /Timer:|purgedBefore/);
  await page.getByRole('link', { name: 'a delayed message' }).click();
  await shown('late');
});

inBrowser('Send previews no message that would be refused, and says why in words', async (t) => {
  await shop.post('topics', { topic: 'plain', queues: 1 });
  await page.goto('/#/topics/plain');
  await button('Send a message').click();
  await dialog().getByLabel('Body').fill('pay');
  for (const [label, value, reason] of [
    ['Priority', '2', 'has no priorities'],
    ['Deduplication key', 'k', 'ignores deduplication keys'],
    ['Delay in seconds', String(41 * 86_400), 'max delay of 40 days'],
    ['Tag', 'x'.repeat(1_025), 'The field tag may have at most 1,024 characters.'],
  ] as const) {
    await dialog().getByLabel(label).fill(value);
    await shown(reason, dialog());
    t.is(await button('Send', dialog()).count(), 0, label);
    await dialog().getByLabel(label).fill('');
  }
});

inBrowser('Send after a lost response stores once, and a second form stores again', async (t) => {
  await shop.post('topics', { topic: 'payments', queues: 2 });
  await page.goto('/#/topics/payments');
  const sends = ({ pathname, searchParams }: URL): boolean =>
    pathname.endsWith('/payments/messages') && !searchParams.has('dryRun');
  await page.route(sends, (route) => route.fetch().then(() => route.abort()), { times: 2 });
  await button('Send a message').click();
  await dialog().getByLabel('Body').fill('pay 7');
  for (let attempt = 0; attempt < 2; attempt += 1) {
    await Promise.all([
      page.waitForEvent('requestfailed', (one) => sends(new URL(one.url()))),
      button('Send', dialog()).click(),
    ]);
    await shown('This may have worked', dialog());
    // The preview is made again, with a new id.
    await page.waitForResponse(/dryRun/);
  }
  await confirm('Send');
  t.like(await get('topics/payments'), { messages: 1 });

  await button('Send a message').click();
  await dialog().getByLabel('Body').fill('pay 7');
  await confirm('Send');
  t.like(await get('topics/payments'), { messages: 2 });
});

inBrowser('a copy keeps the line ends and the byte order mark', async (t) => {
  const body = '\uFEFFone\r\ntwo\nthree\rfour\r\nend';
  const { offsetMsgId } = await shop.post<{ offsetMsgId: string }>('topics/files/messages', { body });
  await page.goto(`/#/messages/${offsetMsgId}`);
  await button('Edit and send a copy').click();
  await confirm('Send');
  await button('Edit and send a copy').click();
  await dialog().getByLabel('Body').press('Control+Home');
  await page.keyboard.type('zero\n');
  await page.keyboard.press('Control+End');
  await page.keyboard.type('!');
  await confirm('Send');
  const bodies = (await receive('readers', 'files', 3)).map((one) => one.body);
  t.deepEqual(bodies.sort(), [body, body, '\uFEFFzero\r\none\r\ntwo\nthree\rfour\r\nend!']);
});

inBrowser('a moved topic has one home and one number of queues everywhere', async (t) => {
  await shop.post('topics', { topic: 'moved', queues: 3 });
  for (let at = 0; at < 9; at += 1) await shop.post('topics/moved/messages', { body: 'old' });
  await up.run('topics', 'update', 'moved', '--one-broker-group', '--priority-levels', '3', '--yes');
  await using admin = new Admin(up.clientOptions);
  const { queues = [] } = (await admin.describeTopic('moved')) ?? {};
  const homes = [...new Set(queues.map(({ brokerName }) => brokerName))];
  t.is(homes.length, 1);
  const listed = (await up.run('topics', 'list', '--json')).json.find(({ topic }) => topic === 'moved');
  t.like(listed, { brokerNames: homes, queues: queues.length, messages: 9, priorityLevels: 3 });
  t.like(await get('topics?search=moved'), {
    items: [{ queues: queues.length, features: { priorityLevels: 3 } }],
  });
  await page.goto('/#/topics/moved');
  t.deepEqual(
    [await figure('Stays in'), await figure('Queues'), await figure('Priority levels')],
    [homes[0], String(queues.length), '3'],
  );
  t.regex(await figure('Old queues in'), /^broker-., broker-.$/);
});

inBrowser('the longest names leave every button in view', async (t) => {
  const [topic, group, key] = ['T'.repeat(127), 'G'.repeat(120), 'K'.repeat(255)];
  await shop.post('topics', { topic, queues: 1 });
  await fail(group, topic, [key], 'E'.repeat(255));
  const message = { body: 'B'.repeat(999), keys: [key], tag: 'A'.repeat(127) };
  const { offsetMsgId } = await shop.post<{ offsetMsgId: string }>(`topics/${topic}/messages`, message);
  await receive(group, topic, 1);
  await shop.post(`topics/${topic}/messages`, { ...message, delayMs: HOUR_MS / 2 });
  const schedule = { cron: '0 3 * * *', message: { body: 'report' } };
  const put = await page.request.put(`api/v1/topics/${topic}/schedules/${'S'.repeat(64)}`, {
    data: schedule,
  });
  t.true(put.ok(), await put.text());
  const undecided = {
    executeLocalTransaction: () => 'UNKNOW' as const,
    checkLocalTransaction: () => 'UNKNOW' as const,
  };
  await using producer = new TransactionMQProducer('P'.repeat(120), undecided, up.clientOptions);
  await producer.start();
  await producer.sendMessageInTransaction({ topic, body: 'perhaps', keys: [key] });

  const [reason] = (await get<{ items: { failure: string }[] }>(`dead-letters/${group}/reasons`)).items;

  const faults: string[] = [];
  const inspect = async (name: string): Promise<void> => {
    await page.locator('.loading').first().waitFor({ state: 'detached' });
    for (const width of [WIDE.width, 900, 400]) {
      await page.setViewportSize({ ...WIDE, width });
      // A chart follows its card with the next frame.
      await page.evaluate('new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done)))');
      const outside = await page.evaluate<string[]>(OUT_OF_VIEW);
      if (outside.length > 0) faults.push(`${name} at ${width}: ${[...new Set(outside)].join(', ')}`);
      const folder = process.env['SCREENSHOTS'];
      if (folder !== undefined)
        await page.screenshot({ path: join(folder, `${name} ${width}.png`), fullPage: true });
    }
    await page.setViewportSize(WIDE);
  };
  for (const [name, view, text, ...dialogs] of [
    ['now', '', 'Furthest behind'],
    ['topics', 'topics', 'TTTT'],
    ['topic', `topics/${topic}`, 'KKKK', 'Send a message', 'Placement', /^Delete/],
    ['groups', 'groups', 'GGGG'],
    ['group', `groups/${group}`, 'TTTT', 'Limits', 'Replay', /^Rewind/],
    // A group has up to 120 characters, but an address may name a longer one.
    ['unknown group', `groups/${'U'.repeat(255)}`, 'UUUU'],
    ['messages', `messages?topic=${topic}`, 'KKKK'],
    ['found', `messages?key=${key}`, 'TTTT'],
    ['message', `messages/${offsetMsgId}`, 'GGGG', 'Edit and send a copy'],
    ['dead letters', 'dead-letters', 'GGGG'],
    [
      'letters',
      `dead-letters/${group}?reason=${encodeURIComponent(reason?.failure ?? '')}`,
      'KKKK',
      /^Resend all/,
      /^Discard the letter K/,
    ],
    ['waiting', 'waiting', 'PPPP', /^Deliver now: K/, /^Commit/],
    ['schedules', 'schedules', 'SSSS', /^Show/],
    ['changes', 'changes', 'TTTT'],
  ] as const) {
    await page.goto(`/#/${view}`);
    await shown(text);
    await inspect(name);
    for (const [at, label] of dialogs.entries()) {
      await button(label).first().click();
      await dialog().waitFor();
      await inspect(`${name} dialog ${at + 1}`);
      await page.keyboard.press('Escape');
      await dialog().waitFor({ state: 'detached' });
    }
  }
  t.deepEqual(faults, []);
});
