import test, { type ExecutionContext } from 'ava';
import type { Browser, Locator, Page } from 'playwright-core';
import { findChromium, launch } from './browser.ts';
import { SecureUp } from './secure-up.ts';

const WAIT_MS = 60_000;
export const WIDE: { width: number; height: number } = { width: 1280, height: 800 };

/** A cluster and a page on which its Super user has signed in. The tests of one file share them, and run in their order. */
export class SignedIn {
  readonly up: SecureUp = new SecureUp();
  readonly #chromium = findChromium();
  readonly #exceptions: string[] = [];
  #browser: Browser | undefined;
  #page: Page | undefined;

  /** @param prepare runs before the first test */
  constructor(groups?: number, prepare?: (page: Page) => Promise<void> | void) {
    test.before(async () => {
      if (this.#chromium === null) return;
      await this.up.start(groups);
      this.#browser = await launch(this.#chromium);
      this.#page = await this.#signIn(this.#browser);
      await prepare?.(this.#page);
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

  /** Declares a test that begins on the first screen, and fails on an exception of the page. */
  readonly test = (title: string, run: (t: ExecutionContext) => Promise<void>): void => {
    if (this.#chromium === null) {
      test.serial.skip(`${title} (no Chromium on the PATH or in CHROMIUM)`, run);
      return;
    }
    test.serial(title, async (t) => {
      await this.page.goto('/');
      await this.page.getByRole('navigation').waitFor();
      await run(t).catch(async (error: unknown) => {
        t.log(await this.page.locator('body').innerText());
        throw error;
      });
      t.deepEqual(this.#exceptions.splice(0), []);
    });
  };

  readonly dialog = (): Locator => this.page.getByRole('dialog');

  readonly button = (name: string | RegExp, within: Page | Locator = this.page): Locator =>
    within.getByRole('button', { name, exact: true, disabled: false });

  readonly confirm = async (name: string): Promise<void> => {
    await this.button(name, this.dialog()).click();
    await this.dialog().waitFor({ state: 'detached' });
  };

  async #signIn(browser: Browser): Promise<Page> {
    const page = await browser.newPage({
      baseURL: this.up.consoleUrl,
      ignoreHTTPSErrors: true,
      viewport: WIDE,
      reducedMotion: 'reduce',
    });
    page.setDefaultTimeout(WAIT_MS);
    page.on('pageerror', (error) => this.#exceptions.push(error.message));
    await page.request.post('api/v1/session', { data: this.up.superUser, failOnStatusCode: true });
    return page;
  }
}
