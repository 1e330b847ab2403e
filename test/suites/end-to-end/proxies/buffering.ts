/** A live holder and its standby behind a proxy that buffers, so that no attempt of their lifelines gets a message. */
import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'vitest';
import type { Domain } from '../../../../src/base/ids.js';
import { freeAddress } from '../../../../src/testing/processes/ports.js';
import { Haproxy } from '../../../support/third-party/haproxy.js';
import { Adapter, granted } from '../../clients/conformance/adapter.js';
import { configOf } from './manual.js';
import { type Language, ROUND_MS } from './plan.js';
import type { World } from './world.js';

const domain = 'buffered' as Domain;
/** Within one round, a client's pause between two attempts grows beyond this grace. */
const TERMS = { domain, ttlMs: 3_600_000, waitMs: 3_600_000, crashGraceMs: 1_000 };
const BUFFERING = `
  http-request set-var(txn.path) path
  http-response wait-for-body time 1h at-least 8k if { var(txn.path) -m end /Lifeline }`;

/** The holder must warn of the proxy, and keep its lease. */
export async function holdBehindBuffer(world: World, language: Language): Promise<void> {
  const ports = { clientAddress: await freeAddress(), apiAddress: await freeAddress() };
  const config = configOf('haproxy', ports, world.cluster.nodes).replaceAll(/^listen .*/gm, `$&${BUFFERING}`);
  world.own(await Haproxy.start(config));
  const { adapters } = world.programs;
  const endpoints = [ports.clientAddress];
  await using holder = await Adapter.start(adapters[language], endpoints, {});
  await using standby = await Adapter.start(adapters.Python, endpoints, {});
  const { token } = await granted(holder.send('acquire', TERMS));
  standby.send('acquire', TERMS);
  await sleep(ROUND_MS);
  const current = await world.leaseOf(domain);
  expect(String(current?.token), 'a live holder behind a buffer must keep its lease').toBe(String(token));
  await holder.until('the warning', () => holder.stderr.includes('proxy buffers'));
  world.note(`${domain}, ${language}: stays`);
}
