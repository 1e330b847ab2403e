/** The conformance suite checks stale outcomes, and the test file of each store checks its fences. */
import { expect, it } from 'vitest';
import { connect } from '../../src/client/index.js';
import { outcomeOf } from '../../src/guard/core/fenced.js';
import { checkRequestLeases } from '../../src/guard/core/request-leases.js';
import { fencingMetadata } from '../../src/guard/grpc/metadata.js';
import { fencingHeaders, fieldsOf } from '../../src/guard/http/headers.js';
import { memoryFence } from '../../src/guard/memory.js';
import { startTestServer } from '../../src/testing/index.js';
import { viaJson } from './json.js';

const LEASE = { domain: 'd', token: 2n ** 60n + 1n, cluster: 'prod', incarnation: 'a'.repeat(32) };
const token = String(LEASE.token);

it('fences of the in-process guard survive JSON.stringify and keep their bigints', async () => {
  const guard = memoryFence({});
  await guard.fenced(LEASE, () => undefined);
  expect(viaJson(guard.fence('d'))).toMatchObject({ token });
  guard.allowIssuer('d', 'next');
  expect(viaJson(guard.fence('d'))).toMatchObject({ token, issuer: 'fencepost:next' });
  expect(guard.fence('d')).toStrictEqual({
    token: LEASE.token,
    issuer: 'fencepost:next',
    incarnation: LEASE.incarnation,
  });
});

it('the leases that a request presents survive JSON.stringify', async () => {
  const headers = Object.fromEntries(new Headers(fencingHeaders(LEASE)));
  expect(viaJson(await checkRequestLeases(fieldsOf(headers), ['d'], undefined))).toMatchObject({ leases: [{ token }] });
});

it('a guard compares a decimal string as a number, and reports a bigint', async () => {
  const guard = memoryFence({});
  await guard.fenced({ ...LEASE, token: '10' }, () => undefined);
  expect(await outcomeOf(guard.fenced([{ ...LEASE, token: '9' }], () => 0))).toEqual({ status: 'stale', fence: 10n });
  guard.reset({ ...LEASE, token });
  expect(guard.fence('d')?.token).toBe(LEASE.token);
});

it('headers and metadata are the same for both forms of a token', () => {
  expect(fencingHeaders({ ...LEASE, token })).toEqual(fencingHeaders(LEASE));
  expect(fencingMetadata({ ...LEASE, token }).getMap()).toEqual(fencingMetadata(LEASE).getMap());
});

const MALFORMED = ['', '0', '07', '-7', '+7', ' 7', '7\n', '7n', '7.0', '1e3', '0x10', String(2n ** 63n)];

it.each(MALFORMED)('a guard rejects the token %j, and names it', async (text) => {
  const guard = memoryFence({});
  const message = `or its decimal string, not ${JSON.stringify(text)}`;
  await expect(guard.fenced({ ...LEASE, token: text }, () => undefined)).rejects.toThrow(message);
  expect(() => {
    guard.reset({ ...LEASE, token: text });
  }).toThrow(message);
  expect(guard.fence('d')).toBeUndefined();
});

it('the client takes back the tokens and revisions that it writes as JSON', async ({ onTestFinished }) => {
  const server = await startTestServer();
  onTestFinished(() => server.stop());
  await using client = connect({ endpoints: server.endpoints });
  const acquire = async () => (viaJson(await client.acquire('d', { ttlMs: 600_000 })) as { token: string }).token;
  const first = await acquire();
  expect(await client.verify('d', first)).toMatchObject({ current: true });
  expect(await client.renew('d', first)).toMatchObject({ current: true });
  expect(await client.release('d', first)).toBe(true);
  expect(await client.forceRelease('d', await acquire(), 'stuck')).toBe(true);
  for await (const { changes } of client.observe('d', { from: first })) {
    if (changes.length === 0) continue;
    expect(changes[0]).toMatchObject({ type: 'granted', revision: BigInt(first) });
    break;
  }
  for (const text of [...MALFORMED, String(2n ** 53n)])
    await expect(client.verify('d', text)).rejects.toThrow(`or its decimal string, not ${JSON.stringify(text)}`);
});
