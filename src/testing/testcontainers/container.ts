/** Configures and starts the containers of a cluster. */
import { randomBytes } from 'node:crypto';
import { text } from 'node:stream/consumers';
import { inspect } from 'node:util';
import {
  type ContainerRuntimeClient,
  GenericContainer,
  getContainerRuntimeClient,
  Network,
  type StartedTestContainer,
  Wait,
} from 'testcontainers';
import { errorMessage } from '../../base/error-message.js';
import { withHostPorts } from './host-ports.js';
import { DEFAULT_TIMEOUT_MS, untilReady } from './probes.js';
import { API_PORT, CLIENT_PORT, StartedCluster, type StartedFencepostContainer } from './started.js';

const NODE_IDS = ['n1', 'n2', 'n3'];
const PEER_PORT = 7201;
const LOG_LINES = 10;
const LOOPBACK = '127.0.0.1';
/** Marks the containers of one `start`. Testcontainers returns no handle for a container that fails to start. */
const LABEL = 'fencepost.testcontainers.cluster';
const BUILT_IN_NETWORK = /^(bridge|default|host|none|container:.*)$/;

/** The engine's `PortBindings`: the host's addresses for each port of a container. */
type Bindings = Record<string, { readonly HostIp?: string; readonly HostPort: string }[]>;

/** What the nodes of one cluster share. */
interface Layout {
  /** The value of {@link LABEL}. */
  readonly label: string;
  readonly network: string;
  /** The address at which this process reaches published ports. Undefined on an internal network, which has none. */
  readonly host: string | undefined;
  /** Returns another port to publish on the engine's host. */
  readonly nextPort: () => number;
}

/**
 * A cluster of Fencepost containers, without TLS. The inherited methods, such as `withEnvironment` and `withNetwork`,
 * apply to every node. `withName` sets the prefix of the containers' names, and `withReuse` is not supported.
 */
export class FencepostContainer extends GenericContainer {
  #ids = NODE_IDS.slice(0, 1);

  /** `image` names a Fencepost image, such as the `fencepost` of `npm run image`. Throws a `TypeError` without one. */
  constructor(image: string) {
    if (typeof image !== 'string' || image.trim() === '')
      throw new TypeError(`FencepostContainer needs the name of an image, such as 'fencepost', not ${inspect(image)}.`);
    super(image);
    this.withEnvironment({ FENCEPOST_CLUSTER: 'testing', FENCEPOST_INSECURE: 'true' });
    // A node cannot become ready before its peers run, so `start` waits for all nodes together.
    this.withWaitStrategy(Wait.forAll([]));
    // Otherwise the engine would ask the host's resolver for the name of a killed node.
    this.hostConfig.Dns = [LOOPBACK];
  }

  /** Sets the number of nodes, whose ids are `n1` to `n3`. Default 1. Throws a `RangeError` unless it is 1 or 3. */
  withNodes(count: number): this {
    if (count !== 1 && count !== 3) throw new RangeError(`withNodes: the count must be 1 or 3, not ${inspect(count)}.`);
    this.#ids = NODE_IDS.slice(0, count);
    return this;
  }

  /**
   * Starts a new cluster, and resolves when every node serves requests. Without `withNetwork`, the cluster gets its own
   * network. Rejects if the image is missing, a node exits, or the nodes are not ready within the startup timeout, by
   * default 60 000 ms. A failed start removes all that it created.
   */
  override async start(): Promise<StartedFencepostContainer> {
    this.#validate();
    const runtime = await getContainerRuntimeClient();
    await this.#pullIfMissing(runtime);
    const label = `fencepost-${randomBytes(6).toString('hex')}`;
    const network = this.networkMode ?? [this.createOpts.name, label].filter(Boolean).join('-');
    const ownNetwork =
      network === this.networkMode ? undefined : await new Network({ nextUuid: () => network }).start();
    try {
      const host = await publishingHost(runtime, network);
      const nodes = await withHostPorts((nextPort) => this.#startNodes(runtime, { label, network, host, nextPort }));
      await Promise.all(nodes.values().map((node) => allowBootstrap(node)));
      const timeoutMs = this.startupTimeoutMs ?? DEFAULT_TIMEOUT_MS;
      await untilReady(nodes, timeoutMs);
      return new StartedCluster(nodes, host, ownNetwork, timeoutMs);
    } catch (cause) {
      const problem = await describeExit(runtime, label).catch(() => undefined);
      await removeContainers(runtime, label);
      await ownNetwork?.stop();
      throw new Error(`The image ${this.imageName.string} did not start: ${problem ?? errorMessage(cause)}`, { cause });
    }
  }

  #validate(): void {
    if (this.reuse) throw new Error('FencepostContainer always starts a new cluster. Remove withReuse().');
    if (this.networkMode !== undefined && BUILT_IN_NETWORK.test(this.networkMode))
      throw new Error(`The network mode ${this.networkMode} resolves no container names. Use withNetwork() instead.`);
  }

  async #pullIfMissing(runtime: ContainerRuntimeClient): Promise<void> {
    // Under this policy, testcontainers reports a missing image itself.
    if (this.pullPolicy.shouldPull() === 'never') return;
    try {
      await runtime.image.pull(this.imageName, { force: false, platform: this.createOpts.platform });
    } catch (cause) {
      throw new Error(
        `The image ${this.imageName.string} is missing and cannot be pulled. Check its name, or build it with ` +
          `"npm run image" in Fencepost's repository. The engine reports: ${errorMessage(cause)}`,
        { cause },
      );
    }
  }

  async #startNodes(runtime: ContainerRuntimeClient, layout: Layout): Promise<Map<string, StartedTestContainer>> {
    // An attempt that met a taken port has left containers with the same names.
    await removeContainers(runtime, layout.label);
    const starts = this.#ids.map(async (id) => [id, await super.start.call(this.#copyFor(id, layout))] as const);
    // The cleanup after a failure would miss a container whose creation is still in flight.
    await Promise.allSettled(starts);
    return new Map(await Promise.all(starts));
  }

  /** Returns a copy of this builder with the settings of one node. The original can then start further clusters. */
  #copyFor(id: string, { label, network, host, nextPort }: Layout): GenericContainer {
    const nameOf = (node: string): string => `${this.createOpts.name ?? label}-${node}`;
    const apiHosts = [this.environment['FENCEPOST_API_HOSTS'], host, ...this.networkAliases];
    const copy = Object.create(this) as this;
    copy.createOpts = { ...this.createOpts, Env: [] };
    copy.hostConfig = { ...this.hostConfig };
    copy.withName(nameOf(id));
    copy.withNetworkMode(network);
    copy.withLabels({ [LABEL]: label });
    copy.withEnvironment({
      ...this.environment,
      FENCEPOST_NODE_ID: id,
      FENCEPOST_MEMBERS: this.#ids.map((node) => `${node}=${nameOf(node)}:${PEER_PORT}`).join(),
      FENCEPOST_API_ADDRESS: `0.0.0.0:${API_PORT}`,
      // The API accepts every IP address, and this setting rejects the brackets of an IPv6 one.
      FENCEPOST_API_HOSTS: apiHosts.filter((name) => name && !name.includes(':')).join(),
      // For commands in a container, such as `fencepost status`.
      FENCEPOST_ENDPOINTS: this.#ids.map((node) => `${nameOf(node)}:${CLIENT_PORT}`).join(),
    });
    if (host !== undefined) {
      copy.withExposedPorts(CLIENT_PORT, API_PORT);
      copy.hostConfig.PortBindings = fixedBindings(copy.hostConfig.PortBindings as Bindings, host, nextPort);
    }
    return copy;
  }
}

/** The permit is given once, so a test that empties all volumes sees what production would. */
async function allowBootstrap(node: StartedTestContainer): Promise<void> {
  const { exitCode, output } = await node.exec(['fencepost', 'allow-bootstrap']);
  if (exitCode !== 0) throw new Error(`fencepost allow-bootstrap exited with ${exitCode}: ${output.trim()}`);
}

/** Replaces each host port 0, which the engine would choose again at every restart. */
function fixedBindings(bindings: Bindings, host: string, nextPort: () => number): Bindings {
  const fixed: Bindings = {};
  for (const [key, targets] of Object.entries(bindings)) {
    // A key is like `7101/tcp`.
    const servesClients = [CLIENT_PORT, API_PORT].includes(parseInt(key));
    // The nodes accept any caller, so a local engine must not offer them to other machines.
    const address = servesClients && host === LOOPBACK ? { HostIp: LOOPBACK } : {};
    fixed[key] = targets.map((target) =>
      target.HostPort === '0' ? { ...address, HostPort: String(nextPort()) } : target,
    );
  }
  return fixed;
}

async function publishingHost(runtime: ContainerRuntimeClient, network: string): Promise<string | undefined> {
  if ((await runtime.network.getById(network).inspect()).Internal) return undefined;
  const { host } = runtime.info.containerRuntime;
  return host === 'localhost' ? LOOPBACK : host;
}

/** Describes a node that has exited, if any. Testcontainers reports an early exit only as a timeout of its ports. */
async function describeExit({ container }: ContainerRuntimeClient, label: string): Promise<string | undefined> {
  const filters = { label: [`${LABEL}=${label}`], status: ['exited'] };
  const [found] = await container.dockerode.listContainers({ all: true, filters });
  if (found === undefined) return undefined;
  const exited = container.getById(found.Id);
  const { Name, State } = await exited.inspect();
  const log = await text(await container.logs(exited, { tail: LOG_LINES }));
  return `${Name.slice(1)} exited with code ${State.ExitCode}. Its log ends with:\n${log}`;
}

async function removeContainers({ container }: ContainerRuntimeClient, label: string): Promise<void> {
  const found = await container.dockerode.listContainers({ all: true, filters: { label: [`${LABEL}=${label}`] } });
  await Promise.all(found.map(({ Id }) => container.getById(Id).remove({ force: true, v: true })));
}
