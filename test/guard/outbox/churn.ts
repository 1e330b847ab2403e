/** Waits, watches, elections and lost leases, through the adapters of `test/suites/clients/conformance`. */
import { join } from 'node:path';
import { expect } from 'vitest';
import type { Random } from '../../../src/base/random.js';
import { Adapter, type Message, type Pending } from '../../suites/clients/conformance/adapter.js';
import { buildAdapter } from '../../suites/clients/go/toolchain.js';
import { ROOT } from '../../support/processes/package.js';
import { javaAdapter } from '../../suites/clients/java/toolchain.js';
import { PACKAGE, pythonWith } from '../../suites/clients/python/environment.js';
import { chance, hexId, pick } from '../../suites/sim/random.js';
import { endWithTest } from '../../support/cleanup.js';
import { type Route, TTL_MS } from './route.js';

const WAITING = { ttlMs: TTL_MS, waitMs: 20_000 };

/** Each client stays in one group, and keeps one watch, for the whole test. */
export async function startClients(
  { endpoints, variables }: Route,
  go: { race: boolean },
): Promise<Record<string, Adapter>> {
  const start = async (command: string[]) => {
    const client = endWithTest(
      await Adapter.start(command, endpoints, { ...variables, PYTHONPATH: join(PACKAGE, 'src') }),
    );
    client.send('group', { name: 'workers', shards: 10, ttlMs: TTL_MS });
    await client.send('watch', { prefix: 'churn/' }).result();
    return client;
  };
  const python = [await pythonWith(), '-B', join(PACKAGE, 'tests/conformance_adapter.py')];
  return {
    TypeScript: await start([
      process.execPath,
      join(ROOT, 'test/suites/clients/conformance/typescript-adapter.mjs'),
      ROOT,
    ]),
    Python: await start(python),
    asyncio: await start([...python, 'asyncio']),
    Go: await start([endWithTest(await buildAdapter(go)).path]),
    Java: await start(await javaAdapter()),
  };
}

/**
 * Hands a new domain from `holder` to a waiter, while a third client watches, queues and gives up. Returns the
 * response of an acquire that failed, if any.
 */
export async function handOff(
  random: Random,
  holder: Adapter,
  clients: readonly Adapter[],
): Promise<Message | undefined> {
  const [waiter, third] = [pick(random, clients), pick(random, clients)];
  const prefix = `churn/${hexId(random)}/`;
  const request = { ...WAITING, domain: `${prefix}job`, ...(chance(random, 300) && { crashGraceMs: 1_000 }) };
  const hangs = chance(random, 100);
  const watch = third.send('watch', { prefix });
  const held = holder.send('acquire', { ...request, ...(hangs && { progressTimeoutMs: 1_000 }) });
  const { token } = await held.result();
  const wait = waiter.send('acquire', request);
  const abandoned = chance(random, 500)
    ? third.send('acquire', request)
    : third.send('elect', { domain: request.domain, ttlMs: TTL_MS });
  await Promise.all([watch.result(), third.send('list', { prefix }).result()]);
  await third.send('cancel', { target: abandoned.id }).result();
  await releaseIfGranted(third, abandoned);
  if (!hangs) await releaseIfGranted(holder, held);
  const next = await releaseIfGranted(waiter, wait);
  await third.send('cancel', { target: watch.id }).result();
  if (token === undefined) return held.result();
  if (next === undefined) return wait.result();
  expect(BigInt(next), request.domain).toBeGreaterThan(BigInt(token));
  return undefined;
}

/** Pauses a holder with a crash grace until `successor` has its domain. */
export async function pauseHolder(holder: Adapter, successor: Adapter, domain: string): Promise<void> {
  const acquire = (client: Adapter) =>
    client.until(`the lease on ${domain}`, async () => {
      const pending = client.send('acquire', { ...WAITING, domain, crashGraceMs: 1_000 });
      const { token } = await pending.result();
      return token !== undefined && { id: pending.id, token: BigInt(token) };
    });
  const lease = await acquire(holder);
  holder.signal('SIGSTOP');
  await successor.release(await acquire(successor));
  holder.signal('SIGCONT');
  await holder.until('the loss', () => holder.reportedLoss(lease));
}

async function releaseIfGranted(client: Adapter, acquire: Pending): Promise<string | undefined> {
  const { token } = await acquire.result();
  if (token !== undefined) await client.release(acquire);
  return token;
}
