import { createServer } from 'node:net';
import { once } from 'node:events';
import { expect, it, vi } from 'vitest';
import { freePort, freePorts } from '../../src/testing/processes/ports.js';

it('returns no port twice, even across two copies of the module, as in two test processes', async () => {
  vi.resetModules();
  const other = await import('../../src/testing/processes/ports.js');
  expect(other.freePorts).not.toBe(freePorts);
  const ports = (await Promise.all([freePorts(150), other.freePorts(150)])).flat();
  expect(new Set(ports).size).toBe(300);
  expect(Math.max(...ports)).toBeLessThan(32_768);
});

it('skips a port that has a listener', async () => {
  const taken = (await freePort()) + 1;
  await using server = createServer().listen(taken, '127.0.0.1');
  await once(server, 'listening');
  expect(await freePorts(3)).not.toContain(taken);
});
