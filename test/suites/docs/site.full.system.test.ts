/** Reads the site of a real release in Chromium, through a plain file server. */
import { once } from 'node:events';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { extname, join } from 'node:path';
import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest';
import { freePort } from '../../../src/testing/processes/ports.js';
import { chromiumMissing, openTab } from '../../server/dashboard/browser/browser.js';
import { releaseFolder, releaseMissing } from '../package/release-tools.js';

const TYPES: Readonly<Record<string, string>> = {
  '.html': 'text/html',
  '.js': 'text/javascript',
  '.css': 'text/css',
  '.svg': 'image/svg+xml',
};
const PHONE = { width: 375, height: 700 };
/** Loading every page takes over a minute on a busy machine. */
const EVERY_PAGE = { timeout: 600_000 };
const missing = releaseMissing ?? chromiumMissing;

let site = '';
let origin = '';
const fileOf = (url: URL): string => join(site, decodeURIComponent(url.pathname).replace(/\/$/, '/index.html'));
const htmlOf = (page: string): string => readFileSync(join(site, page), 'utf8');
const pages = (): string[] =>
  readdirSync(site, { recursive: true, encoding: 'utf8' }).filter((name) => name.endsWith('.html'));

const server = createServer((request, response) => {
  const file = fileOf(new URL(request.url ?? '', origin));
  if (!existsSync(file)) response.writeHead(404).end();
  else response.writeHead(200, { 'content-type': TYPES[extname(file)] ?? 'text/plain' }).end(readFileSync(file));
});

beforeAll(async () => {
  if (missing !== undefined) return;
  site = join(await releaseFolder(), 'site');
  const port = await freePort();
  await once(server.listen(port, '127.0.0.1'), 'listening');
  origin = `http://127.0.0.1:${port}`;
}, 900_000);

beforeEach((context) => {
  if (missing !== undefined) context.skip(missing);
});

afterAll(() => {
  server.close();
});

it('has the target of every link, and embeds nothing from another host', () => {
  const targets = new Set<string>();
  for (const page of pages())
    for (const [, tag, link = ''] of htmlOf(page).matchAll(/<(\w+)\b[^<>]* (?:href|src)="(?!data:)([^"]+)"/g)) {
      const url = new URL(link, `${origin}/${page}`);
      if (url.origin === origin) targets.add(url.href);
      else expect(tag, `${page}: ${link}`).toBe('a');
    }
  const exists = (url: URL): boolean =>
    existsSync(fileOf(url)) &&
    (url.hash === '' || readFileSync(fileOf(url)).includes(`id="${decodeURIComponent(url.hash.slice(1))}"`));
  expect(targets).toContain(`${origin}/docs/glossary.html#issuer`);
  expect([...targets].filter((target) => !exists(new URL(target)))).toEqual([]);
});

it('keeps the chosen language on the next page, and finds a term', async () => {
  await using tab = await openTab(`${origin}/docs/guides/leases.html`);
  // The outline appears once the page's script runs.
  await tab.untilText('.outline-link', /Notice a loss/);
  await tab.page.getByRole('tab', { name: 'Python' }).first().click();
  await tab.page.locator('.VPSidebar').getByText('Fence a SQL transaction').click();
  await tab.untilText('[role=tabpanel]', /with fencepost\.fenced/);
  await tab.page.getByRole('button', { name: 'Search' }).click();
  await tab.page.locator('#localsearch-input').fill('lifeline');
  await tab.untilText('.result .titles', /Glossary Lifeline/);
  expect(tab.problems).toEqual([]);
});

/** Returns the texts that reach beyond the window, or beyond an element that hides its overflow. Scrolling sideways is not clipping. */
const CLIPPED_TEXTS = `(() => {
  const clipped = [];
  const texts = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
  for (let text; (text = texts.nextNode()); ) {
    const element = text.parentElement;
    if (text.data.trim() === '' || !element.checkVisibility({ opacityProperty: true, visibilityProperty: true })) continue;
    if (element.closest('.visually-hidden, svg')) continue;
    const range = new Range();
    range.selectNode(text);
    let frame = element;
    while (frame.parentElement && getComputedStyle(frame).overflowX === 'visible') frame = frame.parentElement;
    if (getComputedStyle(frame).overflowX === 'auto') continue;
    const edge = Math.min(frame.getBoundingClientRect().right, innerWidth);
    if (range.getBoundingClientRect().right > edge + 1) clipped.push(text.data);
  }
  return clipped;
})()`;

it.each([PHONE.width, 1280, 1440, 1536, 1920])('clips no text in a window of %i px', EVERY_PAGE, async (width) => {
  await using tab = await openTab(origin, { viewport: { width, height: 900 } });
  // A phone has the most pages with a word that is too wide, and a laptop the same sidebar on all of them.
  for (const page of width === PHONE.width ? pages() : ['index.html', 'docs/guides/sql.html', 'docs/commands.html']) {
    await tab.page.goto(`${origin}/${page}`);
    await tab.page.evaluate(
      `document.querySelectorAll('.collapsed').forEach((part) => part.classList.remove('collapsed'))`,
    );
    expect(await tab.page.evaluate(CLIPPED_TEXTS), page).toEqual([]);
  }
});

it.each([
  { width: PHONE.width, selector: 'table' },
  { width: 1280, selector: 'pre' },
  { width: 1440, selector: 'pre' },
])('shows each $selector without scrolling sideways in a window of $width px', async ({ width, selector }) => {
  await using tab = await openTab(origin, { viewport: { width, height: 900 } });
  const scrolling = `[...document.querySelectorAll('.vp-doc ${selector}:not(.diagram)')]
    .filter((each) => each.scrollWidth > each.clientWidth + 1).map((each) => each.textContent.slice(0, 80))`;
  for (const page of ['docs/guides/leases.html', 'docs/commands.html', 'docs/performance.html']) {
    await tab.page.goto(`${origin}/${page}`);
    expect(await tab.page.evaluate(scrolling), page).toEqual([]);
  }
});

it("opens with the logo, the problem, an example and the quick starts, and leaves out the contributors' pages", async () => {
  await using tab = await openTab(origin);
  await tab.untilText('div.diagram', /rejected as stale/);
  await tab.untilText('[role=tabpanel]', /guard\.fenced/);
  expect(await tab.texts('.starts a')).toEqual(['TypeScript', 'Python', 'Go', 'Java']);
  expect(await tab.page.evaluate(`document.querySelector('.hero img').naturalWidth`)).toBeGreaterThan(0);
  expect(pages().filter((page) => /internals|testing|CONTRIBUTING/.test(page))).toEqual([]);
});

it('draws every diagram, and fits those pages on a phone', async () => {
  await using tab = await openTab(origin, { viewport: PHONE });
  const illustrated = pages().filter((page) => htmlOf(page).includes('class="diagram"'));
  expect(illustrated).toContain('docs/start/concepts.html');
  for (const page of illustrated) {
    await tab.page.goto(`${origin}/${page}`);
    // A drawing replaces its source.
    await tab.untilText('pre.diagram', /^$/);
    expect(await tab.page.locator('.diagram > svg').count(), page).toBeGreaterThan(0);
    expect(await tab.page.evaluate('document.documentElement.scrollWidth'), page).toBe(PHONE.width);
  }
  expect(tab.problems).toEqual([]);
});
