/** The scenario of a token callback. Each run of an adapter's callback is one connection to `TOKEN_PORT`. */
import { once } from 'node:events';
import { mkdtempSync } from 'node:fs';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { dirname, join } from 'node:path';
import { decodeJwt } from 'jose';
import { expect } from 'vitest';
import { connect } from '../../../../src/client/index.js';
import { until } from '../../../support/until.js';
import type { ProcessCluster } from '../../../support/processes/cluster.js';
import { startWithIssuer } from '../../../support/processes/issuer.js';
import { Adapter, granted } from './adapter.js';
import { HOUR, longCalls } from './long-calls.js';
import type { Subject } from './stage.js';

const TTL_MS = 9_000;

async function startSource() {
  const runs: Socket[] = [];
  const server = createServer((socket) => runs.push(socket.on('error', () => undefined)));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  let taken = 0;
  return {
    runs,
    port: (server.address() as AddressInfo).port,
    next: () => until(`run ${++taken} of the callback`, () => runs[taken - 1]),
    [Symbol.dispose]() {
      for (const socket of runs) socket.destroy();
      server.close();
    },
  };
}

/** The callback is slow, fails, returns bad tokens, and hangs. */
export async function tokenCallback(cluster: ProcessCluster, { command, port }: Subject): Promise<void> {
  await using issuer = await startWithIssuer(mkdtempSync(join(dirname(cluster.node().dataDir), 'issuer-')));
  const { nodes, sign } = issuer;
  using source = await startSource();
  const secret = await sign(3_600);
  await using observer = connect({ endpoints: nodes.endpoints, bearerToken: secret });
  const start = () => Adapter.start(command, [nodes.node()[port]], { TOKEN_PORT: source.port });

  await using misconfigured = await start();
  const denied = misconfigured.send('acquire', { domain: 'denied', ...HOUR });
  for (const aud of ['other', 'another']) (await source.next()).end(await sign(3_600, { aud }));
  expect((await denied.result()).message, 'a second denial must end the wait').toContain('is not for the audience');
  await misconfigured.kill();

  await using adapter = await start();
  const burst = Array.from({ length: 20 }, (_, at) => adapter.send('acquire', { domain: `burst/${at}`, ...HOUR }));
  const read = adapter.send('list', { prefix: 'burst/' });
  (await source.next()).end(`error with ${secret}`);
  (await source.next()).end(`{"value":"${secret}"}`);
  // This run never returns.
  await source.next();
  expect((await read.result()).message, 'a call must keep its timeout').toContain('source of bearer tokens failed');
  const watch = adapter.send('watch', { prefix: 'burst/' });
  const slow = await source.next();
  expect(source.runs, 'all calls must share each run').toHaveLength(6);
  const short = await sign(30);
  slow.end(`${short}\n`);
  await Promise.all(burst.map(granted));
  expect(await watch.result()).toEqual({ id: watch.id });

  // The refresh comes before the expiry, and holds up no call.
  const [calls, lease] = [await longCalls(adapter, observer), await adapter.hold('held', TTL_MS)];
  const refresh = await source.next();
  await adapter.hold('during-a-refresh', HOUR.ttlMs);
  refresh.end(await sign(3_600));
  await until('the expiry of the first token', () => Date.now() > (decodeJwt(short).exp ?? 0) * 1_000);
  await adapter.untilRenewed(lease, TTL_MS);
  await calls.finish();
  expect(adapter.output).toMatch(/source of bearer tokens failed: .*error with/);
  expect(adapter.output).not.toContain(secret.split('.')[2]);
}
