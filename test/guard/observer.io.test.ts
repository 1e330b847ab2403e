/** Tests the observer option on the guards that need no server, and `isStale`. */
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Level } from 'level';
import { expect, it, onTestFinished } from 'vitest';
import { outcomeOf } from '../../src/guard/core/fenced.js';
import { fencingMetadata, grpcFencing } from '../../src/guard/grpc/index.js';
import { fencingHeaders } from '../../src/guard/http/index.js';
import { createFencing } from '../../src/guard/http/server.js';
import { levelFence } from '../../src/guard/leveldb.js';
import { type GuardEvent, memoryFence } from '../../src/guard/memory.js';
import { isStale } from '../../src/guard/postgres/index.js';
import { viaJson } from './json.js';

const lease = (token: number, cluster = 'prod') => ({ domain: 'a', token: BigInt(token), cluster, incarnation: 'x' });

function recorder() {
  const events: GuardEvent[] = [];
  return { events, observer: (event: GuardEvent) => events.push(event) };
}

it('the observer gets each outcome with its leases, without the value of the work', async () => {
  const { events, observer } = recorder();
  const guard = memoryFence({}, { observer });
  expect(await outcomeOf(guard.fenced(lease(6), () => 'secret'))).toMatchObject({ value: 'secret' });
  await outcomeOf(guard.fenced(lease(5), () => undefined));
  await outcomeOf(guard.fenced(lease(7, 'staging'), () => undefined));
  await expect(guard.fenced(lease(6), () => Promise.reject(new Error('failed')))).rejects.toThrow('failed');
  expect(viaJson(events)).toEqual([
    { leases: [{ ...lease(6), token: '6' }], outcome: { status: 'applied' } },
    { leases: [{ ...lease(5), token: '5' }], outcome: { status: 'stale', fence: '6' } },
    {
      leases: [{ ...lease(7, 'staging'), token: '7' }],
      outcome: expect.objectContaining({ reason: 'issuer' }) as object,
    },
  ]);
});

it.each([
  ['throws', () => JSON.parse('') as unknown],
  ['rejects', () => Promise.reject(new Error('no metrics'))],
])('an observer that %s causes a warning and leaves the outcome alone', async (_, observer) => {
  const warned = once(process, 'warning');
  expect((await outcomeOf(memoryFence({}, { observer }).fenced(lease(5), () => undefined))).status).toBe('applied');
  expect(String(await warned)).toContain('the observer of a Fencepost guard failed');
});

it('an observer must be a function', () => {
  expect(() => memoryFence({}, { observer: {} as () => void })).toThrow('observer must be a function, not object');
});

it('the LevelDB guard reports its outcomes', async () => {
  const folder = await mkdtemp(join(tmpdir(), 'fencepost-observer-'));
  const db = new Level(folder);
  onTestFinished(() => db.close().then(() => rm(folder, { recursive: true })));
  const { events, observer } = recorder();
  const guard = levelFence(db, { observer });
  for (const token of [6, 5]) await outcomeOf(guard.fenced(lease(token), () => undefined));
  expect(events.map(({ outcome }) => outcome.status)).toEqual(['applied', 'stale']);
});

it('HTTP and gRPC report only the requests that they reject before the guard runs', async () => {
  const guard = memoryFence({});
  await guard.fenced(lease(6), () => undefined);
  const { events, observer } = recorder();
  const options = { domains: () => 'a', guard, observer };
  const ignore = () => undefined;
  const http = createFencing(
    { headers: (sent: Record<string, string>) => sent, setHeader: ignore, send: ignore },
    options,
  );
  for (const token of [6, 5]) {
    const headers = Object.entries(fencingHeaders(lease(token))).map(
      ([name, value]) => [name.toLowerCase(), value] as const,
    );
    await http.admit(Object.fromEntries(headers), {});
    await grpcFencing(options)
      .admit({ metadata: fencingMetadata(lease(token)) })
      .catch(ignore);
  }
  expect(events.map(({ outcome }) => outcome.status)).toEqual(['stale', 'stale']);
});

it('isStale looks through wrappers and cycles, and accepts any value', () => {
  const cycle: { cause?: unknown } = {};
  cycle.cause = cycle;
  for (const other of [undefined, null, 'FT001', new Error('FT001'), { code: 'FT002' }, cycle])
    expect(isStale(other)).toBe(false);
  expect(isStale(new AggregateError([cycle, new Error('wrapped', { cause: { sqlState: 'FT001' } })]))).toBe(true);
});
