/** A prefix that ends with a name grants that name, and none of its siblings. */
import { beforeAll, expect, it } from 'vitest';
import { type Client, connect } from '../../../../src/client/index.js';
import { newBearerToken } from '../../../../src/server/credentials/access/new-token.js';
import { ADMIN, startCluster } from './kit.js';

let billing: Client;
let admin: Client;

beforeAll(async () => {
  const { token, hash } = newBearerToken();
  const principals = [
    { name: 'billing', tokenHashes: [hash], holder: ['billing', 'gpu', 'jobs-'], reader: ['scheduler'] },
  ];
  const cluster = await startCluster(principals, principals);
  billing = connect({ endpoints: [cluster.follower.address], bearerToken: token });
  admin = connect({ endpoints: [cluster.leader.address], bearerToken: ADMIN.token });
  return async () => {
    await Promise.all([billing.close(), admin.close()]);
    await cluster.stop();
  };
});

const DENIED = { code: 'PERMISSION_DENIED' };

it('grants the domain, the domains under it, and the slots of a semaphore', async () => {
  const leases = [
    await billing.acquire('billing'),
    await billing.acquire('billing/members/a'),
    await billing.acquire('gpu', { slots: 2 }),
  ];
  expect(leases.map(({ domain }) => domain)).toEqual(['billing', 'billing/members/a', 'gpu#0']);
  for (const lease of leases) await lease.release();
});

it('grants the longer names if it ends with a separator', async () => {
  expect((await billing.acquire('jobs-a')).domain).toBe('jobs-a');
});

it.each(['jobs', 'billing-secret/x', 'billing2', 'billing.old'])('does not grant %s', async (domain) => {
  await expect(billing.acquire(domain)).rejects.toMatchObject(DENIED);
  await expect(billing.get(domain)).rejects.toMatchObject(DENIED);
});

it('allows only the lists that can show no sibling', async () => {
  const firstOf = (prefix: string) => billing.list(prefix)[Symbol.asyncIterator]().next();
  for (const prefix of ['billing/', 'billing/m', 'gpu#']) await firstOf(prefix);
  await expect(firstOf('billing')).rejects.toMatchObject(DENIED);
});

it('allows a watch of the domain, which shows no sibling', async () => {
  const sibling = await admin.acquire('scheduler-secret');
  await admin.acquire('scheduler');
  const seen: string[] = [];
  for await (const { changes } of billing.observe('scheduler', { from: sibling.token })) {
    for (const change of changes) if (change.type === 'granted') seen.push(change.lease.domain);
    if (seen.includes('scheduler')) break;
  }
  expect(seen).toEqual(['scheduler']);
});
