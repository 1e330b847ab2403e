/** The dashboard of a node with an access file. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { connect } from '../../../../src/client/index.js';
import { hashOfToken } from '../../../../src/server/api/access/identity.js';
import { issuedIn, SERVER, writeCertificateFiles } from '../../../support/certificates.js';
import { temporaryFolder } from '../../../support/cleanup.js';
import { ProcessCluster } from '../../../support/processes/cluster.js';
import { untilReadyz } from '../../../support/processes/http.js';
import { chromiumMissing, openTab } from './browser.js';
import { expectNoOverflow, LONG_TTL_MS, untilDomains } from './kit.js';

const OPERATOR = `fpbt_${'o'.repeat(43)}`;
const READER = `fpbt_${'r'.repeat(43)}`;

it('asks for a token over TLS, and shows a principal only its own prefix', async (context) => {
  context.skip(chromiumMissing !== undefined, chromiumMissing);
  const accessFile = join(temporaryFolder(), 'access.json');
  const operator = { name: 'ops', tokenHashes: [hashOfToken(OPERATOR)], operator: true };
  const reader = { name: 'shop', tokenHashes: [hashOfToken(READER)], reader: ['orders/', 'stock/'] };
  writeFileSync(accessFile, JSON.stringify({ principals: [operator, reader] }));
  const { certFile, keyFile, caFile } = writeCertificateFiles(await issuedIn(-360, SERVER));
  const config = { accessFile, clientCertFile: certFile, clientKeyFile: keyFile };
  await using cluster = await ProcessCluster.create({ nodes: 1, config });
  const node = cluster.node();
  cluster.start(node);
  await untilReadyz(node);
  await using client = connect({ endpoints: [node.clientAddress], tls: { caFile }, bearerToken: OPERATOR });
  for (const domain of ['orders/eu', 'payroll/run', 'stock/item-13'])
    await client.acquire(domain, { ttlMs: LONG_TTL_MS });

  const url = `https://${node.apiAddress}/`;
  await using tab = await openTab(url, { ignoreHTTPSErrors: true, viewport: { width: 360, height: 740 } });
  const { page } = tab;
  const signIn = async (token: string): Promise<void> => {
    await page.getByLabel('Bearer token').fill(token);
    await page.keyboard.press('Enter');
  };
  await page.locator('#sign-in').waitFor();
  await expectNoOverflow(tab);
  expect(await page.evaluate(`fetch('dashboard/activity.json').then(({ status }) => status)`)).toBe(401);
  await signIn('fpbt_wrong');
  await tab.untilText('#sign-in-error', /not in the access file/);

  await signIn(READER);
  await tab.untilText('#health', /^Healthy$/);
  await tab.untilText('#warning-list', /n1 the certificate in clientCertFile expires/);
  await tab.untilText('#principal', /^token:shop$/);
  await untilDomains(tab, ['orders/eu']);
  await tab.untilText('.event', /^orders\/eu .* granted/);
  await expectNoOverflow(tab);
  await page.goto(`${url}#contains=item-13`);
  await untilDomains(tab, ['stock/item-13']);
  await page.goto(`${url}#contains=a-waiter`);
  await tab.untilText('#lease-notice', /covered only orders\/, stock\/\. The names of waiters are not searched/);
  await page.getByRole('link', { name: 'stock/' }).click();
  await tab.untilText('#feed', /live .* stock\/… stock\/item-13/);
  await page.getByLabel('Domain prefix').fill('payroll/');
  await tab.untilText('#lease-notice', /^You may not list this prefix .* token:shop lacks the reader/);
  await tab.untilText('#feed-notice', /^You may not watch/);
  await page.goto(`${url}#prefix=orders/&domain=payroll/run`);
  await tab.untilText('#domain-body', /^You may not read this domain/);

  await page.reload();
  await untilDomains(tab, ['orders/eu']);
  expect([page.url(), ...tab.requests].join()).not.toContain('fpbt_');
  expect(await page.evaluate('localStorage.length + document.cookie.length')).toBe(0);

  writeFileSync(accessFile, JSON.stringify({ principals: [operator] }));
  await page.locator('#sign-in').waitFor();
  expect(await page.locator('#dashboard').isHidden()).toBe(true);
  await page.goto(`${url}#all`);
  await signIn(OPERATOR);
  await untilDomains(tab, ['orders/eu', 'payroll/run', 'stock/item-13']);
  await page.getByRole('button', { name: 'Sign out' }).click();
  await page.locator('#sign-in').waitFor();
  expect(await page.content()).not.toContain('payroll');

  // Browsers treat 127.0.0.1 as secure, so the test has to pretend.
  await page.addInitScript(`Object.defineProperty(window, 'isSecureContext', { value: false })`);
  await page.reload();
  await tab.untilText('#sign-in-error', /not encrypted/);
  expect(await page.getByLabel('Bearer token').isDisabled()).toBe(true);
  expect(tab.problems).toEqual([]);
});
