/** The demo's cluster: three real nodes on loopback with their data in a temporary directory. */
import { performance } from 'node:perf_hooks';
import { setTimeout as pause } from 'node:timers/promises';
import { connect } from 'fencepost';
import { configureNodes } from '../nodes.js';
import { startNode } from './processes.js';

const NODES = ['n1', 'n2', 'n3'];
const LEADER_MS = 60_000;

/**
 * Bootstraps a cluster and waits for its leader.
 * @param {string} directory
 */
export async function startCluster(directory) {
  const configured = await configureNodes(directory, NODES, { cluster: 'demo', form: true });
  const endpoints = configured.map(({ clientAddress }) => clientAddress);
  const nodes = new Map(configured.map(({ name, file }) => [name, startNode(file)]));
  const client = connect({ endpoints, holder: 'demo' });

  /** Waits for a leader and returns its name. */
  const leader = async () => {
    const giveUpAt = performance.now() + LEADER_MS;
    while (performance.now() < giveUpAt) {
      for (const one of await client.status())
        if (one.type === 'answered' && one.status.role === 'leader') return String(one.status.node);
      await pause(50);
    }
    throw new Error(`no leader within ${LEADER_MS} ms`);
  };

  return {
    endpoints,
    client,
    leader,
    /** Kills the leader with SIGKILL and returns its name. */
    async killLeader() {
      const name = await leader();
      const node = nodes.get(name);
      await new Promise((resolve) => {
        node?.once('exit', resolve);
        node?.kill('SIGKILL');
      });
      return name;
    },
    /**
     * Starts a killed node again, with its data.
     * @param {string} name
     */
    restart(name) {
      for (const node of configured) if (node.name === name) nodes.set(name, startNode(node.file));
    },
  };
}
