import test, { type ExecutionContext } from 'ava';
import type { Browser, Locator, Page } from 'playwright-core';
import { findChromium, launch } from './browser.ts';
import { SecureUp } from './secure-up.ts';

const WAIT_MS = 60_000;

/** A cluster and a page on which its Super user has signed in. The tests of one file share them, and run in their order. */
export class SignedIn {
  readonly up: SecureUp = new SecureUp();
  readonly #chromium = findChromium();
  #browser: Browser | undefined;
  #page: Page | undefined;

  /** @param prepare runs before the first test */
  constructor(prepare: () => Promise<void> = () => Promise.resolve()) {
    test.before(async () => {
      if (this.#chromium === null) return;
      await this.#start(this.#chromium);
      await prepare();
    });
    test.after.always(async () => {
      await this.#browser?.close();
      await this.up.stop();
    });
  }

  get page(): Page {
    if (this.#page === undefined) throw new Error('the browser has not started');
    return this.#page;
  }

  readonly test = (title: string, run: (t: ExecutionContext) => Promise<void>): void => {
    if (this.#chromium === null) test.serial.skip(`${title} (no Chromium on the PATH or in CHROMIUM)`, run);
    else test.serial(title, run);
  };

  readonly dialog = (): Locator => this.page.getByRole('dialog');

  readonly button = (name: string, within: Page | Locator = this.page): Locator =>
    within.getByRole('button', { name, exact: true, disabled: false });

  readonly confirm = async (name: string): Promise<void> => {
    await this.button(name, this.dialog()).click();
    await this.dialog().waitFor({ state: 'detached' });
  };

  async #start(chromium: string): Promise<void> {
    await this.up.start();
    this.#browser = await launch(chromium);
    const page = await this.#browser.newPage({
      baseURL: this.up.consoleUrl,
      ignoreHTTPSErrors: true,
      reducedMotion: 'reduce',
    });
    this.#page = page;
    page.setDefaultTimeout(WAIT_MS);
    await page.goto('/');
    await page.getByLabel('User').fill(this.up.superUser.accessKey);
    await page.getByLabel('Secret key').fill(this.up.superUser.secretKey);
    await page.keyboard.press('Enter');
    await page.getByRole('navigation').waitFor();
  }
}
