/** Node processes for the benchmarks, and raw unary calls to them. */
import { randomUUID } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Client, credentials, Metadata } from '@grpc/grpc-js';
import { METHOD_OF } from '../../dist/wire/public/methods.js';
import { requestOf } from '../../dist/wire/public/request-encode.js';
import { configureNodes, spawnNode } from '../nodes.js';

/** @typedef {import('node:child_process').ChildProcess} ChildProcess */
/** @typedef {import('../nodes.js').ConfiguredNode & { child?: ChildProcess | undefined }} BenchNode */

const SETTINGS = { cluster: 'bench', logLevel: 'error' };

/** A raw gRPC client that retries nothing. */
export class RawClient {
  /** @param {string} address */
  constructor(address) {
    this.client = new Client(address, credentials.createInsecure(), {
      'grpc.use_local_subchannel_pool': 1,
      'grpc.enable_retries': 0,
      'grpc.enable_http_proxy': 0,
      'grpc.initial_reconnect_backoff_ms': 50,
      'grpc.max_reconnect_backoff_ms': 100,
    });
  }

  /**
   * @param {import('../../dist/base/api.js').Call} call
   * @param {number} timeoutMs
   * @returns {Promise<any>} the response
   */
  call(call, timeoutMs = 10_000) {
    const { path, requestSerialize, responseDeserialize } = METHOD_OF[call.type];
    return new Promise((done, fail) => {
      this.client.makeUnaryRequest(
        path,
        requestSerialize,
        responseDeserialize,
        requestOf(call),
        new Metadata(),
        { deadline: Date.now() + timeoutMs },
        (error, response) => {
          if (error !== null || response === undefined) fail(error ?? new Error('no response'));
          else done(response.answer);
        },
      );
    });
  }

  close() {
    this.client.close();
  }
}

/**
 * @param {string} domain
 * @param {number} ttlMs
 * @returns {import('../../dist/base/api.js').AcquireCall}
 */
export function acquireOf(domain, ttlMs = 600_000) {
  const requestId = randomUUID();
  const rest = { waitMs: 0, metadata: [], coolDownMs: 0, slots: 1, seenRevision: 0 };
  // @ts-expect-error these values are valid by construction, so they skip the validation that brands them
  return { type: 'acquire', domain, requestId, holder: 'bench', ttlMs, ...rest };
}

/** A cluster of node processes on loopback, with its data in a temporary directory. */
export class BenchCluster {
  /**
   * @param {string} home
   * @param {BenchNode[]} nodes
   * @param {readonly string[]} nodeOptions
   */
  constructor(home, nodes, nodeOptions) {
    this.home = home;
    this.nodes = nodes;
    this.nodeOptions = nodeOptions;
  }

  /**
   * Bootstraps a cluster and waits for a leader.
   * @param {number} size the number of nodes
   * @param {readonly string[]} nodeOptions flags for the Node.js runtime
   */
  static async start(size = 3, nodeOptions = []) {
    const home = await mkdtemp(join(tmpdir(), 'fencepost-bench-'));
    const names = Array.from({ length: size }, (_, at) => `n${at + 1}`);
    const nodes = await configureNodes(home, names, { ...SETTINGS, form: true });
    const cluster = new BenchCluster(home, nodes, nodeOptions);
    for (const node of nodes) cluster.startNode(node);
    await cluster.untilLeader();
    return cluster;
  }

  /**
   * Starts a node that is not a member yet, and waits until it responds. It is not added to {@link nodes}.
   * @param {string} nodeId
   */
  async startNonMember(nodeId) {
    const nodes = await configureNodes(this.home, [nodeId], { ...SETTINGS, form: false });
    const node = /** @type {BenchNode} */ (nodes[0]);
    this.startNode(node);
    while ((await statusOf(node)) === undefined) await sleep(20);
    return node;
  }

  /** @param {BenchNode} node */
  startNode(node) {
    const child = spawnNode(node.file, ['ignore', 'ignore', 'ignore', 'ipc'], this.nodeOptions);
    node.child = child;
    child.once('exit', () => {
      if (node.child === child) node.child = undefined;
    });
  }

  /**
   * Kills a node and waits for it to exit.
   * @param {BenchNode} node
   */
  async kill(node) {
    const { child } = node;
    if (child === undefined) return;
    const gone = new Promise((done) => child.once('exit', done));
    child.kill('SIGKILL');
    await gone;
  }

  /** Waits until a majority follows one leader, and returns that node. */
  async untilLeader() {
    for (const end = Date.now() + 60_000; Date.now() < end; await sleep(20)) {
      const seen = await Promise.all(this.nodes.map((node) => statusOf(node)));
      for (const node of this.nodes) {
        const followed = seen.filter((status) => status?.leader === node.name && status.role !== 'candidate').length;
        if (
          followed > this.nodes.length / 2 &&
          seen.some((status) => status?.node === node.name && status.role === 'leader')
        )
          return node;
      }
    }
    throw new Error('the cluster elected no leader within 60 s');
  }

  /** Waits until all nodes respond and report the same applied revision. */
  async untilEqual() {
    for (const end = Date.now() + 120_000; Date.now() < end; await sleep(20)) {
      const seen = await Promise.all(this.nodes.map((node) => statusOf(node)));
      if (new Set(seen.map((status) => status?.appliedRevision ?? -Math.random())).size === 1) return;
    }
    throw new Error('the nodes did not reach the same revision within 120 s');
  }

  async stop() {
    await Promise.all(this.nodes.map((node) => this.kill(node)));
    await rm(this.home, { recursive: true, force: true });
  }
}

/**
 * @param {BenchNode} node
 * @returns {Promise<import('../../dist/base/api.js').GetStatusAnswer | undefined>}
 */
async function statusOf(node) {
  const client = new RawClient(node.clientAddress);
  try {
    return await client.call({ type: 'getStatus' }, 1_000);
  } catch {
    return undefined;
  } finally {
    client.close();
  }
}

/**
 * Resident memory of a process in MiB (Linux).
 * @param {number | undefined} pid
 */
export function residentMiB(pid) {
  const status = readFileSync(`/proc/${pid ?? 'self'}/status`, 'utf8');
  return Number(/^VmRSS:\s+(\d+)/m.exec(status)?.[1] ?? 0) / 1024;
}

/**
 * @param {readonly number[]} values
 * @param {number} share the quantile, from 0 to 1
 */
export function quantile(values, share) {
  const sorted = [...values].sort((left, right) => left - right);
  return sorted[Math.min(sorted.length - 1, Math.floor(sorted.length * share))] ?? 0;
}
