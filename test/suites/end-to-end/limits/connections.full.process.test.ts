import { connect, type Socket } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import { connect as connectClient } from '../../../../src/client/index.js';
import { acquireOf } from '../../../core/replica/helpers.js';
import { ONE_PAIR } from '../../../support/largest.js';
import { samplesOf } from '../../../support/samples.js';
import { until } from '../../../support/until.js';
import { ProcessCluster } from '../../../support/processes/cluster.js';
import { probe } from '../../../support/processes/http.js';

it('a node with 256 descriptors keeps writing and serving while connections leak on all its ports', async () => {
  await using cluster = await ProcessCluster.started({ nodes: 1, openFiles: 256 });
  const node = await cluster.untilLeader();
  const sockets: Socket[] = [];
  onTestFinished(() => {
    for (const socket of sockets) socket.destroy();
  });
  for (const address of [node.clientAddress, node.peerAddress, node.httpAddress]) {
    for (let count = 0; count < 260; count++) {
      sockets.push(
        connect(Number(address.split(':')[1]), '127.0.0.1')
          .on('error', () => undefined)
          .resume(),
      );
    }
  }
  await until('the node to close connections', () => sockets.filter(({ closed }) => !closed).length < 256);

  // LevelDB opens a new file after 4 MiB.
  for (let round = 0; round < 15; round++) {
    const calls = Array.from({ length: 100 }, (_, at) =>
      acquireOf(`d/${round}/${at}`, { metadata: ONE_PAIR, ttlMs: 600_000 }),
    );
    await Promise.all(calls.map((call) => cluster.call(node, call, 60_000)));
  }
  expect(await probe(node, '/livez')).toBe('200 ok');
  const newcomer = connectClient({ endpoints: [node.clientAddress], callTimeoutMs: 60_000 });
  await newcomer.acquire('new', { ttlMs: 600_000 }).finally(() => newcomer.close());
  const samples = samplesOf(await probe(node, '/metrics'));
  expect(samples['max_connections{port="client"}']).toBe(64);
  for (const port of ['client', 'peer', 'http']) {
    expect(samples[`connections_rejected_total{port="${port}",reason="evicted"}`]).toBeGreaterThan(0);
    expect(node.log).toContain(`"port":"${port}"`);
  }
});
