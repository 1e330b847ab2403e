/** The handle of a running cluster. */
import { inspect } from 'node:util';
import {
  AbstractStartedContainer,
  getContainerRuntimeClient,
  type RestartOptions,
  type StartedNetwork,
  type StartedTestContainer,
  type StopOptions,
  type StoppedTestContainer,
} from 'testcontainers';
import { errorMessage } from '../../base/error-message.js';
import { type Nodes, untilLeader, untilRestarted } from './probes.js';

export const CLIENT_PORT = 7101;
export const API_PORT = 7401;

/**
 * A running cluster. Each list of endpoints has one for every node, also for a killed one, in the order of the node ids.
 * A node keeps its endpoints when it restarts. The inherited methods, such as `exec` and `logs`, apply to `n1`.
 */
export interface StartedFencepostContainer extends StartedTestContainer {
  /** Returns the gRPC endpoints for `connect` on the host, as `host:port`. Throws on an internal network. */
  getEndpoints(): string[];
  /** Returns the JSON API's endpoints for the host, as `host:port`. Throws on an internal network. */
  getApiEndpoints(): string[];
  /** Returns the gRPC endpoints for other containers on the network of `withNetwork`, as `name:port`. */
  getNetworkEndpoints(): string[];
  /** Returns the JSON API's endpoints for other containers on the network of `withNetwork`, as `name:port`. */
  getNetworkApiEndpoints(): string[];
  /** Returns the container of a node, such as `n1`. Throws a `RangeError` for an unknown id. */
  getContainer(id: string): StartedTestContainer;
  /** Waits for a leader, and resolves with its node id. Rejects if a majority has exited, or after 60 000 ms. */
  leader(): Promise<string>;
  /** Sends SIGKILL to the leader, and resolves with its node id once it is dead. Rejects as {@link leader} does. */
  killLeader(): Promise<string>;
  /**
   * Starts a node again with its data and its endpoints, and resolves when it serves requests. Kills the node first if it
   * still runs. If a majority is still down, no node can serve, and the call resolves as soon as this node responds.
   * Rejects for an unknown id, if the node exits, or after the startup timeout, by default 60 000 ms.
   */
  restart(id: string): Promise<void>;
  /** Without a node id, restarts the container of `n1`, and does not wait until the node serves requests. */
  restart(options?: Partial<RestartOptions>): Promise<void>;
  /** Removes all nodes with their data, and the network unless it came from `withNetwork`. Idempotent. */
  stop(options?: Partial<StopOptions>): Promise<StoppedTestContainer>;
}

export class StartedCluster extends AbstractStartedContainer implements StartedFencepostContainer {
  readonly #nodes: Nodes;
  readonly #host: string | undefined;
  readonly #ownNetwork: StartedNetwork | undefined;
  readonly #startupTimeoutMs: number;
  #stopping: Promise<StoppedTestContainer> | undefined;

  constructor(
    nodes: Nodes,
    host: string | undefined,
    ownNetwork: StartedNetwork | undefined,
    startupTimeoutMs: number,
  ) {
    super(containerOf(nodes, 'n1'));
    this.#nodes = nodes;
    this.#host = host;
    this.#ownNetwork = ownNetwork;
    this.#startupTimeoutMs = startupTimeoutMs;
  }

  getEndpoints(): string[] {
    return this.#hostAddresses(CLIENT_PORT);
  }

  getApiEndpoints(): string[] {
    return this.#hostAddresses(API_PORT);
  }

  getNetworkEndpoints(): string[] {
    return this.#networkAddresses(CLIENT_PORT);
  }

  getNetworkApiEndpoints(): string[] {
    return this.#networkAddresses(API_PORT);
  }

  getContainer(id: string): StartedTestContainer {
    return containerOf(this.#nodes, id);
  }

  async leader(): Promise<string> {
    this.#rejectIfStopped();
    return untilLeader(this.#nodes);
  }

  async killLeader(): Promise<string> {
    const id = await this.leader();
    const runtime = await getContainerRuntimeClient();
    // `stop` would send SIGTERM first, on which a leader transfers its leadership.
    const container = runtime.container.getById(this.getContainer(id).getId());
    await container.kill();
    await container.wait();
    return id;
  }

  override async restart(idOrOptions?: string | Partial<RestartOptions>): Promise<void> {
    if (typeof idOrOptions !== 'string') return super.restart(idOrOptions);
    const id = idOrOptions;
    const container = this.getContainer(id);
    this.#rejectIfStopped();
    try {
      await container.restart();
      await untilRestarted(this.#nodes, id, this.#startupTimeoutMs);
    } catch (cause) {
      throw new Error(`The node ${id} did not restart: ${errorMessage(cause)}`, { cause });
    }
  }

  override stop(options?: Partial<StopOptions>): Promise<StoppedTestContainer> {
    this.#stopping ??= this.#stopAll(options);
    return this.#stopping;
  }

  async #stopAll(options?: Partial<StopOptions>): Promise<StoppedTestContainer> {
    const stops = [...this.#nodes.values()].map((node) => node.stop(options));
    // A failure of one node must not leave the others or the network behind.
    await Promise.allSettled(stops);
    await this.#ownNetwork?.stop();
    await Promise.all(stops);
    return super.stop(options);
  }

  #rejectIfStopped(): void {
    if (this.#stopping !== undefined) throw new Error('The cluster was stopped. Start a new one.');
  }

  #hostAddresses(port: number): string[] {
    const host = this.#host;
    if (host === undefined)
      throw new Error('An internal network publishes no ports. Use getNetworkEndpoints() from a container on it.');
    return [...this.#nodes.values()].map((node) => `${host}:${node.getMappedPort(port)}`);
  }

  #networkAddresses(port: number): string[] {
    return [...this.#nodes.values()].map((node) => `${node.getName().replace(/^\//, '')}:${port}`);
  }
}

function containerOf(nodes: Nodes, id: string): StartedTestContainer {
  const container = nodes.get(id);
  if (container === undefined)
    throw new RangeError(`The cluster has no node ${inspect(id)}. Its nodes are: ${[...nodes.keys()].join(', ')}.`);
  return container;
}
