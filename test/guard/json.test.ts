/** The conformance suite checks stale outcomes, and the test file of each store checks its tenures and fences. */
import { expect, it } from 'vitest';
import { checkRequestLeases } from '../../src/guard/core/request-leases.js';
import { fencingHeaders, fieldsOf } from '../../src/guard/http/headers.js';
import { memoryFence } from '../../src/guard/memory.js';
import { viaJson } from './json.js';

const LEASE = { domain: 'd', token: 2n ** 60n + 1n, cluster: 'prod', incarnation: 'a'.repeat(32) };
const token = String(LEASE.token);

it('tenures and fences of the in-process guard survive JSON.stringify and keep their bigints', async () => {
  const guard = memoryFence({});
  const opened = await guard.open(LEASE);
  expect(viaJson(opened)).toEqual({ status: 'applied', value: { domain: 'd', token } });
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
