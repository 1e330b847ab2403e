/** One Redis that syncs every write. It has no replica, so it shows what a lock costs without consensus. */
import { freePorts } from '../../../dist/testing/processes/ports.js';
import { makeDirectory, versionOf } from '../processes.js';
import { LOCAL } from '../setting.js';
import { Cluster, Server } from './cluster.js';

export const redis = {
  name: 'redis',
  version: () => versionOf(['redis-server', '--version'], 'Redis is missing (apt-get install redis-server)'),

  async start({ setting = LOCAL } = {}) {
    const home = makeDirectory();
    const [port, securePort] = await freePorts(2);
    const place = ['--bind', '127.0.0.1', '--port', String(port), '--dir', home];
    const durability = ['--appendonly', 'yes', '--appendfsync', 'always', '--save', ''];
    const { tls } = setting;
    if (tls) {
      place.push('--tls-port', String(securePort), '--tls-ca-cert-file', tls.caFile);
      place.push('--tls-cert-file', tls.certFile, '--tls-key-file', tls.keyFile);
    }
    const server = new Server(`127.0.0.1:${port}`, ['redis-server', ...place, ...durability]);
    await server.expose(setting, `127.0.0.1:${securePort}`);
    await server.untilListening();
    return new Cluster(home, [server], async () => 'leader');
  },
};
