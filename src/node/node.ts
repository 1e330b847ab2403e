/**
 * One node: what `fencepost start` runs. Listens, forms or opens its directory, runs the replica, stops in order.
 * Assembly only; every decision is made elsewhere.
 */
import { randomBytes } from 'node:crypto';
import { performance } from 'node:perf_hooks';
import { AssertionFailed } from '../base/assert.js';
import { failure } from '../base/errors.js';
import type { BootId, DirectoryId, Incarnation } from '../base/ids.js';
import { MAX_TTL_MS } from '../base/limits.js';
import { createForming, FORMAT } from '../bootstrap/machine.js';
import { findRequest } from '../lease/lookup.js';
import { limitsAlarm } from '../replica/limits.js';
import type { Store } from '../replica/ports.js';
import { createReplica, type Replica } from '../replica/replica.js';
import { headerOf } from '../replica/requests/header.js';
import { failed } from '../replica/state.js';
import type { Event, Genesis, Hello, ListedMember } from '../replica/types.js';
import { CallTable } from '../server/call-table.js';
import { type ClientServer, createClientServer } from '../server/client-server.js';
import { WatchTable } from '../server/watch-table.js';
import { DirectoryRefused } from '../storage/refused.js';
import type { Transport } from '../transport/transport.js';
import { entryCodec } from '../wire/record/command.js';
import { FormingDriver } from './bootstrap.js';
import { addressesOf, limitsOf, replicaOptions } from './config/replica-options.js';
import type { NodeConfig } from './config/types.js';
import { Connections } from './connections.js';
import { createExecutor, type Executor } from './executor.js';
import type { Log } from './log.js';
import { addCertificateGauges } from './metrics/certificates.js';
import { addConnectionMetrics } from './metrics/connections.js';
import { Monitor } from './monitor.js';
import { type NodePorts, systemPorts } from './ports.js';
import { startTicker } from './ticker.js';
import { loadTls } from './tls/node-tls.js';
import { UsageFaults } from './usage-error.js';

/** How a node ended. */
export type Ending =
  | { readonly type: 'stopped' }
  /** The directory or the other members refuse it. */
  | { readonly type: 'refused'; readonly message: string }
  /** A write to the disk failed: nothing of this process may be trusted or answered any more. */
  | { readonly type: 'disk'; readonly error: Error }
  /** An assertion failed. */
  | { readonly type: 'defect'; readonly error: Error };

/** Open calls get this long when the node stops. */
const CLOSE_GRACE_MS = 500;
const DISK_LOOK_MS = 1_000;

/** See the head of the file. */
export class Node {
  readonly #config: NodeConfig;
  readonly #log: Log;
  readonly #end: (ending: Ending) => void;
  readonly #ports: NodePorts;
  readonly #boot = hexId() as BootId;
  readonly #calls = new CallTable();
  readonly #watches = new WatchTable();
  readonly #server: ClientServer;
  readonly #transport: Transport;
  readonly #monitor: Monitor;
  #directory: DirectoryId | undefined;
  #forming: FormingDriver | undefined;
  #waitingFor: string[] = [];
  /** The names of the members, as compared last. */
  #members = '';
  #store: Store | undefined;
  #replica: Replica | undefined;
  #executor: Executor | undefined;
  #timers: (() => void)[] = [];
  /** What is being opened: a stop waits for it, or ports and directory would be taken after they were given back. */
  #opening: Promise<void> = Promise.resolve();
  #stopping = false;
  /** The executor carries out nothing any more. */
  #failed = false;
  #clientPort: number | undefined;

  /** `end` is called once. `version` is shown by status. Throws {@link UsageFaults} for the certificate files. */
  constructor(
    config: NodeConfig,
    version: string,
    log: Log,
    end: (ending: Ending) => void,
    ports: NodePorts = systemPorts,
  ) {
    this.#config = config;
    this.#ports = ports;
    this.#log = log;
    let ended = false;
    this.#end = (ending) => {
      if (ended) return;
      ended = true;
      end(ending);
    };
    const limits = { minTtlMs: 3 * config.electionMaxMs, maxTtlMs: MAX_TTL_MS, defaultTtlMs: config.defaultTtlMs };
    const { nodeId: node, cluster } = config;
    const tls = loadTls(config, log);
    this.#timers.push(tls.watch());
    const connections = new Connections(log);
    this.#server = createClientServer(
      config.clientAddress,
      connections.pools.client,
      {
        node,
        cluster,
        version,
        limits,
        calls: this.#calls,
        watches: this.#watches,
        isWaiting: (request) => {
          const state = this.#replica?.context.lease;
          return state !== undefined && findRequest(state, request)?.type === 'waiting';
        },
        waitingFor: () => this.#waitingFor,
      },
      (error) => {
        if (error instanceof AssertionFailed) this.#end({ type: 'defect', error });
        else log.error('a call failed in an unexpected way', { error: String(error) });
      },
      tls.client,
    );
    this.#monitor = new Monitor(config.httpAddress, connections.pools.http, log, () => ({
      waitingFor: this.#waitingFor,
      stopping: this.#stopping,
    }));
    addCertificateGauges(this.#monitor.registry, tls.certificates);
    addConnectionMetrics(this.#monitor.registry, connections, this.#server.backlog);
    this.#transport = ports.createTransport({
      node,
      bind: config.peerAddress,
      pool: connections.pools.peer,
      tls: tls.peer,
      listener: (event) => {
        this.#monitor.heard(event);
        this.#executor?.dispatch(event);
      },
      onForm: (request) => this.#forming?.answer(request) ?? Promise.reject(new Error('this node is starting')),
      openSnapshot: () => {
        if (this.#store === undefined) throw new Error('a snapshot was asked for before the store was opened');
        return this.#store.openSnapshot();
      },
      log: (level, message, fields) => {
        log[level](message, fields);
      },
    });
  }

  /**
   * Listens and begins. Rejects with {@link UsageFaults} when a port is taken, with {@link DirectoryRefused} for the
   * directory. What else goes wrong is the node's ending, at a start as later.
   */
  async start(): Promise<void> {
    this.#opening = this.#open();
    try {
      await this.#opening;
    } catch (error) {
      if (error instanceof UsageFaults || error instanceof DirectoryRefused) throw error;
      this.#end(
        error instanceof AssertionFailed
          ? { type: 'defect', error }
          : { type: 'disk', error: error instanceof Error ? error : new Error(textOf(error)) },
      );
    }
  }

  async #open(): Promise<void> {
    const { dataDir: path, cluster, nodeId: node } = this.#config;
    const expected = { cluster, node };
    const found = await this.#ports.inspectDirectory(path, expected);
    await this.#listen();
    if (found.type === 'member') this.#store = await this.#ports.openStore(path, expected);
    this.#directory =
      found.type === 'member' ? found.identity.directory : await this.#ports.prepareDirectory(path, expected);
    this.#forming = this.#form(this.#directory, this.#store?.loaded.genesis);
    this.#forming.start();
  }

  /** The port at which clients are served; undefined before it is bound. */
  get clientPort(): number | undefined {
    return this.#clientPort;
  }

  /** Serves on for `drainMs`, hands over, answers what it took, closes. The ending is `stopped`. */
  stop(): void {
    if (this.#stopping) return;
    this.#stopping = true;
    this.#log.info('stopping');
    this.#server.setServing(false);
    const handOver = (): void => {
      if (this.#executor === undefined || this.#failed) this.#close();
      else this.#executor.dispatch({ type: 'stop' });
    };
    // A node that was never ready is known to no load balancer.
    if (this.#config.drainMs === 0 || this.#executor === undefined) handOver();
    else setTimeout(handOver, this.#config.drainMs);
  }

  async #listen(): Promise<void> {
    const results = await Promise.allSettled([this.#server.listen(), this.#transport.listen(), this.#monitor.listen()]);
    const [clients] = results;
    if (clients.status === 'fulfilled') this.#clientPort = clients.value;
    const faults = results.flatMap((result) => (result.status === 'rejected' ? [textOf(result.reason)] : []));
    if (faults.length === 0) return;
    await Promise.all([this.#server.close(0), this.#transport.close(), this.#monitor.close()]);
    throw new UsageFaults('The node cannot listen', faults);
  }

  #form(directory: DirectoryId, genesis: Genesis | undefined): FormingDriver {
    const { cluster, nodeId: node, dataDir, form, floor, holdMs } = this.#config;
    const forming = createForming({
      self: { node, directory },
      boot: this.#boot,
      cluster,
      members: addressesOf(this.#config),
      form,
      floor: floor === 0 ? undefined : floor,
      holdMs,
      limits: limitsOf(this.#config),
      incarnation: hexId() as Incarnation,
      genesis,
    });
    return new FormingDriver(forming, {
      time: this.#ports.time,
      ask: (peer, request, timeoutMs) => this.#transport.ask(peer, request, timeoutMs),
      store: (record) => {
        const accept = async (): Promise<void> => {
          await this.#ports.storeGenesis(dataDir, record, { node, directory });
          this.#store = await this.#ports.openStore(dataDir, { cluster, node });
        };
        this.#opening = accept();
        return this.#opening;
      },
      formed: (record) => {
        this.#run(record, directory);
      },
      refused: (message) => {
        this.#end({ type: 'refused', message });
      },
      failed: (error) => {
        this.#end({ type: 'disk', error: error instanceof Error ? error : new Error(textOf(error)) });
      },
      log: (message) => {
        this.#waitingFor = [message];
        this.#log.info(message);
      },
    });
  }

  #run(genesis: Genesis, directory: DirectoryId): void {
    const store = this.#store;
    if (store === undefined || this.#stopping) return;
    const { cluster, nodeId: node, tickMs } = this.#config;
    this.#waitingFor = [];
    const otherLimits = limitsAlarm(limitsOf(this.#config), store.loaded.summary.limits);
    if (otherLimits !== undefined) this.#log.warn(otherLimits);
    const replica = createReplica(
      replicaOptions(this.#config, directory),
      entryCodec,
      store.loaded,
      this.#monitor.meter,
    );
    store.releaseLoaded();
    this.#monitor.runs(replica.context);
    const executor = createExecutor(replica, {
      store,
      peers: this.#transport,
      clients: this.#calls,
      time: this.#ports.time,
      watchers: this.#watches,
      schedule: (turn) => {
        setImmediate(turn);
      },
      observer: {
        log: ({ level, message, fields, detail }) => {
          if (level === 'audit') this.#log.audit(message, fields, detail);
          else this.#log[level](message, fields);
        },
        serving: ({ serving, leader }) => {
          this.#log.info(serving ? 'serving' : 'not serving', leader === undefined ? {} : { leader });
          this.#server.setServing(serving && !this.#stopping);
        },
        configured: (members) => {
          this.#forming?.configured(members);
          this.#compareMembers(members);
        },
        stopped: () => {
          // Waiters, and calls that found no leader in time: an answer tells them more than a broken connection.
          const result = failed(failure('SHUTTING_DOWN', `node ${node} is stopping; repeat the call at another node`));
          this.#calls.endAll(headerOf(replica.context, result), result);
          this.#close();
        },
        failed: (cause, error) => {
          this.#failed = true;
          this.#end({ type: cause === 'disk' ? 'disk' : 'defect', error });
        },
      },
    });
    this.#replica = replica;
    this.#executor = executor;
    const dispatch = (event: Event): void => {
      executor.dispatch(event);
    };
    const hello: Hello = {
      cluster,
      incarnation: genesis.incarnation,
      node,
      directory,
      boot: this.#boot,
      format: FORMAT,
      memoryQuotaBytes: replica.context.options.memoryQuotaBytes,
    };
    this.#transport.activate(hello);
    this.#calls.attach(dispatch);
    this.#ports.runs(replica, dispatch);
    this.#watches.attach(dispatch);
    this.#timers.push(
      startTicker(tickMs, () => performance.now(), dispatch),
      this.#watchDisk(dispatch),
    );
    const { base } = genesis.history;
    this.#log.audit('member of a history', { cluster, incarnation: genesis.incarnation, base, directory });
  }

  /** Who is a member, the cluster says; the configuration file served to begin, and is no fault when it is old. */
  #compareMembers(listed: readonly ListedMember[]): void {
    const configured = namesOf(this.#config.members.map(({ nodeId }) => nodeId));
    const members = namesOf(listed.map(({ node }) => node));
    if (members === this.#members) return;
    this.#members = members;
    if (members !== configured)
      this.#log.info('the cluster has other members than the configuration names; its own count', {
        configured,
        members,
      });
  }

  #watchDisk(dispatch: (event: Event) => void): () => void {
    const look = (): void => {
      this.#ports.diskFree(this.#config.dataDir).then(
        (bytes) => {
          dispatch({ type: 'diskFree', bytes });
        },
        (error: unknown) => {
          // A deleted file still takes writes and syncs, and none of that is there after a restart.
          if (error instanceof Error && 'code' in error && error.code === 'ENOENT') {
            const next = 'to begin anew stop all nodes before their directories are deleted';
            this.#end({ type: 'disk', error: new Error(`${this.#config.dataDir} is gone; ${next}`) });
            return;
          }
          this.#log.warn('the free space of the data directory cannot be read', { error: textOf(error) });
        },
      );
    };
    look();
    const timer = setInterval(look, DISK_LOOK_MS);
    return () => {
      clearInterval(timer);
    };
  }

  #close(): void {
    const closing = async (): Promise<void> => {
      await Promise.allSettled([this.#opening]);
      this.#forming?.stop();
      await this.#server.close(CLOSE_GRACE_MS);
      await this.#transport.close();
      for (const stop of this.#timers) stop();
      this.#executor?.halt();
      await this.#store?.close();
      await this.#monitor.close();
      this.#end({ type: 'stopped' });
    };
    closing().catch((error: unknown) => {
      this.#end({ type: 'disk', error: error instanceof Error ? error : new Error(textOf(error)) });
    });
  }
}

function namesOf(nodes: readonly string[]): string {
  return [...new Set(nodes)].sort().join(' ');
}

function hexId(): string {
  return randomBytes(16).toString('hex');
}

function textOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}
