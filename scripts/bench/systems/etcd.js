/** Three members of etcd, with its default timeouts. */
import { connect, createServer } from 'node:net';
import { join } from 'node:path';
import { freePorts } from '../../../dist/testing/processes/ports.js';
import { makeDirectory, versionOf } from '../processes.js';
import { Cluster, Server } from './cluster.js';

const PROGRAM = process.env['ETCD_BIN'] || 'etcd';

export const etcd = {
  name: 'etcd',
  version: () => versionOf([PROGRAM, '--version'], `${PROGRAM} is missing (put etcd on the path, or set ETCD_BIN)`),

  start: async () => start(await freePorts(6), 3),

  /** Starts a cluster whose members reach each other through proxies, so that one can be partitioned. */
  async startBehindProxies() {
    const ports = await freePorts(9);
    /** @type {number | undefined} the advertised port of the partitioned member */
    let isolated;
    for (const at of [0, 1, 2]) proxy(Number(ports[6 + at]), Number(ports[3 + at]), (port) => port === isolated);
    const cluster = await start(ports, 6);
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
 * @param {readonly number[]} ports three for clients, and three for peers
 * @param {number} advertised the index of the three ports that peers connect to
 */
async function start(ports, advertised) {
  const home = makeDirectory();
  const members = [0, 1, 2].map((at) => ({
    name: `e${at}`,
    address: `127.0.0.1:${ports[at]}`,
    listenUrl: `http://127.0.0.1:${ports[3 + at]}`,
    peerUrl: `http://127.0.0.1:${ports[advertised + at]}`,
  }));
  const servers = members.map(
    ({ name, address, listenUrl, peerUrl }) =>
      new Server(address, [
        PROGRAM,
        `--name=${name}`,
        `--data-dir=${join(home, name)}`,
        `--listen-client-urls=http://${address}`,
        `--advertise-client-urls=http://${address}`,
        `--listen-peer-urls=${listenUrl}`,
        `--initial-advertise-peer-urls=${peerUrl}`,
        `--initial-cluster=${members.map((member) => `${member.name}=${member.peerUrl}`).join()}`,
      ]),
  );
  const cluster = new Cluster(home, servers, roleOf);
  await cluster.leader();
  return cluster;
}

/** @param {Server} server */
async function roleOf({ address }) {
  const request = { method: 'POST', body: '{}', signal: AbortSignal.timeout(2_000) };
  const response = await fetch(`http://${address}/v3/maintenance/status`, request);
  const { header, leader } = /** @type {{ header: { member_id: string }, leader?: string }} */ (await response.json());
  if (leader === undefined) return undefined;
  return leader === header.member_id ? 'leader' : 'follower';
}
