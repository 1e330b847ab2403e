/**
 * A cluster with its own load process. Both keep running through all turns of a workload, so their code stays warm. A
 * pause would cause an election, after which V8 compiles the nodes' code again.
 */
import { Load } from './load/load.js';
import { cpuMeter } from './usage.js';

/** @typedef {import('./systems/cluster.js').Cluster} Cluster */
/** @typedef {import('./systems/cluster.js').Server} Server */

export const WIDE = 256;

export class Rig {
  /** @type {Server | undefined} */
  #leader;
  #clients = 1;

  /**
   * @param {import('./systems/cluster.js').System} system
   * @param {Cluster} cluster
   */
  constructor(system, cluster) {
    this.name = system.name;
    this.system = system;
    this.cluster = cluster;
    this.load = new Load(system.driver);
  }

  /**
   * Connects the load. A single client gets only the leader's address. Several clients get all addresses, and choose
   * among them as their library does by default.
   */
  async connect(clients = 1) {
    this.#leader = await this.cluster.leader();
    this.#clients = clients;
    await this.load.connect(clients === 1 ? this.#leader : this.cluster.servers, clients);
  }

  async disconnect() {
    await this.load.run('disconnect');
    if ((await this.cluster.leader()) !== this.#leader)
      console.log(`Note: ${this.name} changed its leader under load.`);
  }

  /**
   * Runs `work` with the load connected.
   * @template T
   * @param {() => Promise<T>} work
   */
  async connected(work, clients = 1) {
    await this.connect(clients);
    return work().finally(() => this.disconnect());
  }

  /**
   * Warms the cluster up by count, not by time, so that a slow system gets as warm as a fast one.
   * @param {number} count the number of cycles
   */
  async warmUp(count) {
    const load = this.system.primer ? new Load(this.system.primer) : this.load;
    await load.connect(await this.cluster.leader());
    await load.run('closedLoop', { inFlight: WIDE, count });
    await (load === this.load ? load.run('disconnect') : load.kill());
  }

  /**
   * Measures a closed loop. A tenth of its time runs unmeasured first, because the cluster has been idle.
   * @param {{ inFlight: number, ms: number, contended?: boolean }} load
   */
  async closedLoop(load) {
    // A client needs a few cycles to connect and to find its node.
    await this.load.run('closedLoop', { inFlight: 1, count: 3 * this.#clients });
    await this.load.run('closedLoop', { ...load, ms: load.ms / 10 });
    const cpu = this.cpuMeter();
    const { cycles, ms, p50, p99 } = await this.load.run('closedLoop', load);
    return { 'cycles/s': (cycles / ms) * 1_000, 'p50 ms': p50, 'p99 ms': p99, ...cpu(cycles) };
  }

  /** Starts to count CPU time. The returned function divides the time since then by a number of operations. */
  cpuMeter() {
    const nodes = this.cluster.servers.map(({ child }) => cpuMeter(child.pid));
    const leader = cpuMeter(this.#leader?.child.pid);
    const client = cpuMeter(this.load.child.pid);
    return (/** @type {number} */ count) => ({
      'nodes µs': nodes.reduce((sum, used) => sum + used(), 0) / count,
      'leader µs': leader() / count,
      'client µs': client() / count,
    });
  }

  async stop() {
    await this.load.kill();
    await this.cluster.stop();
  }
}
