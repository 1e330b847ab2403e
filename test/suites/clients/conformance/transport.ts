/** The scenarios of the way to the cluster: its addresses, proxies and credentials. */
import { createHash, randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { cpSync, mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { createServer as createHttp1 } from 'node:http';
import { createServer as createHttp2 } from 'node:http2';
import type { AddressInfo, Server } from 'node:net';
import { dirname, join } from 'node:path';
import { expect } from 'vitest';
import { connect } from '../../../../src/client/index.js';
import {
  asClient,
  asMember,
  filesIn,
  SERVER,
  TEST_CA,
  UNTRUSTED_CA,
  writeCertificateFiles,
} from '../../../support/certificates.js';
import { issue } from '../../../../src/cli/cert/authority.js';
import { loopbackNetwork } from '../../../support/loopback.js';
import { TcpProxy } from '../../../support/tcp-proxy.js';
import { until } from '../../../support/until.js';
import { ProcessCluster } from '../../../support/processes/cluster.js';
import { fencepost } from '../../../support/processes/package.js';
import { Adapter, granted } from './adapter.js';
import { HOUR, longCalls } from './long-calls.js';
import { Stage, type Subject } from './stage.js';

/** Returns a new folder that is removed with the cluster. */
const folderIn = (cluster: ProcessCluster): string => mkdtempSync(join(dirname(cluster.node().dataDir), 'files-'));
const newToken = (): string => `fpbt_${randomBytes(32).toString('base64url')}`;
const portOf = (address: string): number => Number(address.split(':')[1]);

/** A proxy without routes responds by itself. That is an error at first contact, and an outage later. */
export async function proxyRestart(cluster: ProcessCluster, { command, port }: Subject): Promise<void> {
  let status: number | undefined = 404;
  const methods = new Set<string | undefined>();
  const respond = (
    { url }: { url?: string | undefined },
    response: { statusCode: number; end(body: string): unknown },
  ) => {
    methods.add(url?.split('/').at(-1));
    response.statusCode = status ?? 404;
    response.end('<html>No route</html>');
  };
  const page: Server = port === 'apiAddress' ? createHttp1(respond) : createHttp2(respond);
  await once(page.listen(0, '127.0.0.1'), 'listening');
  const proxy = await TcpProxy.start(() => ({
    host: '127.0.0.1',
    port: status === undefined ? portOf(cluster.node()[port]) : (page.address() as AddressInfo).port,
  }));
  const restart = (next?: number): void => {
    status = next;
    methods.clear();
    proxy.reset();
  };
  try {
    await using observer = connect({ endpoints: cluster.endpoints });
    await using adapter = await Adapter.start(command, [proxy.address], {});
    const first = await adapter.send('acquire', { domain: 'conformance/first', ...HOUR }).result();
    expect(first, 'a wrong endpoint must not use up the wait').toMatchObject({ error: 'failed' });
    for (const statuses of [
      [404, 500],
      [200, 502],
    ]) {
      restart();
      const { hasFailed, finish } = await longCalls(adapter, observer);
      for (const each of statuses) {
        restart(each);
        await adapter.until(
          `retries after status ${each}`,
          () => hasFailed() || (methods.has('Watch') && methods.size > 1),
        );
      }
      restart();
      await finish();
    }
  } finally {
    await proxy.close();
    page.close();
  }
}

/** The bearer token changes, and then the CA with all certificates. The node stops accepting the old ones at once. */
export async function rotatedCredentials(cluster: ProcessCluster, { command, port }: Subject): Promise<void> {
  const folder = folderIn(cluster);
  const [accessFile, bearerTokenFile] = [join(folder, 'access.json'), join(folder, 'token')];
  const ofNode = filesIn(folderIn(cluster));
  const tls = {
    caFile: join(folder, 'ca.pem'),
    certFile: join(folder, 'client.pem'),
    keyFile: join(folder, 'client-key.pem'),
  };
  const replace = (path: string, text: string): void => {
    writeFileSync(`${path}.new`, text);
    renameSync(`${path}.new`, path);
  };
  const [old, next] = [newToken(), newToken()];
  const allow = (...tokens: string[]): void => {
    const tokenHashes = tokens.map((token) => `sha256:${createHash('sha256').update(token).digest('hex')}`);
    replace(accessFile, JSON.stringify({ principals: [{ name: 'app', holder: ['conformance/'], tokenHashes }] }));
  };
  const certify = async (ca: typeof TEST_CA, roots = ca.cert): Promise<void> => {
    writeCertificateFiles(await issue(ca, SERVER), ca.cert, ofNode);
    writeCertificateFiles(await issue(ca, asClient('app')), roots, tls);
  };
  allow(old, next);
  replace(bearerTokenFile, old);
  await certify(TEST_CA);
  const peer = writeCertificateFiles(await issue(TEST_CA, asMember('n1')), undefined, filesIn(folderIn(cluster)));
  await using nodes = await ProcessCluster.create({
    nodes: 1,
    config: {
      clientCertFile: ofNode.certFile,
      clientKeyFile: ofNode.keyFile,
      clientCaFile: ofNode.caFile,
      peerCertFile: peer.certFile,
      peerKeyFile: peer.keyFile,
      peerCaFile: peer.caFile,
      accessFile,
    },
  });
  nodes.start(nodes.node());
  await until('a leader', () => nodes.node().log.includes('raising the cluster version'), { more: () => nodes.logs() });
  const link = await TcpProxy.start(portOf(nodes.node()[port]));
  try {
    await using observer = connect({ endpoints: nodes.endpoints, tls, bearerToken: next });
    await using adapter = await Adapter.start(command, [link.address], { FENCEPOST_CLIENT_DIR: folder });
    const throughToken = await longCalls(adapter, observer);
    replace(bearerTokenFile, next);
    allow(next);
    nodes.signal(nodes.node(), 'SIGHUP');
    await until('the new access file', () => nodes.node().log.split('access file loaded').length > 2);
    await throughToken.finish();

    const throughCertificates = await longCalls(adapter, observer);
    await certify(UNTRUSTED_CA, TEST_CA.cert + UNTRUSTED_CA.cert);
    link.reset();
    await throughCertificates.finish();

    replace(bearerTokenFile, old);
    allow(newToken());
    nodes.signal(nodes.node(), 'SIGHUP');
    await until('the last access file', () => nodes.node().log.split('access file loaded').length > 3);
    const denied = await adapter.send('acquire', { domain: 'conformance/denied', ...HOUR }).result();
    expect(denied, 'a revoked token must end the wait').toMatchObject({ error: 'failed' });
  } finally {
    await link.close();
  }
}

/**
 * The endpoint of a watch falls silent. The client must send its liveness check to another endpoint before it resumes
 * there. A client that only waits for a timeout sends no check.
 */
export async function silentWatch(cluster: ProcessCluster, subject: Subject): Promise<void> {
  await using stage = await Stage.start(cluster, subject);
  const { adapter, observer, links, domain } = stage;
  const watch = adapter.send('watch', { prefix: `${domain}/` });
  await watch.result();
  for (const link of links) {
    link.blockAt('toClient', `${domain}/changed`);
    link.lookFor(`${domain}/x`);
  }
  const { token } = await observer.acquire(`${domain}/changed`, HOUR);
  await until('the change to be held back', () => links.some(({ holdsBytes }) => holdsBytes));
  const silent = links.find(({ holdsBytes }) => holdsBytes);
  const others = links.filter((link) => link !== silent);
  const moved = (): boolean => adapter.events(watch).length > 0;
  await until('a check of another endpoint', () => others.some((link) => link.hasCarried));
  for (const link of others) link.heal();
  await adapter.until('the change', moved);
  expect(adapter.events(watch)).toMatchObject([{ event: 'granted', token: String(token) }]);
}

/** A name has two addresses, and the first accepts connections but never responds. The adapters fake the resolver. */
export async function silentAddress(cluster: ProcessCluster, { command, port }: Subject): Promise<void> {
  const hosts = join(folderIn(cluster), 'hosts');
  writeFileSync(hosts, '127.0.0.1 nodes.test\n127.0.0.2 nodes.test\n');
  const target = portOf(cluster.node()[port]);
  const first = await TcpProxy.start(target);
  first.silence();
  const second = await TcpProxy.start(target, first.port, '127.0.0.2');
  try {
    await using observer = connect({ endpoints: cluster.endpoints });
    await using adapter = await Adapter.start(command, [`nodes.test:${first.port}`], {
      JDK_JAVA_OPTIONS: `-Djdk.net.hosts.file=${hosts}`,
    });
    await (await longCalls(adapter, observer)).finish();
    expect(first.accepted, 'the client must have met the silent address').toBeGreaterThan(0);
  } finally {
    await Promise.all([first.close(), second.close()]);
  }
}

/** A client has no other settings than the folder from `fencepost deploy`, which has been moved and edited on Windows. */
export async function deployedFolder(cluster: ProcessCluster, { command }: Subject): Promise<void> {
  const [dir, moved] = [folderIn(cluster), join(folderIn(cluster), 'my app')];
  await fencepost([
    'deploy',
    'create',
    '--cluster',
    'shop',
    '--print-steps',
    '--dir',
    dir,
    '--node',
    `n1=${loopbackNetwork()}1`,
    '--client',
    'app=app/',
  ]).success();
  renameSync(join(dir, 'app'), moved);
  const path = join(moved, 'endpoints');
  const address = readFileSync(path, 'utf8').trim();
  writeFileSync(path, `\uFEFF${address}\r\n\r\n${address}, ${address}\r\n`);
  await using node = fencepost(['start', '--form', '--config', join(dir, 'n1/node.yaml')]);
  await node.until('a leader', () => node.output.includes('raising the cluster version'));
  // The variables of the file `env` override every file of a folder, so an empty one will do.
  const sourcing = ['sh', '-c', '. "$0/env" && exec env "$@"', moved, `FENCEPOST_CLIENT_DIR=${folderIn(cluster)}`];
  for (const [at, launcher] of [[], sourcing].entries()) {
    await using adapter = await Adapter.start([...launcher, ...command], [], { FENCEPOST_CLIENT_DIR: moved });
    await granted(adapter.send('acquire', { domain: `app/${at}`, ...HOUR }));
    const denied = await adapter.send('acquire', { domain: 'other/job', ...HOUR }).result();
    expect(denied).toMatchObject({ error: 'failed' });
  }
}

/** A client with an incomplete folder does not start. */
export async function incompleteFolder(cluster: ProcessCluster, { command }: Subject): Promise<void> {
  const complete = folderIn(cluster);
  writeFileSync(join(complete, 'ca.pem'), TEST_CA.cert);
  writeFileSync(join(complete, 'token'), newToken());
  writeFileSync(join(complete, 'endpoints'), cluster.node().clientAddress);
  const edited = (names: readonly string[], text?: string): string => {
    const copy = folderIn(cluster);
    cpSync(complete, copy, { recursive: true });
    for (const path of names.map((name) => join(copy, name)))
      if (text === undefined) rmSync(path);
      else writeFileSync(path, text);
    return copy;
  };
  for (const [folder, problem] of [
    ['', 'FENCEPOST_CLIENT_DIR is empty'],
    [join(complete, 'typo'), 'typo) cannot be read'],
    [edited(['endpoints']), 'run `fencepost deploy sync`'],
    [edited(['endpoints'], '\r\n'), 'lists no node'],
    [edited(['ca.pem']), '/ca.pem'],
    [edited(['token']), 'has neither "token" nor "client.pem"'],
    [edited(['client.pem'], TEST_CA.cert), '/client-key.pem'],
  ])
    await expect(Adapter.start(command, [], { FENCEPOST_CLIENT_DIR: folder })).rejects.toThrow(problem);
}
