/** Opens a page in headless Chromium, and records what it requests and what goes wrong in it. */
import { chromiumMissing, launchChromium, type Page, type PageOptions } from '../../../support/third-party/chromium.js';
import { until } from '../../../support/until.js';

export { chromiumMissing };

/** Even on a very busy machine, only a broken run waits this long. */
const LIMIT_MS = 90_000;

/** One tab in a browser of its own. Use with `await using`. */
export interface Tab extends AsyncDisposable {
  readonly page: Page;
  /** The URL of every request, in order. */
  readonly requests: string[];
  /** Uncaught errors, violations of the content security policy, dialogs, and requests to another origin. */
  readonly problems: string[];
  /** Returns the visible text of each match of `selector`, with every run of white space as one space. */
  texts(selector: string): Promise<string[]>;
  /** Waits until the {@link texts} of `selector`, joined by line breaks, match. A failure shows the last text. */
  untilText(selector: string, expected: RegExp): Promise<void>;
}

/** Opens `url` at laptop width. With `ignoreHTTPSErrors`, the browser accepts a certificate of a test CA. */
export async function openTab(url: string, options: PageOptions = {}): Promise<Tab> {
  const browser = await launchChromium();
  try {
    const page = await browser.newPage({ viewport: { width: 1366, height: 900 }, ...options });
    page.setDefaultTimeout(LIMIT_MS);
    const requests: string[] = [];
    const problems: string[] = [];
    page.on('request', (request) => {
      requests.push(request.url());
      if (new URL(request.url()).origin !== new URL(url).origin) problems.push(`requested ${request.url()}`);
    });
    page.on('pageerror', (error) => problems.push(String(error)));
    page.on('dialog', (dialog) => problems.push(`opened a dialog: ${dialog.message()}`));
    page.on('console', (message) => {
      // Chromium also logs each failed call, which tests cause on purpose.
      if (message.type() === 'error' && !message.text().startsWith('Failed to load resource'))
        problems.push(message.text());
    });
    await page.goto(url);
    const texts = async (selector: string): Promise<string[]> =>
      (await page.locator(selector).allInnerTexts()).map((text) => text.replace(/\s+/g, ' ').trim());
    const untilText = async (selector: string, expected: RegExp): Promise<void> => {
      let seen = '';
      const matches = async (): Promise<boolean> => expected.test((seen = (await texts(selector)).join('\n')));
      await until(`${selector} to match ${String(expected)}`, matches, {
        limitMs: LIMIT_MS,
        more: () => [seen, ...problems].join('\n'),
      });
    };
    return { page, requests, problems, texts, untilText, [Symbol.asyncDispose]: () => browser.close() };
  } catch (error) {
    await browser.close();
    throw error;
  }
}
