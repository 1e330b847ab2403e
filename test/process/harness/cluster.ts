import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Client, credentials, Metadata, type ServiceError } from '@grpc/grpc-js';
import type { Answer, Call, GetStatusAnswer, Header } from '../../../src/base/api.js';
import { METHOD_OF } from '../../../src/wire/public/methods.js';
import type { PublicResponse } from '../../../src/wire/public/response-encode.js';
import { freeAddress } from '../../support/ports.js';
import { type Polling, until } from '../../support/until.js';
import type { Child, ExitStatus } from './child.js';
import { fencepost, ROOT } from './package.js';

/** One node of a {@link ProcessCluster}. */
export interface ProcessNode {
  readonly name: string;
  readonly clientAddress: string;
  readonly peerAddress: string;
  readonly httpAddress: string;
  /** The address of the JSON API. A node of another {@link package} does not listen here. */
  readonly apiAddress: string;
  readonly dataDir: string;
  /** The root of the package that the node runs. A change takes effect at the next start. */
  package: string;
  /** The process, while it runs. */
  child: Child | undefined;
  /** Resolves with the exit code, or with the signal that killed the process. */
  exited: Promise<ExitStatus>;
  /** The node's standard error since its last start. */
  log: string;
}

/** Options of a {@link ProcessCluster}. */
export interface ProcessSettings {
  readonly nodes?: number;
  /** The package to run, such as a copy made by `patchedPackage`. The default is the repository itself. */
  readonly package?: string;
  /** The open-file limit of each node. By default a node inherits the limit of the test process. */
  readonly openFiles?: number;
  /** Extra settings for each node's configuration file. */
  readonly config?: Readonly<Record<string, unknown>>;
  /** Extra environment variables, by node name. */
  readonly environment?: Readonly<Record<string, Readonly<Record<string, string>>>>;
}

/** A node's response to a call. */
export interface Reply<T extends Call> {
  readonly header: Header | undefined;
  readonly answer: Extract<Answer, { type: T['type'] }>;
}

/**
 * Node processes of the built package, on free ports of 127.0.0.1, with their data in a temporary folder.
 * Use with `await using`.
 */
export class ProcessCluster implements AsyncDisposable {
  readonly nodes: readonly ProcessNode[];
  readonly #home: string;
  readonly #settings: ProcessSettings;
  readonly #clients = new Map<string, Client>();

  private constructor(home: string, nodes: readonly ProcessNode[], settings: ProcessSettings) {
    this.#home = home;
    this.nodes = nodes;
    this.#settings = settings;
  }

  /** Creates the folders and configuration files, but starts no node. */
  static async create(settings: ProcessSettings = {}): Promise<ProcessCluster> {
    const home = await mkdtemp(join(tmpdir(), 'fencepost-'));
    const nodes: ProcessNode[] = [];
    for (let number = 1; number <= (settings.nodes ?? 3); number++) {
      const name = `n${number}`;
      nodes.push({
        name,
        clientAddress: await freeAddress(),
        peerAddress: await freeAddress(),
        httpAddress: await freeAddress(),
        apiAddress: await freeAddress(),
        dataDir: join(home, name),
        package: settings.package ?? ROOT,
        child: undefined,
        exited: Promise.resolve('never started'),
        log: '',
      });
    }
    const cluster = new ProcessCluster(home, nodes, settings);
    for (const node of nodes) await cluster.configure(node);
    return cluster;
  }

  /** Creates and starts the nodes, and waits until all know the leader. */
  static async started(settings: ProcessSettings = {}): Promise<ProcessCluster> {
    const cluster = await ProcessCluster.create(settings);
    try {
      for (const node of cluster.nodes) cluster.start(node);
      await cluster.untilAllServe();
      return cluster;
    } catch (error) {
      await cluster[Symbol.asyncDispose]();
      throw error;
    }
  }

  /** The client address of each node. */
  get endpoints(): string[] {
    return this.nodes.map(({ clientAddress }) => clientAddress);
  }

  /** Writes a node's configuration file. `more` overrides the other settings. */
  async configure(node: ProcessNode, more: Readonly<Record<string, unknown>> = {}): Promise<void> {
    const { name, clientAddress, peerAddress, httpAddress, dataDir } = node;
    const members = this.nodes.map((each) => ({ nodeId: each.name, peerAddress: each.peerAddress }));
    const config = {
      cluster: 'test',
      nodeId: name,
      dataDir,
      clientAddress,
      peerAddress,
      httpAddress,
      members,
      form: true,
      diskFloorBytes: 0,
    };
    await writeFile(this.#configFile(node), JSON.stringify({ ...config, ...this.#settings.config, ...more }));
  }

  start(node: ProcessNode, ...flags: string[]): Child {
    if (node.child !== undefined) throw new Error(`${node.name} is already running`);
    const { openFiles } = this.#settings;
    const child = fencepost(['start', '--config', this.#configFile(node), ...flags], {
      root: node.package,
      wrapper: openFiles === undefined ? [] : ['sh', '-c', `ulimit -n ${openFiles} && exec "$0" "$@"`],
      env: {
        // A release without this setting would reject it in the file.
        ...(node.package === ROOT && { FENCEPOST_API_ADDRESS: node.apiAddress }),
        ...this.#settings.environment?.[node.name],
      },
    });
    node.child = child;
    node.log = '';
    child.process.stderr?.on('data', () => (node.log = child.stderr));
    node.exited = child.exited.finally(() => (node.child = undefined));
    return child;
  }

  /** Sends a signal without waiting for its effect. */
  signal(node: ProcessNode, signal: NodeJS.Signals): void {
    node.child?.signal(signal);
  }

  /** Kills the nodes and waits until their processes have exited. */
  async kill(...nodes: ProcessNode[]): Promise<void> {
    for (const node of nodes) this.signal(node, 'SIGKILL');
    await Promise.all(nodes.map((node) => node.exited));
  }

  /** Deletes a stopped node's data directory. */
  async wipe(node: ProcessNode): Promise<void> {
    if (node.child !== undefined) throw new Error(`${node.name} is still running`);
    await rm(node.dataDir, { recursive: true, force: true });
  }

  /** Sends one call to one node with a stock gRPC client, without retries. */
  call<T extends Call>(node: ProcessNode, call: T, timeoutMs = 10_000): Promise<Reply<T>> {
    let client = this.#clients.get(node.name);
    if (client === undefined) {
      client = new Client(node.clientAddress, credentials.createInsecure(), {
        'grpc.enable_retries': 0,
        'grpc.enable_http_proxy': 0,
        'grpc.use_local_subchannel_pool': 1,
        'grpc.initial_reconnect_backoff_ms': 100,
        'grpc.max_reconnect_backoff_ms': 200,
      });
      this.#clients.set(node.name, client);
    }
    const { path, requestSerialize, responseDeserialize } = METHOD_OF[call.type];
    const open = client;
    return new Promise((done, fail) => {
      open.makeUnaryRequest(
        path,
        requestSerialize,
        responseDeserialize,
        call,
        new Metadata({ waitForReady: true }),
        { deadline: Date.now() + timeoutMs },
        (error: ServiceError | null, response?: PublicResponse) => {
          if (error !== null || response === undefined) fail(error ?? new Error('no response'));
          // Each method returns the response type of its own call, so the cast is safe.
          else done({ header: response.header, answer: response.answer as Extract<Answer, { type: T['type'] }> });
        },
      );
    });
  }

  /** Like {@link call}, but retries until the call succeeds. Use it only for calls that are safe to repeat. */
  async callUntilSuccess<T extends Call>(node: ProcessNode, call: T): Promise<Reply<T>> {
    let last: unknown;
    const send = (): Promise<Reply<T> | undefined> =>
      this.call(node, call, 30_000).catch((error: unknown) => void (last = error));
    return until(`${node.name} to respond to ${call.type}`, send, { more: () => `${String(last)}\n${this.logs()}` });
  }

  async status(node: ProcessNode): Promise<GetStatusAnswer> {
    return (await this.call(node, { type: 'getStatus' }, 2_000)).answer;
  }

  /** Returns the leader with the highest term, if a majority of the nodes follows it. */
  async leader(): Promise<ProcessNode | undefined> {
    const running = this.nodes.filter((node) => node.child !== undefined);
    const seen = await Promise.all(running.map((node) => this.status(node).catch(() => undefined)));
    const terms = seen.flatMap((status) => (status?.role === 'leader' ? [status.term] : []));
    const newest = seen.find((status) => status?.role === 'leader' && status.term === Math.max(...terms));
    const followers = seen.filter((status) => status?.leader === newest?.node).length;
    if (newest === undefined || followers * 2 <= this.nodes.length) return undefined;
    return running.find((node) => node.name === newest.node);
  }

  untilLeader(polling?: Polling): Promise<ProcessNode> {
    return until('a leader', () => this.leader(), { ...polling, more: () => this.logs() });
  }

  /** Waits until every node is running and knows the current leader, so that any node can serve any call. */
  async untilAllServe(): Promise<void> {
    await until(
      'every node to know the leader',
      async () => {
        // The leader is looked up on every poll, because an election may replace it during the wait.
        const leader = await this.leader();
        if (leader === undefined) return false;
        const seen = await Promise.all(this.nodes.map((node) => this.status(node).catch(() => undefined)));
        return seen.every((status) => status?.leader === leader.name);
      },
      { more: () => this.logs() },
    );
  }

  /** Returns the node with this index. */
  node(at = 0): ProcessNode {
    const node = this.nodes[at];
    if (node === undefined) throw new Error(`the cluster has no node at index ${at}`);
    return node;
  }

  /** Returns the first node other than `node`. */
  other(node: ProcessNode): ProcessNode {
    return this.node(node === this.nodes[0] ? 1 : 0);
  }

  /** Returns all nodes except `node`. */
  others(node: ProcessNode): ProcessNode[] {
    return this.nodes.filter((each) => each !== node);
  }

  /** Returns the end of every node's log, for the message of a failing test. */
  logs(): string {
    return this.nodes.map(({ name, log }) => `--- ${name}\n${log.slice(-2_000)}`).join('\n');
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const client of this.#clients.values()) client.close();
    await this.kill(...this.nodes);
    await rm(this.#home, { recursive: true, force: true });
  }

  #configFile(node: ProcessNode): string {
    return join(this.#home, `${node.name}.json`);
  }
}
