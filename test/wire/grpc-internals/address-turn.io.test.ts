import dns from 'node:dns';
import { experimental } from '@grpc/grpc-js';
import { expect, it, onTestFinished, vi } from 'vitest';
import { targetInTurn } from '../../../src/wire/grpc-internals/address-turn.js';

it.for([
  { turn: 1, order: [2, 3, 1] },
  { turn: 5, order: [3, 1, 2] },
])('turn $turn rotates the sorted addresses', async ({ turn, order }) => {
  const found = [3, 2, 1].map((host) => ({ address: `127.0.0.${host}`, family: 4 }));
  const lookup = vi.spyOn(dns.promises, 'lookup').mockResolvedValue(found as never);
  const { protocol, host, pathname } = new URL(targetInTurn('nodes.test:7101', turn));
  const target = { scheme: protocol.slice(0, -1), authority: host, path: pathname.slice(1) };
  const listener = vi.fn<experimental.ResolverListener>(() => true);
  const resolver = experimental.createResolver(target, listener, { 'grpc.service_config_disable_resolution': 1 });
  onTestFinished(() => {
    resolver.destroy();
    lookup.mockRestore();
  });
  resolver.updateResolution();
  const value = order.map((each) => ({ addresses: [{ host: `127.0.0.${each}`, port: 7101 }] }));
  await expect.poll(() => listener.mock.calls[0]?.[0], { timeout: 30_000 }).toEqual({ ok: true, value });
});
