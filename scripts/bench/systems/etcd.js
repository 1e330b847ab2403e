/** Three members of etcd, with its default timeouts. */
import { spawnSync } from 'node:child_process';
import { connect, createServer } from 'node:net';
import { join } from 'node:path';
import { freePorts } from '../../../dist/testing/processes/ports.js';
import { onCore } from '../cores.js';
import { makeDirectory, versionOf } from '../processes.js';
import { LOCAL, portOf } from '../setting.js';
import { Cluster, Server } from './cluster.js';

const PROGRAM = process.env['ETCD_BIN'] || 'etcd';

export const etcd = {
  name: 'etcd',
  version: () => versionOf([PROGRAM, '--version'], `${PROGRAM} is missing (put etcd on the path, or set ETCD_BIN)`),

  async start({ setting = LOCAL } = {}) {
    const ports = await freePorts(6);
    for (const port of ports.slice(3)) ports.push(portOf(await setting.route(`127.0.0.1:${port}`)));
    return start(ports, setting);
  },

  /** Starts a cluster whose members reach each other through proxies, so that one can be partitioned. */
  async startBehindProxies() {
    const ports = await freePorts(9);
    /** @type {number | undefined} the advertised port of the partitioned member */
    let isolated;
    for (const at of [0, 1, 2]) proxy(Number(ports[6 + at]), Number(ports[3 + at]), (port) => port === isolated);
    const cluster = await start(ports, LOCAL);
    const isolate = (/** @type {Server} */ server) => void (isolated = ports[6 + cluster.servers.indexOf(server)]);
    return Object.assign(cluster, { isolate });
  },
};

/**
 * Forwards `port` to `target`, but drops the bytes from and to an isolated member. A request names its sender.
 * @param {number} port
 * @param {number} target
 * @param {(port: number) => boolean} isIsolated
 */
function proxy(port, target, isIsolated) {
  const server = createServer({ noDelay: true }, (near) => {
    const far = connect({ host: '127.0.0.1', port: target, noDelay: true });
    let sender = 0;
    near.on('data', (bytes) => (sender ||= Number(/^x-peerurls: .*:(\d+)/im.exec(String(bytes))?.[1] ?? 0)));
    for (const [from, to] of /** @type {const} */ ([
      [near, far],
      [far, near],
    ])) {
      from.on('data', (bytes) => isIsolated(port) || isIsolated(sender) || to.write(bytes));
      from.on('error', () => undefined).on('close', () => to.destroy());
    }
  });
  server.listen(port, '127.0.0.1').unref();
}

/**
 * @param {readonly number[]} ports three for clients, three for peers, and the three that peers dial
 * @param {import('../setting.js').Setting} setting
 */
async function start(ports, setting) {
  const home = makeDirectory();
  const { tls } = setting;
  const peerUrl = (/** @type {number} */ at) => `${tls ? 'https' : 'http'}://127.0.0.1:${ports[at]}`;
  const servers = [];
  for (const [at, securePort] of (await freePorts(3)).entries()) {
    const [address, secureAddress] = [`127.0.0.1:${ports[at]}`, `127.0.0.1:${securePort}`];
    const dataDir = join(home, `e${at}`);
    const command = onCore(setting.serverCore, [
      PROGRAM,
      `--name=e${at}`,
      `--data-dir=${dataDir}`,
      ...(tls ? tlsFlags(tls, address, secureAddress) : [`--listen-client-urls=http://${address}`]),
      `--advertise-client-urls=http://${address}`,
      `--listen-peer-urls=${peerUrl(3 + at)}`,
      `--initial-advertise-peer-urls=${peerUrl(6 + at)}`,
      `--initial-cluster=${[0, 1, 2].map((other) => `e${other}=${peerUrl(6 + other)}`).join()}`,
    ]);
    const server = new Server(address, command);
    server.dataDir = dataDir;
    servers.push(await server.expose(setting, secureAddress));
  }
  const cluster = new Cluster(home, servers, roleOf);
  await cluster.leader();
  return cluster;
}

/**
 * A port with TLS that also serves HTTP sends gRPC through Go's slower HTTP server, so etcd recommends a port for each.
 * @param {import('../setting.js').Tls} tls
 * @param {string} address
 * @param {string} secureAddress
 */
function tlsFlags({ caFile, certFile, keyFile }, address, secureAddress) {
  const flags = ['client-cert-auth', `trusted-ca-file=${caFile}`, `cert-file=${certFile}`, `key-file=${keyFile}`];
  // Releases before 3.4.25 have only the shared port.
  const canSplit = spawnSync(PROGRAM, ['--help'], { encoding: 'utf8' }).output.join().includes('client-http-urls');
  const listeners = canSplit
    ? [`--listen-client-urls=https://${secureAddress}`, `--listen-client-http-urls=http://${address}`]
    : [`--listen-client-urls=https://${secureAddress},http://${address}`];
  return [...listeners, ...flags.flatMap((flag) => [`--${flag}`, `--peer-${flag}`])];
}

/** @param {Server} server */
async function roleOf({ address }) {
  const metrics = await (await fetch(`http://${address}/metrics`, { signal: AbortSignal.timeout(2_000) })).text();
  if (!/^etcd_server_has_leader 1/m.test(metrics)) return undefined;
  return /^etcd_server_is_leader 1/m.test(metrics) ? 'leader' : 'follower';
}
