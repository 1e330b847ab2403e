/** Real nodes whose data directories become a fixture, or come from one. */
import { cp } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { type ServiceError, status as grpcStatus } from '@grpc/grpc-js';
import type { ProcessNode } from '../../../src/testing/processes/nodes.js';
import { freePort } from '../../../src/testing/processes/ports.js';
import { ProcessCluster } from '../../support/processes/cluster.js';
import { until } from '../../support/until.js';
import { type AcquireRequest, type AcquireResponse, ApiClient, type Status } from './api-client.js';
import type { Build } from './build.js';
import type { NodeState } from './manifest.js';

/** The name of the cluster in every fixture. */
export const CLUSTER = 'compat';
/** The members whose directories a fixture holds. */
export const MEMBERS = ['n1', 'n2', 'n3'] as const;

/** The address under which the cluster knows a member. Nothing listens there: redirect.mjs supplies the real port. */
export function storedAddress(name: string): string {
  return `127.0.0.1:${17_200 + Number(name.slice(1))}`;
}

/** Four nodes of one build, n1 to n4. None runs until it is started. Use with `await using`. */
export class FixtureCluster implements AsyncDisposable {
  readonly #build: Build;
  readonly #processes: ProcessCluster;
  readonly #environment: Record<string, Record<string, string>>;
  readonly #clients = new Map<string, ApiClient>();
  #disposed = false;

  private constructor(build: Build, processes: ProcessCluster, environment: Record<string, Record<string, string>>) {
    this.#build = build;
    this.#processes = processes;
    this.#environment = environment;
  }

  /** With `fixture`, the members get copies of the data directories in that folder. */
  static async create(build: Build, fixture?: string): Promise<FixtureCluster> {
    const environment = {};
    const processes = await ProcessCluster.create({ nodes: 4, package: build.root, environment });
    const cluster = new FixtureCluster(build, processes, environment);
    if (fixture !== undefined) {
      for (const name of MEMBERS) await cp(join(fixture, name), cluster.dataDir(name), { recursive: true });
    }
    return cluster;
  }

  /**
   * Starts nodes and waits until they respond. Unless they `bootstrap`, each is configured with its own address only,
   * so its peers' addresses must come from its data directory. `isolated` nodes cannot reach each other.
   */
  async start(names: readonly string[], { bootstrap = false, isolated = false } = {}): Promise<void> {
    const redirect = pathToFileURL(join(import.meta.dirname, 'redirect.mjs'));
    for (const { name, peerAddress } of this.#processes.nodes) {
      redirect.searchParams.set(portOf(storedAddress(name)), isolated ? String(await freePort()) : portOf(peerAddress));
    }
    // A floor ahead of the clock gives the cluster a lead.
    const floor = bootstrap && { floor: String((Date.now() + 3_600_000) * 1_000) };
    for (const name of names) {
      const members = (bootstrap ? names : [name]).map((nodeId) => ({ nodeId, peerAddress: storedAddress(nodeId) }));
      await this.#processes.configure(this.#node(name), { cluster: CLUSTER, members, form: bootstrap, ...floor });
      this.#environment[name] = { NODE_OPTIONS: `--import=${redirect.href}` };
      this.#processes.start(this.#node(name));
    }
    for (const name of names) await this.untilStatus(name, 'a response', () => true);
  }

  /** Sends a signal to every running node. */
  signal(signal: NodeJS.Signals): void {
    for (const node of this.#processes.nodes) this.#processes.signal(node, signal);
  }

  async kill(): Promise<void> {
    await this.#processes.kill(...this.#processes.nodes);
  }

  dataDir(name: string): string {
    return this.#node(name).dataDir;
  }

  api(name: string): ApiClient {
    const client = this.#clients.get(name) ?? new ApiClient(this.#build, this.#node(name).clientAddress);
    this.#clients.set(name, client);
    return client;
  }

  /** Waits for a status that satisfies `condition`. Fails at once, with the logs, when a started node exits. */
  async untilStatus(name: string, what: string, condition: (status: Status) => boolean): Promise<void> {
    const node = this.#node(name);
    const reached = async (): Promise<boolean> => {
      const status = await Promise.race([this.available(() => this.api(name).call('GetStatus')), node.exited]);
      if (typeof status !== 'object') throw new Error(`${name} exited with ${status}\n${this.#processes.logs()}`);
      return condition(status);
    };
    await until(`${what} at ${name}`, reached, { more: () => this.#processes.logs() });
  }

  /** Sends a call again while the cluster is unavailable, as lease.proto tells clients to. Elections cause that. */
  async available<T>(send: () => Promise<T>): Promise<T> {
    const end = Date.now() + 60_000;
    for (;;) {
      try {
        return await send();
      } catch (error) {
        if ((error as ServiceError).code !== grpcStatus.UNAVAILABLE || this.#disposed) throw error;
        if (Date.now() > end) throw new Error(`no leader\n${this.#processes.logs()}`, { cause: error });
        await sleep(20);
      }
    }
  }

  /** Repeats a request at n1 for as long as it is queued. The leader drops a waiter that stops asking. */
  async acquire(request: AcquireRequest): Promise<AcquireResponse> {
    for (;;) {
      const response = await this.available(() => this.api('n1').call('Acquire', request));
      if (response.queued === undefined) return response;
    }
  }

  /** What one node has applied. The reads are local, so they need no leader. */
  async state(name: string): Promise<NodeState> {
    const api = this.api(name);
    const freshness = 'FRESHNESS_LOCAL';
    const { cluster, incarnation, base, limits, members } = await api.call('GetStatus');
    const { domains: listed } = await api.call('List', { freshness });
    const domains = await Promise.all(listed.map((each) => api.call('Get', { domain: each.name, freshness })));
    return {
      cluster,
      incarnation,
      base,
      limits,
      members: members.map(({ nodeId, peerAddress, voter, directoryId }) => ({
        nodeId,
        peerAddress,
        voter,
        directoryId,
      })),
      // Only the leader's memory has the status of a lifeline.
      domains: domains.map(({ domain }) => ({
        name: domain.name,
        lease: domain.lease && { ...domain.lease, lifeline: null },
        waiters: domain.waiters,
      })),
    };
  }

  /** The hash of what one node has applied, in hex. */
  async stateHash(name: string): Promise<string> {
    const { hash } = await this.api(name).call('GetStateHash');
    return hash.toString('hex');
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#disposed = true;
    for (const client of this.#clients.values()) client.close();
    await this.#processes[Symbol.asyncDispose]();
  }

  #node(name: string): ProcessNode {
    const node = this.#processes.nodes.find((each) => each.name === name);
    if (node === undefined) throw new Error(`there is no node ${name}`);
    return node;
  }
}

function portOf(address: string): string {
  return address.slice(address.lastIndexOf(':') + 1);
}
