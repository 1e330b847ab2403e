/** Three servers of Debian's ZooKeeper, with the timeouts of its sample configuration. */
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { freePorts } from '../../../dist/testing/processes/ports.js';
import { onCore } from '../cores.js';
import { makeDirectory, versionOf } from '../processes.js';
import { LOCAL, portOf } from '../setting.js';
import { Cluster, Server } from './cluster.js';

/** The manifest of the first jar omits the others, which TLS needs. */
const JARS = ['zookeeper', 'netty-codec', 'netty-resolver', 'netty-transport-native-unix-common'];
/** A killed JVM would leave its performance counters behind in the system's temporary directory. */
const JAVA = ['java', '-XX:-UsePerfData', '-cp', JARS.map((name) => `/usr/share/java/${name}.jar`).join(':')];
const SERVER = 'org.apache.zookeeper.server.quorum.QuorumPeerMain';
const IDS = [1, 2, 3];

export const zookeeper = {
  name: 'zookeeper',
  version: () =>
    versionOf([...JAVA, 'org.apache.zookeeper.Version'], 'ZooKeeper is missing (apt-get install zookeeper)'),

  async start({ setting = LOCAL } = {}) {
    const home = makeDirectory();
    const ports = await freePorts(4 * IDS.length);
    const routed = await Promise.all(ports.map(async (port) => portOf(await setting.route(`127.0.0.1:${port}`))));
    const servers = [];
    for (const [at, id] of IDS.entries()) {
      const dataDir = join(home, `z${id}`);
      const file = join(home, `z${id}.cfg`);
      const settings = [
        'tickTime=2000',
        'initLimit=10',
        'syncLimit=5',
        // All clients come from one address, for which the default limit is 60.
        'maxClientCnxns=0',
        'admin.enableServer=false',
        `dataDir=${dataDir}`,
        'clientPortAddress=127.0.0.1',
        `clientPort=${ports[4 * at]}`,
        ...IDS.map(
          (other, row) =>
            `server.${other}=127.0.0.1:${(other === id ? ports : routed)[4 * row + 1]}:${ports[4 * row + 2]}`,
        ),
        ...(setting.tls ? tlsSettings(setting.tls, Number(ports[4 * at + 3])) : []),
      ];
      await mkdir(dataDir);
      await writeFile(join(dataDir, 'myid'), String(id));
      await writeFile(file, settings.join('\n'));
      const server = new Server(`127.0.0.1:${ports[4 * at]}`, onCore(setting.serverCore, [...JAVA, SERVER, file]));
      server.dataDir = dataDir;
      servers.push(await server.expose(setting, `127.0.0.1:${ports[4 * at + 3]}`));
    }
    const cluster = new Cluster(home, servers, roleOf);
    await cluster.leader();
    return cluster;
  },
};

/**
 * ZooKeeper requires client certificates by default.
 * @param {import('../setting.js').Tls} tls
 * @param {number} port
 */
function tlsSettings({ caFile, keyFile }, port) {
  return [
    'serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory',
    'secureClientPortAddress=127.0.0.1',
    `secureClientPort=${port}`,
    'sslQuorum=true',
    ...['ssl', 'ssl.quorum'].flatMap((side) => [
      `${side}.keyStore.location=${keyFile}`,
      `${side}.trustStore.location=${caFile}`,
    ]),
  ];
}

/** @param {Server} server */
async function roleOf(server) {
  const socket = await server.dial();
  socket.write('srvr');
  const mode = /^Mode: (\w+)/m.exec(await text(socket))?.[1];
  return mode === 'leader' || mode === 'follower' ? mode : undefined;
}
