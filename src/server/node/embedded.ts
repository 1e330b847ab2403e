/**
 * An embedded node for `fencepost/testing`. It runs the production server, replica and executor over a store that the
 * caller supplies. It has no disk and no peers, and is the only member of its cluster.
 */
import { randomBytes } from 'node:crypto';
import { performance } from 'node:perf_hooks';
import { setTimeout as delay } from 'node:timers/promises';
import { assert } from '../../base/assert.js';
import { LATEST_CLUSTER_VERSION } from '../../base/cluster-version.js';
import type { DirectoryId, Domain, NodeId } from '../../base/ids.js';
import {
  DEFAULT_TTL_MS,
  ELECTION_MAX_MS,
  ELECTION_MIN_MS,
  HEARTBEAT_MS,
  STATE_LIMITS,
  TICK_MS,
} from '../../base/limits.js';
import { ZERO_REVISION } from '../../base/revision.js';
import { liveLease } from '../../core/lease/lookup.js';
import { holdersOf } from '../../core/lease/shares.js';
import { expireNow } from '../../core/replica/expiry/clock.js';
import type { Store } from '../../core/replica/ports.js';
import type { Replica } from '../../core/replica/replica.js';
import type { Event, Genesis } from '../../core/replica/types.js';
import { NO_HTTP, type StartConfig } from '../config/types.js';
import type { Log } from '../log/log.js';
import { type Ending, Node } from './node.js';
import { type NodePorts, systemPorts } from './ports.js';

/** The options of {@link startEmbeddedNode}. */
export interface EmbeddedNodeOptions {
  /** Name of the cluster. */
  readonly cluster: string;
  /** Creates a store that contains only this Genesis record. */
  readonly createStore: (genesis: Genesis) => Store;
  /** Called if the node fails with an internal error. Never called before `startEmbeddedNode` resolves. */
  readonly failed: (error: Error) => void;
}

/** A running embedded node. */
export interface EmbeddedNode {
  /** The client port on 127.0.0.1. */
  readonly port: number;
  /** Expires the lease of a domain or slot now. Resolves once that is applied; with false if there is no lease. */
  expire(domain: Domain): Promise<boolean>;
  /** Responds to the open calls and shuts down. If the node has failed, rejects with that error. */
  stop(): Promise<void>;
}

const NODE = 'n1' as NodeId;
/** The step by which the clock is advanced before the first election. One replica step runs at most ten ticks. */
const SKIP_MS = 10 * TICK_MS;
/** The polling interval for conditions. */
const POLL_MS = 5;

const NULL_LOG: Log = {
  debugging: false,
  debug: () => undefined,
  info: () => undefined,
  warn: () => undefined,
  error: () => undefined,
  audit: () => undefined,
  flush: () => Promise.resolve(),
  flushNow: () => undefined,
};

/** Starts an embedded node. Resolves when the node serves requests. */
export async function startEmbeddedNode({ cluster, createStore, failed }: EmbeddedNodeOptions): Promise<EmbeddedNode> {
  let skippedMs = 0;
  let running: { readonly replica: Replica; readonly dispatch: (event: Event) => void } | undefined;
  let ending: Ending | undefined;
  const { promise: ended, resolve: end }: PromiseWithResolvers<void> = Promise.withResolvers();
  let started = false;
  const ports: NodePorts = {
    ...embeddedPorts(createStore),
    time: () => ({ nowMs: performance.now() + skippedMs, unixMs: Date.now() }),
    onReplicaStarted: (replica, dispatch) => (running = { replica, dispatch }),
  };
  const onEnd = (how: Ending): void => {
    ending = how;
    end();
    const error = errorOf(how);
    if (started && error !== undefined) failed(error);
  };
  const node = new Node(configOf(cluster), 'testing', NULL_LOG, onEnd, ports);
  await node.start();
  while (running?.replica.context.leadership?.ready === undefined) {
    if (ending !== undefined) {
      node.stop();
      throw errorOf(ending) ?? new Error('the server was stopped during startup');
    }
    await delay(POLL_MS);
    // This node is the only candidate, so it is safe to fast-forward the election timeout.
    skippedMs += SKIP_MS;
  }
  started = true;
  const { replica, dispatch } = running;
  const { clientPort: port } = node;
  assert(port !== undefined, 'a running node has no client port');
  return {
    port,
    expire: async (domain) => {
      const leases = holdersOf(replica.context.lease, domain);
      if (leases.length === 0) return false;
      while (ending === undefined && leases.some((lease) => liveLease(replica.context.lease, lease))) {
        const { leadership, time } = replica.context;
        // Repeat in every iteration, because a renewal in flight extends the deadline again.
        for (const lease of leases) {
          const timer = leadership?.expiry.clock.timers.get(lease.domain);
          if (leadership !== undefined && timer?.token === lease.token)
            expireNow(leadership.expiry.clock, timer, time.nowMs);
        }
        dispatch({ type: 'tick' });
        await delay(POLL_MS);
      }
      return true;
    },
    stop: async () => {
      node.stop();
      await ended;
      const error = ending === undefined ? undefined : errorOf(ending);
      if (error !== undefined) throw error;
    },
  };
}

function errorOf(ending: Ending): Error | undefined {
  switch (ending.type) {
    case 'stopped':
    case 'repair':
      return undefined;
    case 'refused':
      return new Error(ending.message);
    case 'disk':
    case 'defect':
      return ending.error;
  }
}

function configOf(cluster: string): StartConfig {
  const peerAddress = '127.0.0.1:0';
  return {
    cluster,
    nodeId: NODE,
    dataDir: '',
    clientAddress: '127.0.0.1:0',
    peerAddress,
    httpAddress: NO_HTTP,
    apiAddress: NO_HTTP,
    apiHosts: [],
    monitoredDomains: [],
    drainMs: 0,
    members: [{ nodeId: NODE, peerAddress }],
    form: true,
    floor: ZERO_REVISION,
    holdMs: 0,
    bootstrapPermitFile: '',
    autoRepair: false,
    formDelayMs: 0,
    maxClusterVersion: LATEST_CLUSTER_VERSION,
    clientCertFile: '',
    clientKeyFile: '',
    clientCaFile: '',
    peerCertFile: '',
    peerKeyFile: '',
    peerCaFile: '',
    accessFile: '',
    insecure: false,
    diskFloorBytes: 0,
    historyBytes: 0,
    memoryQuotaBytes: 0,
    tickMs: TICK_MS,
    heartbeatMs: HEARTBEAT_MS,
    electionMinMs: ELECTION_MIN_MS,
    electionMaxMs: ELECTION_MAX_MS,
    defaultTtlMs: DEFAULT_TTL_MS,
    queueLimit: STATE_LIMITS.queue,
    leasesPerPrincipal: STATE_LIMITS.leasesPerPrincipal,
    waitersPerPrincipal: STATE_LIMITS.waitersPerPrincipal,
    prefixQuotas: [],
    logLevel: 'error',
    auditGrants: false,
    auditReleases: false,
  };
}

function embeddedPorts(createStore: (genesis: Genesis) => Store): NodePorts {
  let store: Store | undefined;
  return {
    ...systemPorts,
    makePrivate: () => Promise.resolve(),
    inspectDirectory: () => Promise.resolve({ type: 'empty' }),
    prepareDirectory: () => Promise.resolve(randomBytes(16).toString('hex') as DirectoryId),
    storeGenesis: (_, genesis) => {
      store = createStore(genesis);
      return Promise.resolve();
    },
    openStore: () => {
      assert(store !== undefined, 'the store was opened before it was created');
      return Promise.resolve(store);
    },
    diskFree: () => Promise.resolve(Number.MAX_SAFE_INTEGER),
    lostFileCheck: () => () => Promise.resolve(undefined),
    createTransport: () => ({
      listen: () => Promise.resolve(0),
      ask: () => Promise.reject(new Error('there is no other member')),
      monitor: {
        status: () => Promise.reject(new Error('there is no other member')),
        reportDivergence: () => Promise.reject(new Error('there is no other member')),
        history: () => Promise.reject(new Error('there is no other member')),
        historyBlock: () => Promise.reject(new Error('there is no other member')),
        hash: () => Promise.reject(new Error('there is no other member')),
      },
      activate: () => undefined,
      perform: () => undefined,
      chunkStaged: () => undefined,
      close: () => Promise.resolve(),
    }),
  };
}
