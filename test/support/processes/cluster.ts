import type { ChildProcess } from 'node:child_process';
import { rm } from 'node:fs/promises';
import { Client, credentials, Metadata, type ServiceError } from '@grpc/grpc-js';
import type { Answer, Call, GetStatusAnswer, Header } from '../../../src/base/api.js';
import { METHOD_OF } from '../../../src/wire/public/methods.js';
import type { PublicResponse } from '../../../src/wire/public/response-encode.js';
import type { Settings } from '../../../src/testing/processes/config.js';
import { NodeProcesses, type ProcessNode } from '../../../src/testing/processes/nodes.js';
import { type Polling, until } from '../until.js';
import { fencepost, ROOT } from './package.js';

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
 * The nodes behind `startTestCluster`, with what only our tests need: other settings, other builds, and single calls to
 * one node. Use with `await using`.
 */
export class ProcessCluster extends NodeProcesses {
  readonly #settings: ProcessSettings;
  /** The nodes that start without `--form`. */
  readonly #withoutForm = new Set<ProcessNode>();
  readonly #clients = new Map<string, Client>();

  private constructor(settings: ProcessSettings) {
    // A release without the JSON API would reject its address in the file, so `spawn` passes it.
    super({ cluster: 'test', apiAddress: undefined, ...settings.config });
    this.#settings = settings;
  }

  /** Creates the folders and configuration files, but starts no node. */
  static async create(settings: ProcessSettings = {}): Promise<ProcessCluster> {
    const cluster = new ProcessCluster(settings);
    await cluster.place(settings.nodes ?? 3, settings.package ?? ROOT);
    for (const node of cluster.nodes) await cluster.configure(node);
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

  /** A node starts with `--form`, which every release has, unless its latest settings have `form: false`. */
  override async configure(node: ProcessNode, { form, ...settings }: Settings = {}): Promise<void> {
    if (form === false) this.#withoutForm.add(node);
    else this.#withoutForm.delete(node);
    await super.configure(node, settings);
  }

  protected override spawn(node: ProcessNode, words: readonly string[]): ChildProcess {
    const { openFiles } = this.#settings;
    return fencepost(this.#withoutForm.has(node) ? words : [...words, '--form'], {
      root: node.package,
      wrapper: openFiles === undefined ? [] : ['sh', '-c', `ulimit -n ${openFiles} && exec "$0" "$@"`],
      env: {
        FENCEPOST_API_ADDRESS: node.apiAddress,
        ...(node.package === ROOT && { FENCEPOST_FORM_DELAY_MS: '0' }),
        ...this.#settings.environment?.[node.name],
      },
    }).process;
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

  untilLeader(polling?: Polling): Promise<ProcessNode> {
    return until('a leader', () => this.leader(), { ...polling, more: () => this.logs() });
  }

  /** Waits until every node is running and knows the current leader, so that any node can serve any call. */
  async untilAllServe(polling?: Polling): Promise<void> {
    const allFollow = (): Promise<unknown> => this.leader(this.nodes, this.nodes.length);
    await until('every node to know the leader', allFollow, { ...polling, more: () => this.logs() });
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

  override async [Symbol.asyncDispose](): Promise<void> {
    for (const client of this.#clients.values()) client.close();
    await super[Symbol.asyncDispose]();
  }
}
