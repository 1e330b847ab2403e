/** Three servers of Debian's ZooKeeper, with the timeouts of its sample configuration. */
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { freePorts } from '../../../dist/testing/processes/ports.js';
import { makeDirectory, versionOf } from '../processes.js';
import { Cluster, Server } from './cluster.js';

const JAR = '/usr/share/java/zookeeper.jar';
/** A killed JVM would leave its performance counters behind in the system's temporary directory. */
const JAVA = ['java', '-XX:-UsePerfData', '-cp', JAR];
const SERVER = 'org.apache.zookeeper.server.quorum.QuorumPeerMain';
const IDS = [1, 2, 3];

export const zookeeper = {
  name: 'zookeeper',
  version: () =>
    versionOf([...JAVA, 'org.apache.zookeeper.Version'], 'ZooKeeper is missing (apt-get install zookeeper)'),

  async start() {
    const home = makeDirectory();
    const ports = await freePorts(3 * IDS.length);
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
        `clientPort=${ports[3 * at]}`,
        ...IDS.map((other, row) => `server.${other}=127.0.0.1:${ports[3 * row + 1]}:${ports[3 * row + 2]}`),
      ];
      await mkdir(dataDir);
      await writeFile(join(dataDir, 'myid'), String(id));
      await writeFile(file, settings.join('\n'));
      servers.push(new Server(`127.0.0.1:${ports[3 * at]}`, [...JAVA, SERVER, file]));
    }
    const cluster = new Cluster(home, servers, roleOf);
    await cluster.leader();
    return cluster;
  },
};

/** @param {Server} server */
async function roleOf(server) {
  const socket = await server.dial();
  socket.write('srvr');
  const mode = /^Mode: (\w+)/m.exec(await text(socket))?.[1];
  return mode === 'leader' || mode === 'follower' ? mode : undefined;
}
