/** The requests that a page of another site can make a browser send. */
import { afterEach, describe, expect, it } from 'vitest';
import { issue } from '../../../../src/cli/cert/authority.js';
import { SERVER, TEST_CA, tlsOf, writeCertificateFiles } from '../../../support/certificates.js';
import { ANSWERING, endAll, serve } from '../kit.js';
import { ACQUIRE, JSON_TYPE, post, withApi } from './kit.js';

afterEach(endAll);

const BODY = { domain: 'a', holder: 'b' };
const hosts = ['locks.test', '*.internal.test'];

describe('the content type', () => {
  it.each([
    'text/plain',
    'text/plain; application/json',
    'text/plain; charset=utf-8',
    'application/x-www-form-urlencoded',
    'multipart/form-data',
    '',
  ])('"%s", which needs no preflight, is rejected', async (type) => {
    const { url, events } = await withApi(await serve(ANSWERING));
    const { status, json } = await post(url + ACQUIRE, BODY, type === '' ? {} : { 'content-type': type });
    expect([status, events]).toEqual([415, []]);
    expect(json?.['message']).toContain('needs application/json');
  });

  it('gets no permission from a preflight', async () => {
    const { url } = await withApi(await serve(ANSWERING));
    const asked = { origin: 'http://other.test', 'access-control-request-method': 'POST' };
    const { status, headers } = await post(url + ACQUIRE, '', asked, { method: 'OPTIONS' });
    expect([status, Object.keys(headers).filter((name) => name.startsWith('access-control'))]).toEqual([403, []]);
  });
});

describe('Host and Origin', () => {
  it.each([
    ['127.0.0.1:7401', undefined, 200],
    ['[::1]:7401', 'http://[::1]:7401', 200],
    ['localhost:8080', 'http://localhost:8080', 200],
    ['LOCKS.test.', undefined, 200],
    ['locks.test', 'https://locks.test', 200],
    ['a.b.internal.test:7401', undefined, 200],
    ['127.0.0.1:7401', 'http://other.test', 403],
    ['127.0.0.1:7401', 'http://127.0.0.1:3000', 403],
    ['127.0.0.1:7401', 'null', 403],
    ['other.test:7401', 'http://other.test:7401', 403],
    ['other.test', undefined, 403],
    ['localhost.other.test', undefined, 403],
    ['127.0.0.1.other.test', undefined, 403],
    ['notinternal.test', undefined, 403],
    ['sub.locks.test', undefined, 403],
    ['other.test@localhost', undefined, 403],
  ])('%s and %s give status %i', async (host, origin, status) => {
    const { url, events } = await withApi(await serve(ANSWERING), { hosts });
    const reply = await post(url + ACQUIRE, BODY, { ...JSON_TYPE, host, ...(origin !== undefined && { origin }) });
    expect([reply.status, events.length]).toEqual([status, status === 200 ? 1 : 0]);
  });

  it.each([
    ['127.0.0.1:7401', 'https://locks.test', 'same-origin', undefined],
    ['localhost', 'http://localhost:8080', 'same-origin', undefined],
    ['127.0.0.1:7401', 'https://rebound.test', 'same-origin', 'apiHosts'],
    ['rebound.test', 'https://locks.test', 'same-origin', 'apiHosts'],
    ['127.0.0.1:7401', 'null', 'same-origin', 'apiHosts'],
    ['localhost', 'http://localhost:3000', 'same-site', 'other sites'],
    ['127.0.0.1:7401', 'https://locks.test', 'cross-site', 'other sites'],
    ['127.0.0.1:7401', 'http://locks.test', undefined, '$http_host'],
  ])('%s and %s from a proxy, with Sec-Fetch-Site %s, give the error: %s', async (host, origin, site, advice) => {
    const { url, events } = await withApi(await serve(ANSWERING), { hosts });
    const headers = { ...JSON_TYPE, host, origin, ...(site !== undefined && { 'sec-fetch-site': site }) };
    const { json } = await post(url + ACQUIRE, BODY, headers);
    expect([json?.['message'], events.length]).toEqual(
      advice === undefined ? [undefined, 1] : [expect.stringContaining(advice), 0],
    );
  });

  it.each([
    [false, 200],
    [true, 403],
  ])('may differ only for a page without data (restricted: %s)', async (restricted, status) => {
    const pages = new Map([['/', { contentType: 'text/html', restricted, body: () => 'page' }]]);
    const { url } = await withApi(await serve(ANSWERING), { pages });
    expect((await post(url, '', { origin: 'http://other.test' }, { method: 'GET' })).status).toBe(status);
  });

  it('are checked for pages too, and the error names the setting', async () => {
    const pages = new Map([['/', { contentType: 'text/html', restricted: false, body: () => 'page' }]]);
    const { url } = await withApi(await serve(ANSWERING), { pages });
    expect((await post(url, '', { host: 'other.test' }, { method: 'GET' })).json?.['message']).toContain('apiHosts');
    const { bytes, headers } = await post(url, '', {}, { method: 'GET' });
    expect(bytes.toString()).toBe('page');
    expect(headers['content-security-policy']).toContain("frame-ancestors 'none'");
  });

  it("may have a name of the node's certificate", async () => {
    const altNames = [...SERVER.altNames, { type: 'dns', value: 'n1.test' } as const];
    const files = writeCertificateFiles(await issue(TEST_CA, { ...SERVER, altNames }));
    const { client } = tlsOf('client', { ...files, caFile: '' });
    const { url } = await withApi(await serve(ANSWERING, undefined, undefined, client), {}, 'https');
    const statusFor = async (host: string) =>
      (await post(url + ACQUIRE, BODY, { ...JSON_TYPE, host }, { ca: TEST_CA.cert, servername: 'n1.test' })).status;
    expect([await statusFor('n1.test'), await statusFor('n2.test')]).toEqual([200, 403]);
  });
});
