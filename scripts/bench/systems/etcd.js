/** Three members of etcd, with its default timeouts. */
import { join } from 'node:path';
import { freePorts } from '../../../dist/testing/processes/ports.js';
import { makeDirectory, versionOf } from '../processes.js';
import { Cluster, Server } from './cluster.js';

const PROGRAM = process.env['ETCD_BIN'] || 'etcd';

export const etcd = {
  name: 'etcd',
  version: () => versionOf([PROGRAM, '--version'], `${PROGRAM} is missing (put etcd on the path, or set ETCD_BIN)`),

  async start() {
    const home = makeDirectory();
    const ports = await freePorts(6);
    const members = [0, 1, 2].map((at) => ({
      name: `e${at}`,
      address: `127.0.0.1:${ports[at]}`,
      peerUrl: `http://127.0.0.1:${ports[3 + at]}`,
    }));
    const servers = members.map(
      ({ name, address, peerUrl }) =>
        new Server(address, [
          PROGRAM,
          `--name=${name}`,
          `--data-dir=${join(home, name)}`,
          `--listen-client-urls=http://${address}`,
          `--advertise-client-urls=http://${address}`,
          `--listen-peer-urls=${peerUrl}`,
          `--initial-advertise-peer-urls=${peerUrl}`,
          `--initial-cluster=${members.map((member) => `${member.name}=${member.peerUrl}`).join()}`,
        ]),
    );
    const cluster = new Cluster(home, servers, roleOf);
    await cluster.leader();
    return cluster;
  },
};

/** @param {Server} server */
async function roleOf({ address }) {
  const request = { method: 'POST', body: '{}', signal: AbortSignal.timeout(2_000) };
  const response = await fetch(`http://${address}/v3/maintenance/status`, request);
  const { header, leader } = /** @type {{ header: { member_id: string }, leader?: string }} */ (await response.json());
  if (leader === undefined) return undefined;
  return leader === header.member_id ? 'leader' : 'follower';
}
