/** Tests leases from other issuers, and the two spellings of a cluster's issuer. */
import { describe, expect, it } from 'vitest';
import { admit } from '../../src/guard/core/fence.js';
import { checkRequestLeases } from '../../src/guard/core/request-leases.js';
import * as grpc from '../../src/guard/grpc/metadata.js';
import * as http from '../../src/guard/http/headers.js';
import { memoryFence } from '../../src/guard/memory.js';

const OWN = { domain: 'a', token: 5n, cluster: 'prod', incarnation: 'x' };
const ETCD = { ...OWN, issuer: 'etcd:prod' };

it.each([
  ['fencepost:prod', OWN, 'admitted'],
  ['prod', OWN, 'admitted'],
  ['prod', { ...OWN, issuer: 'fencepost:prod' }, 'admitted'],
  ['staging', OWN, 'rejected'],
  ['etcd:prod', OWN, 'rejected'],
  ['etcd:prod', ETCD, 'admitted'],
  ['prod', ETCD, 'rejected'],
  ['fencepost:etcd:prod', ETCD, 'rejected'],
  ['fencepost:prod', { ...OWN, issuer: 'fencepost:prod', cluster: 'staging' }, 'rejected'],
])('a fence of %s and the lease %o: %s', (issuer, lease, status) => {
  expect(admit({ token: 4n, issuer, incarnation: 'x' }, lease).status).toBe(status);
});

it.each(['etcd', ':prod', 'etcd:', 'etcd:a,b', 'etcd:a b', 'etcd:é', `etcd:${'a'.repeat(251)}`, null, 7])(
  'the issuer %j is invalid',
  async (issuer) => {
    const lease = { ...OWN, issuer: issuer as string };
    await expect(memoryFence({}).fenced(lease, () => undefined)).rejects.toThrow(
      /issuer must be kind:name, such as etcd:prod/,
    );
  },
);

it('allowIssuer takes a cluster name or a full issuer', async () => {
  const guard = memoryFence({});
  await guard.fenced(ETCD, () => undefined);
  for (const [name, issuer] of [
    ['prod', 'fencepost:prod'],
    ['etcd:prod', 'etcd:prod'],
    ['fencepost:prod', 'fencepost:prod'],
  ] as const) {
    guard.allowIssuer('a', name);
    expect(guard.fence('a')?.issuer).toBe(issuer);
  }
});

describe.each([
  {
    name: 'HTTP',
    fieldsFor: (leases: (typeof OWN)[]) =>
      http.fieldsOf(
        Object.fromEntries(Object.entries(http.fencingHeaders(leases)).map(([k, v]) => [k.toLowerCase(), v])),
      ),
  },
  { name: 'gRPC', fieldsFor: (leases: (typeof OWN)[]) => grpc.fieldsOf(grpc.fencingMetadata(leases)) },
])('$name', ({ fieldsFor }) => {
  it('carries the issuer of each lease if one is not from Fencepost', async () => {
    const leases = [ETCD, { ...OWN, domain: 'b' }];
    expect(await checkRequestLeases(fieldsFor(leases), ['a', 'b'], undefined)).toEqual({ leases, refusal: undefined });
  });

  it('sends no issuer for a Fencepost lease', () => {
    const lease = { ...OWN, issuer: 'fencepost:prod' };
    expect(fieldsFor([lease]).issuer.values).toBeUndefined();
  });

  it('rejects an invalid issuer, or too few', async () => {
    const fields = fieldsFor([ETCD, { ...OWN, domain: 'b' }]);
    for (const values of [['etcd', 'etcd:prod'], ['etcd:prod']]) {
      const { refusal } = await checkRequestLeases(
        { ...fields, issuer: { ...fields.issuer, values } },
        ['a', 'b'],
        undefined,
      );
      expect(refusal?.status).toBe('malformed');
    }
  });
});
