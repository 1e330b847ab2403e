import { startTestServer } from 'fencepost/testing';
import { afterAll, expect, it, vi } from 'vitest';
import { balanceOf, db, report } from './db';

// The modules below create the client, so the variable comes first.
const server = await startTestServer();
vi.stubEnv('FENCEPOST_ENDPOINTS', server.endpoints.join());
const { client } = await import('./fencepost');
const { scheduleReports } = await import('./report');
const { POST } = await import('../app/accounts/[id]/deposits/route');

afterAll(async () => {
  await client.close();
  await server.stop();
  await db.$client.end();
});

function deposit(id: string, amount: number) {
  const headers = { 'idempotency-key': crypto.randomUUID() };
  const request = new Request('http://localhost', { method: 'POST', headers, body: JSON.stringify({ amount }) });
  return POST(request, { params: Promise.resolve({ id }) });
}

it('stores a deposit', async () => {
  const balance = Number(await balanceOf(db, 1)) + 10;
  expect(await (await deposit('1', 10)).json()).toEqual({ balance });
  expect(await balanceOf(db, 1)).toBe(balance);
});

it('responds with 409 if the account is busy', async () => {
  const before = await balanceOf(db, 1);
  const response = await client.withLease('account/1', {}, () => deposit('1', 10));
  expect([response.status, await balanceOf(db, 1)]).toEqual([409, before]);
});

it('responds with 404 for an unknown account', async () => {
  expect((await deposit('99', 10)).status).toBe(404);
});

it('writes the report of a run', async () => {
  const stop = new AbortController();
  const scheduled = scheduleReports(stop.signal);
  const dueAt = await server.trigger('jobs/report');
  expect(await db.select({ dueAt: report.dueAt }).from(report)).toContainEqual({ dueAt });
  stop.abort();
  await scheduled;
});
