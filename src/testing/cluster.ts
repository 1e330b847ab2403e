/**
 * A real cluster for the tests of programs that use Fencepost. `fencepost dev --control` runs it, so a breakpoint, a
 * synchronous call or a fake timer in the test cannot stall the traffic between the nodes.
 */
import { inspect } from 'node:util';
import { type Client, connect, type Lease } from '../client/index.js';
import { requireObject, throwIfInvalid } from '../client/options.js';
import { RealTimeScope } from '../client/real-time.js';
import { ControlClient } from './control-client.js';
import { SUCCESSOR, supersede } from './supersede.js';
import { trigger } from './trigger.js';

/** The options of {@link startTestCluster}. */
export interface TestClusterOptions {
  /** The number of nodes. Default: 3. */
  readonly nodes?: 1 | 3 | 5 | undefined;
}

/**
 * Production nodes as processes on free loopback ports, with LevelDB in a temporary folder. Faults take effect in the
 * order of the calls. A method rejects for an unknown node id, and after {@link TestCluster.stop}.
 */
export interface TestCluster extends AsyncDisposable {
  /** The node ids: `n1`, `n2` and so on. */
  readonly ids: readonly string[];
  /** The endpoints to pass to `connect`, as `127.0.0.1:<port>`, in the order of {@link ids}. A restart keeps them. */
  readonly endpoints: readonly string[];
  /** The addresses of the JSON API and the dashboard, in the same form and order. */
  readonly apiEndpoints: readonly string[];
  /**
   * Waits until a majority follows one leader, and returns its id. A paused or isolated leader does not count. Rejects
   * at once if the faults leave no majority, and otherwise after 60 s.
   */
  leader(): Promise<string>;
  /** Kills the node that {@link leader} finds, and returns its id. Does not wait for the next election. */
  killLeader(): Promise<string>;
  /** Kills a node with SIGKILL, and waits for its exit. Does nothing if the node is dead. */
  kill(id: string): Promise<void>;
  /** Starts a node again on its data, and waits until it responds. Kills it first if it still runs. */
  restart(id: string): Promise<void>;
  /** Pauses a node with SIGSTOP. Its connections stay open. Rejects for a dead node, and on Windows. */
  pause(id: string): Promise<void>;
  /** Resumes a paused node. Rejects like {@link pause}. */
  resume(id: string): Promise<void>;
  /**
   * Silently stops the traffic between the given nodes and all others, in place of any earlier partition. Clients still
   * reach every node. Rejects unless both sides have a node.
   */
  partition(ids: readonly string[]): Promise<void>;
  /** Ends the partition. Dead and paused nodes stay so. */
  heal(): Promise<void>;
  /**
   * Ends the lease of a domain, slot or shard (`<name>#<k>`) now, with all its readers. The next waiter gets it at once,
   * without a cool-down or a minimum hold. The holder finds out by its next renewal, with the reason `force_released`.
   * Rejects if the domain is not held.
   */
  expire(domain: string): Promise<void>;
  /** Makes the holder of a domain stale, and returns its successor's lease, like {@link TestServer.supersede}. */
  supersede(domain: string): Promise<Lease>;
  /** Does the next run of a schedule now, and returns its due time, like {@link TestServer.trigger}. */
  trigger(domain: string): Promise<Date>;
  /** Kills the nodes and deletes their folder. Idempotent. */
  stop(): Promise<void>;
}

/**
 * Starts a cluster, and resolves when all nodes know the leader. The cluster keeps this process alive until it is
 * stopped. If this process is killed, the nodes end and their folder is deleted.
 *
 * Rejects with `InvalidOptionsError` for invalid options, and with a node's log if that node cannot start.
 */
export async function startTestCluster(options: TestClusterOptions = {}): Promise<TestCluster> {
  const nodes = nodeCount(options);
  // Streams need `process.nextTick`, which Jest fakes.
  const scope = new RealTimeScope();
  const control = scope.run(() => new ControlClient(nodes));
  let client: Client | undefined;
  let stopping: Promise<void> | undefined;
  const stop = (): Promise<void> =>
    (stopping ??= scope.run(async () => {
      await client?.close();
      await control.close();
      scope.close();
    }));
  const send: ControlClient['send'] = (op, fields) => scope.run(() => control.send(op, fields));
  const inject = async (...command: Parameters<typeof send>): Promise<void> => {
    await send(...command);
  };
  const ready = await control.receive().catch(async (error: unknown) => {
    await stop();
    throw error;
  });
  const { ids, endpoints, apiEndpoints } = ready as Pick<TestCluster, 'ids' | 'endpoints' | 'apiEndpoints'>;
  const leader = async (): Promise<string> => String((await send('leader'))['node']);
  return {
    ids,
    endpoints,
    apiEndpoints,
    leader,
    killLeader: async () => String((await send('killLeader'))['node']),
    kill: (node) => inject('kill', { node }),
    restart: (node) => inject('restart', { node }),
    pause: (node) => inject('pause', { node }),
    resume: (node) => inject('resume', { node }),
    partition: (isolated) => inject('partition', { nodes: isolated }),
    heal: () => inject('heal'),
    expire: (domain) => inject('expire', { domain }),
    async supersede(domain) {
      await leader();
      return await supersede((client ??= connect({ endpoints, holder: SUCCESSOR })), domain);
    },
    async trigger(domain) {
      await leader();
      // The control process takes one command at a time, and the job may want to inject a fault.
      return await scope.run(() => trigger(endpoints, domain));
    },
    stop,
    [Symbol.asyncDispose]: stop,
  };
}

function nodeCount(options: TestClusterOptions): number {
  requireObject('startTestCluster', options);
  const { nodes = 3, ...others } = options;
  const problems = Object.keys(others).map((name) => `${name} is not an option; the only one is nodes`);
  if (![1, 3, 5].includes(nodes)) problems.push(`nodes must be 1, 3 or 5, not ${inspect(nodes)}`);
  throwIfInvalid('startTestCluster', problems);
  return nodes;
}
