/** Only the JVM caches addresses for the whole process. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { it, onTestFinished } from 'vitest';
import { temporaryFolder } from '../../../support/cleanup.js';
import { TcpProxy } from '../../../support/tcp-proxy.js';
import { Adapter } from '../conformance/adapter.js';
import { ProcessCluster } from '../../../support/processes/cluster.js';
import { javaAdapter, javaMissing } from './toolchain.js';

const TTL_MS = 15_000;

/** Lists every spelling of `nodes.test`. The system's resolver ignores case, but the JDK's hosts file does not. */
function entriesFor(address: string): string {
  let names = [''];
  for (const letter of 'nodes.test') names = names.flatMap((name) => [name + letter, name + letter.toUpperCase()]);
  return [...new Set(names)].map((name) => `${address} ${name}\n`).join('');
}

it('the Java client keeps its lease when its endpoint gets a new IP address', async (context) => {
  context.skip(javaMissing !== undefined, javaMissing);
  const command = await javaAdapter();
  await using cluster = await ProcessCluster.started({ nodes: 1 });
  const nodePort = Number(cluster.node().clientAddress.split(':')[1]);
  const before = await TcpProxy.start(nodePort);
  onTestFinished(() => before.close());
  const after = await TcpProxy.start(nodePort, before.port, '127.0.0.2');
  onTestFinished(() => after.close());
  const hosts = join(temporaryFolder(), 'hosts');
  writeFileSync(hosts, entriesFor('127.0.0.1'));
  const variables = { JDK_JAVA_OPTIONS: `-Djdk.net.hosts.file=${hosts}` };
  await using adapter = await Adapter.start(command, [`nodes.test:${before.port}`], variables);
  const lease = await adapter.hold('a', TTL_MS);
  await before.close();
  writeFileSync(hosts, entriesFor('127.0.0.2'));
  await adapter.untilRenewed(lease, TTL_MS);
});
