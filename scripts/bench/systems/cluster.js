/** The server processes of one system on loopback, with their data in a temporary directory. */
import { once } from 'node:events';
import { connect } from 'node:net';
import { killProcess, removeDirectory, startProcess, until } from '../processes.js';

/** @typedef {import('../setting.js').Setting} Setting */

/**
 * A system under test.
 * @typedef {object} System
 * @property {string} name
 * @property {import('../load/drivers.js').Driver} driver
 * @property {(setup?: { setting?: Setting, bearerTokens?: readonly string[] }) => Promise<Cluster>} start starts a
 *   cluster and waits for its leader; only Fencepost uses the tokens
 * @property {import('../load/drivers.js').Driver} [primer] a faster client of the same cluster, for the long warm-up
 */

export class Server {
  #command;
  #stdio;
  /** @type {string | undefined} what clients dial for a Fencepost node's JSON API, if that is on */
  apiEndpoint;
  /** @type {string | undefined} where a Fencepost node listens for its peers */
  peerAddress;
  /** @type {string | undefined} where a Fencepost node serves its metrics and probes, if it does */
  httpAddress;
  /** @type {string | undefined} the data directory */
  dataDir;
  /** @type {Setting['tls']} the credentials of its clients */
  tls;

  /**
   * Starts the process.
   * @param {string} address a client address without delay, for administration
   * @param {readonly string[]} command
   * @param {import('node:child_process').StdioOptions} stdio
   */
  constructor(address, command, stdio = 'ignore') {
    this.address = address;
    /** What the clients under test dial. */
    this.endpoint = address;
    this.#command = command;
    this.#stdio = stdio;
    this.child = startProcess(command, stdio);
  }

  /**
   * Sends the clients under test through the network of a setting.
   * @param {Setting} setting
   * @param {string} secureAddress where the server listens with TLS
   */
  async expose({ route, tls }, secureAddress = this.address) {
    this.tls = tls;
    this.endpoint = await route(tls ? secureAddress : this.address);
    return this;
  }

  /** Starts the server again on its data, after a kill if it still runs. */
  async restart() {
    await killProcess(this.child);
    this.child = startProcess(this.#command, this.#stdio);
  }

  /**
   * Restarts the server with this group id, by which a firewall can tell its sockets. Needs root.
   * @param {number} group
   */
  async restartInGroup(group) {
    this.#command = ['setpriv', `--regid=${group}`, '--keep-groups', ...this.#command];
    await this.restart();
  }

  /**
   * Opens a TCP connection to the client address.
   * @returns {Promise<import('node:net').Socket>}
   */
  async dial() {
    const { hostname, port } = new URL(`tcp://${this.address}`);
    const socket = connect(Number(port), hostname);
    socket.setTimeout(2_000, () => socket.destroy(new Error(`${this.address} did not respond`)));
    await once(socket, 'connect');
    return socket;
  }

  async untilListening() {
    (await until(`a server at ${this.address}`, () => this.dial())).destroy();
  }
}

export class Cluster {
  #roleOf;

  /**
   * @param {string} home
   * @param {Server[]} servers
   * @param {(server: Server) => Promise<'leader' | 'follower' | undefined>} roleOf undefined while it knows no leader
   */
  constructor(home, servers, roleOf) {
    this.home = home;
    this.servers = servers;
    this.#roleOf = roleOf;
  }

  /** Waits until one server leads and all others follow, and returns the leader. */
  leader() {
    return until('a leader that all servers follow', async () => {
      const roles = await Promise.all(this.servers.map(this.#roleOf));
      const leaders = this.servers.filter((_, at) => roles[at] === 'leader');
      return !roles.includes(undefined) && leaders.length === 1 && leaders[0];
    });
  }

  async stop() {
    await Promise.all(this.servers.map(({ child }) => killProcess(child)));
    removeDirectory(this.home);
  }
}
