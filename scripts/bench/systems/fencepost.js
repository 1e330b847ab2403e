/** Runs a build of Fencepost through its command and its public client only, so that any commit can be measured. */
import { createHash } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { configText, placeNodes } from '../../../dist/testing/processes/config.js';
import { importClient } from '../builds.js';
import { onCore } from '../cores.js';
import { nodeDriver } from '../load/drivers.js';
import { makeDirectory, until } from '../processes.js';
import { LOCAL } from '../setting.js';
import { Cluster, Server } from './cluster.js';

/** @typedef {import('../../../dist/client/index.js').Client} Client */

/**
 * @typedef {object} Setup
 * @property {number} [members]
 * @property {object} [settings] those of each node
 * @property {readonly string[]} [nodeFlags]
 * @property {boolean} [api]
 * @property {boolean} [monitoring] whether the nodes serve their metrics and probes
 * @property {import('../setting.js').Setting} [setting]
 * @property {readonly string[]} [bearerTokens] each is a principal that may do everything, and other callers are denied
 */

const SETTINGS = { cluster: 'bench', logLevel: 'error' };

export class Fencepost {
  /**
   * @param {string} name
   * @param {string} root the directory of a built package
   */
  constructor(name, root) {
    this.name = name;
    this.root = root;
    this.command = join(root, 'dist/cli/main.js');
    this.driver = nodeDriver(root);
  }

  /** @param {Setup} setup */
  async start({
    members = 3,
    settings = {},
    nodeFlags = [],
    api = false,
    monitoring = false,
    setting = LOCAL,
    bearerTokens,
  } = {}) {
    const home = makeDirectory();
    const nodes = await placeNodes(home, members);
    const { connect } = await importClient(this.root);
    const routed = await Promise.all(
      nodes.map(async (node) => ({ ...node, peerAddress: await setting.route(node.peerAddress) })),
    );
    const security = { ...tlsSettings(setting), ...(bearerTokens && { accessFile: writeAccess(home, bearerTokens) }) };
    const runtime = onCore(setting.serverCore, [process.execPath, ...nodeFlags]);
    const servers = [];
    for (const node of nodes) {
      const apiAddress = api ? node.apiAddress : undefined;
      const httpAddress = monitoring ? node.httpAddress : 'none';
      const config = configText(node, routed, { ...SETTINGS, httpAddress, ...security, ...settings, apiAddress });
      const server = await this.#startNode(node, config, runtime).expose(setting);
      server.apiEndpoint = apiAddress && (await setting.route(apiAddress));
      server.peerAddress = node.peerAddress;
      server.httpAddress = monitoring ? httpAddress : undefined;
      server.dataDir = node.dataDir;
      servers.push(server);
    }
    await Promise.all(servers.map((server) => server.untilListening()));
    const bearerToken = bearerTokens?.[0];
    const cluster = new FencepostCluster(home, servers, (options) =>
      connect({ ...options, ...(bearerToken && { bearerToken }) }),
    );
    await cluster.leader();
    return cluster;
  }

  /**
   * The IPC channel serves `memory-report.js`.
   * @param {import('../../../dist/testing/processes/config.js').NodePlace} node
   * @param {string} config
   * @param {readonly string[]} runtime the command that runs Node.js
   */
  #startNode({ clientAddress, dataDir }, config, runtime) {
    const file = `${dataDir}.json`;
    writeFileSync(file, config);
    const command = [...runtime, this.command, 'start', '--form', '--config', file];
    return new Server(clientAddress, command, ['ignore', 'ignore', 'ignore', 'ipc']);
  }
}

/** @param {import('../setting.js').Setting} setting */
function tlsSettings({ tls }) {
  if (tls === undefined) return {};
  const client = { clientCaFile: tls.caFile, clientCertFile: tls.certFile, clientKeyFile: tls.keyFile };
  return { ...client, peerCaFile: tls.caFile, peerCertFile: tls.certFile, peerKeyFile: tls.keyFile };
}

/**
 * Returns the path of a new access file.
 * @param {string} home
 * @param {readonly string[]} bearerTokens
 */
function writeAccess(home, bearerTokens) {
  const file = join(home, 'access.json');
  const principals = bearerTokens.map((token, at) => ({
    name: `team-${at}`,
    tokenHashes: [`sha256:${createHash('sha256').update(token).digest('hex')}`],
    operator: true,
  }));
  writeFileSync(file, JSON.stringify({ principals }));
  return file;
}

export class FencepostCluster extends Cluster {
  #connect;

  /**
   * @param {string} home
   * @param {Server[]} servers
   * @param {typeof import('../../../dist/client/index.js').connect} connect
   */
  constructor(home, servers, connect) {
    super(home, servers, async (server) => {
      const status = await this.#statusOf(server);
      if (status?.leader === undefined) return undefined;
      return status.role === 'leader' ? 'leader' : 'follower';
    });
    this.#connect = connect;
  }

  /** Waits until all nodes have applied the same revision. */
  async untilLevel() {
    await until('all nodes to apply the same revision', async () => {
      const statuses = await Promise.all(this.servers.map((server) => this.#statusOf(server)));
      return statuses.every((status) => status && status.appliedRevision === statuses[0]?.appliedRevision);
    });
  }

  /**
   * Runs `work` with a client in this process. The client is for administration, not for load.
   * @template T
   * @param {(client: Client) => Promise<T>} work
   * @param {readonly Server[]} servers
   */
  async withClient(work, servers = this.servers) {
    const tls = servers[0]?.tls;
    const client = this.#connect({ endpoints: servers.map(({ address }) => address), ...(tls && { tls }) });
    try {
      return await work(client);
    } finally {
      await client.close();
    }
  }

  /** @param {Server} server */
  async #statusOf(server) {
    const [node] = await this.withClient((client) => client.status(), [server]);
    return node?.type === 'answered' ? node.status : undefined;
  }
}
