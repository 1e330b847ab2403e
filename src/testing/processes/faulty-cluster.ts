/** The cluster behind `fencepost dev --control`: node processes that can be killed, paused and partitioned. */
import { once } from 'node:events';
import { type IncomingMessage, request } from 'node:http';
import { json } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { TEST_CLUSTER } from '../supersede.js';
import { Link } from './link.js';
import { type LeaderView, NodeProcesses, type ProcessNode } from './nodes.js';
import { freePort } from './ports.js';

/** The limit of a wait for a leader or a starting node, in milliseconds. It allows for a very busy machine. */
const WAIT_MS = 60_000;
const POLL_MS = 25;
const STATUS_MS = 2_000;

/** Callers must let one method finish before they call the next. */
export class FaultyCluster extends NodeProcesses {
  readonly #links: { readonly from: ProcessNode; readonly to: ProcessNode; readonly link: Link }[] = [];
  readonly #paused = new Set<ProcessNode>();
  readonly #stop: AbortSignal;
  /** One side of the partition. Empty while the network is whole. */
  #isolated: readonly ProcessNode[] = [];

  /** `stop` ends every wait. */
  constructor(stop: AbortSignal) {
    super({ cluster: TEST_CLUSTER, logLevel: 'error' });
    this.#stop = stop;
  }

  /** Starts `count` nodes, and waits until all know the leader. */
  async bootstrap(count: number): Promise<void> {
    await this.place(count);
    for (const from of this.nodes) {
      const members = this.nodes.map(async (to) => ({ nodeId: to.name, peerAddress: await this.#route(from, to) }));
      await this.configure(from, { members: await Promise.all(members) });
      this.start(from, '--form');
    }
    await this.#until('the first leader', this.nodes, () => this.leader(this.nodes, count));
  }

  /** Uses the JSON API, because loading gRPC would delay the start. */
  async status({ apiAddress }: ProcessNode): Promise<LeaderView> {
    const call = request(`http://${apiAddress}/fencepost.v1.ClusterService/GetStatus`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      // The global agent may use a proxy.
      agent: false,
      signal: AbortSignal.timeout(STATUS_MS),
    });
    call.on('error', () => undefined).end('{}');
    const [response] = (await once(call, 'response')) as [IncomingMessage];
    const { leaderId } = (await json(response)) as { readonly leaderId?: string };
    return { leader: leaderId };
  }

  /** Waits for the leader of the nodes that can have one. A paused or isolated leader thus never counts. */
  untilLeader(): Promise<ProcessNode> {
    const active = this.nodes.filter((node) => node.child !== undefined && !this.#paused.has(node));
    const sides = [true, false].map((side) => active.filter((node) => this.#isolated.includes(node) === side));
    const quorum = sides.find((side) => side.length >= this.majority);
    if (quorum === undefined)
      throw new Error(
        `a leader needs ${this.majority} of ${this.nodes.length} nodes that run and reach each other. ` +
          'Restart or resume a node, or heal the partition.',
      );
    return this.#until('a leader', quorum, () => this.leader(quorum));
  }

  /** The links to a dead node close first. A follower campaigns early only if its leader's port refuses connections. */
  override async kill(...nodes: ProcessNode[]): Promise<void> {
    for (const { to, link } of this.#links) if (nodes.includes(to)) link.close();
    await super.kill(...nodes);
  }

  /** Starts a node again on its data, after a kill if it still runs, and waits until it responds. */
  async restart(node: ProcessNode): Promise<void> {
    await this.kill(node);
    this.#paused.delete(node);
    for (const { to, link } of this.#links) if (to === node) await link.open();
    this.start(node);
    await this.#until(`the start of ${node.name}`, [node], () => this.status(node).catch(() => undefined));
  }

  setPaused(node: ProcessNode, paused: boolean): void {
    if (process.platform === 'win32') throw new Error('Windows cannot pause a process. Use a partition.');
    if (node.child === undefined) throw new Error(`${node.name} is not running. Restart it first.`);
    this.signal(node, paused ? 'SIGSTOP' : 'SIGCONT');
    if (paused) this.#paused.add(node);
    else this.#paused.delete(node);
  }

  /** Separates `isolated` from the other nodes, in place of any earlier partition. An empty list heals the network. */
  partition(isolated: readonly ProcessNode[]): void {
    this.#isolated = isolated;
    for (const { from, to, link } of this.#links) link.setBlocked(isolated.includes(from) !== isolated.includes(to));
  }

  override async [Symbol.asyncDispose](): Promise<void> {
    for (const { link } of this.#links) link.close();
    await super[Symbol.asyncDispose]();
  }

  /** Returns the address at which `from` reaches `to`. */
  async #route(from: ProcessNode, to: ProcessNode): Promise<string> {
    if (from === to) return to.peerAddress;
    const port = await freePort();
    const link = new Link(port, to.peerAddress);
    this.#links.push({ from, to, link });
    await link.open();
    return `127.0.0.1:${port}`;
  }

  /** Polls for a value. Fails at once if one of `needed` exits. */
  async #until<T>(what: string, needed: readonly ProcessNode[], poll: () => Promise<T | undefined>): Promise<T> {
    const deadline = performance.now() + WAIT_MS;
    while (performance.now() < deadline) {
      const value = await poll();
      if (value !== undefined) return value;
      const dead = needed.find((node) => node.child === undefined);
      if (dead !== undefined) throw new Error(`${dead.name} exited with ${await dead.exited}:\n${dead.log}`);
      await sleep(POLL_MS, undefined, { signal: this.#stop });
    }
    throw new Error(`waited ${WAIT_MS / 1_000} s for ${what}. The machine may be overloaded.\n${this.logs()}`);
  }
}
