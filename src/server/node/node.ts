import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { performance } from 'node:perf_hooks';
import { parseAddress } from '../../base/address.js';
import { AssertionFailed } from '../../base/assert.js';
import { errorMessage } from '../../base/error-message.js';
import { failure } from '../../base/errors.js';
import type { BootId, DirectoryId, Incarnation } from '../../base/ids.js';
import { MAX_TTL_MS } from '../../base/limits.js';
import { createBootstrap } from '../../core/bootstrap/machine.js';
import { findRequest } from '../../core/lease/lookup.js';
import { lastPosition } from '../../core/raft/log.js';
import { isCommittedMember, outranks } from '../../core/raft/replacement.js';
import { RolledBack } from '../../core/raft/rollback.js';
import { configurationAt } from '../../core/raft/view.js';
import { clusterPolicy, denialsAreFinal, rulesAreCurrent } from '../../core/replica/access/state.js';
import { limitsAlarm } from '../../core/replica/limits.js';
import { currentConfiguration } from '../../core/replica/membership/current.js';
import type { Store } from '../../core/replica/ports.js';
import { createReplica, type Replica } from '../../core/replica/replica.js';
import { failed, headerOf } from '../../core/replica/state.js';
import type { Event, Genesis, Hello, ListedMember } from '../../core/replica/types.js';
import { CallTable } from '../api/admission/call-table.js';
import { WatchTable } from '../api/admission/watch-table.js';
import type { ApiOptions } from '../api/http/server.js';
import { type ClientServer, createClientServer } from '../api/client-server.js';
import { SET_ASIDE_FOLDER } from '../storage/directory.js';
import type { LostFile } from '../storage/lost-files.js';
import { nodeStorage } from '../storage/ports.js';
import { holdsPredecessor } from '../storage/predecessor.js';
import { DirectoryRefused } from '../storage/refused.js';
import { beginReplacement, type Replacement } from '../storage/replace.js';
import { retireDirectory, type Retirement, retirementOf, retirementOfFailing } from '../storage/retired.js';
import { isClientCall } from '../transport/snapshot-throttle.js';
import type { Transport } from '../transport/transport.js';
import { createCalendar } from './calendar.js';
import { entryCodec } from '../../wire/record/command.js';
import { NodeAccess } from '../credentials/access/node-access.js';
import { backupSource } from '../backup/source.js';
import { BackupWatch } from './backup-watch.js';
import { BootstrapDriver } from './bootstrap.js';
import type { PolledFiles } from '../config/polled-files.js';
import { addressesOf, limitsOf, replicaOptions } from '../config/replica-options.js';
import { NO_HTTP, type NodeConfig, type StartConfig } from '../config/types.js';
import { UsageError } from '../config/usage-error.js';
import { Connections } from './connections.js';
import { startDashboard } from '../monitoring/dashboard/pages.js';
import { type DataDirectory, openDataDirectory } from './data-directory.js';
import { DirectoryRetry } from './directory-retry.js';
import { watchDisk } from './disk-watch.js';
import { createExecutor, type Executor } from './executor.js';
import { InstalledRun } from './installed-run.js';
import { traced } from '../log/debug-trace.js';
import type { Log } from '../log/log.js';
import { addCertificateGauges } from '../monitoring/metrics/certificates.js';
import { addConnectionMetrics } from './connection-metrics.js';
import { Monitor } from '../monitoring/monitor.js';
import { PermitWatch } from './permit-watch.js';
import { directorySteps, type NodePorts, systemPorts } from './ports.js';
import { watchReplacement } from './replacement-watch.js';
import { Rivals } from './rivals.js';
import { yieldingToAccepts } from './schedule-turn.js';
import { startTicker } from './ticker.js';
import { loadTls } from '../credentials/tls/node-tls.js';

const UNUSABLE_DIRECTORY =
  'the data directory cannot be used, so the node waits for a majority of the others to repair it; if there is none, see docs/operations/recovery.md';

/** The reason why a node ended. */
export type Ending =
  | { readonly type: 'stopped' }
  /** The data directory is unusable, or the other members rejected this node. */
  | { readonly type: 'refused'; readonly message: string }
  /** The node has released everything, and a new node must start on its directory, to repair it or to use it again. */
  | { readonly type: 'repair' }
  /** A disk write failed. The in-memory state can no longer be trusted, so no further response may be sent. */
  | { readonly type: 'disk'; readonly error: Error }
  /** An assertion failed. */
  | { readonly type: 'defect'; readonly error: Error };

/** The time that open calls get to finish when the server closes. */
const CLOSE_GRACE_MS = 500;

/**
 * The node that `fencepost start` runs. It binds the ports, bootstraps or opens the data directory, runs the replica
 * and shuts down in order. This class only wires the components together and makes no protocol decisions.
 */
export class Node {
  readonly #config: StartConfig;
  readonly #log: Log;
  readonly #end: (ending: Ending) => void;
  readonly #ports: NodePorts;
  readonly #boot = hexId() as BootId;
  readonly #calls = new CallTable();
  readonly #watches = new WatchTable();
  readonly #server: ClientServer;
  readonly #api: ReturnType<typeof serveApi>;
  readonly #transport: Transport;
  readonly #monitor: Monitor;
  readonly #files: readonly PolledFiles[];
  readonly #permit: PermitWatch;
  readonly #rivals: Rivals;
  readonly #access: NodeAccess;
  #bootstrap: BootstrapDriver | undefined;
  #retry: DirectoryRetry | undefined;
  #waitingFor: string[] = [];
  /** The member names at the last call of `#compareMembers`. */
  #members = '';
  #store: Store | undefined;
  #replica: Replica | undefined;
  #executor: Executor | undefined;
  #timers: (() => void)[] = [];
  /** The pending open. Shutdown waits for it; otherwise it could take the ports or directory after their release. */
  #opening: Promise<unknown> = Promise.resolve();
  #stopping = false;
  #closing = false;
  /** Set when the executor has failed and performs no more effects. */
  #failed = false;
  #clientPort: number | undefined;
  /** The monotonic time of the last client call. A snapshot transfer yields to recent calls. */
  #lastCallAt = -Infinity;
  /** The time at which the executor's latest turn was scheduled. All calls of that turn share this reading. */
  #turnAt = -Infinity;

  /** `end` is called once. Status reports `version`. Throws {@link UsageError} if a TLS or access file is invalid. */
  constructor(
    config: StartConfig,
    version: string,
    log: Log,
    end: (ending: Ending) => void,
    ports: NodePorts = systemPorts,
    settingsFile?: string,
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
    const access = new NodeAccess(config, log);
    this.#access = access;
    this.#permit = new PermitWatch(config, log);
    this.#rivals = new Rivals(log, ports.time);
    const run = settingsFile === undefined ? undefined : new InstalledRun(settingsFile);
    const backups = settingsFile === undefined ? undefined : new BackupWatch(settingsFile);
    this.#files = [...tls.certificates, access.file, run, backups].filter((each) => each !== undefined);
    const connections = new Connections(log);
    this.#monitor = new Monitor(config.httpAddress, connections.pools.http, version, log, () => ({
      waitingFor: this.#waitingFor,
      emptyDirectory: this.#permit.emptyDirectory,
      stopping: this.#stopping,
      alarms: [...[...this.#files, access.issuers].flatMap(({ alarm }) => alarm ?? []), ...this.#rivals.alarms],
      accessDigest: access.file?.rules.digest,
      initRun: run?.id,
      withoutBackupMs: backups?.withoutBackupMs,
    }));
    this.#server = createClientServer(
      config.clientAddress,
      connections.pools.client,
      {
        node,
        cluster,
        version,
        limits,
        access: access.control,
        calls: this.#calls,
        watches: this.#watches,
        meter: this.#monitor.calls,
        isWaiting: (request) => {
          const state = this.#replica?.context.lease;
          return state !== undefined && findRequest(state, request)?.type === 'waiting';
        },
        waitingFor: () => this.#waitingFor,
        completeStatus: (status) => this.#monitor.completeStatus(status),
      },
      (error) => {
        if (error instanceof AssertionFailed) this.#end({ type: 'defect', error });
        else log.error('a call failed unexpectedly', { error: String(error) });
      },
      tls.client,
    );
    const source = backupSource(log, this.#dispatch.bind(this), () => ({
      store: this.#store,
      context: this.#replica?.context,
    }));
    this.#server.serveBackups(backups?.observe(source) ?? source);
    this.#api = serveApi(this.#server, config, () => startDashboard(this.#monitor, log, this.#timers));
    addCertificateGauges(this.#monitor.registry, tls.certificates);
    addConnectionMetrics(this.#monitor.registry, connections, this.#server.backlog);
    this.#timers.push(tls.watch(), access.start(this.#monitor.registry));
    this.#monitor.warnings.add(tls.warnings);
    for (const file of [run, backups]) if (file !== undefined) this.#timers.push(file.watch(log));
    this.#transport = ports.createTransport({
      node,
      bind: config.peerAddress,
      pool: connections.pools.peer,
      tls: tls.peer,
      listener: (event) => {
        this.#monitor.observe(event);
        this.#dispatch(event);
      },
      reporter: this.#monitor.reporter,
      outranks: (caller, admitted) =>
        this.#replica !== undefined && outranks(this.#replica.context.raft, caller, admitted),
      lastPosition: () => this.#replica && lastPosition(this.#replica.context.raft.log),
      lastCallAt: () => this.#lastCallAt,
      echoTimeoutMs: config.electionMaxMs,
      onForm: (request) => this.#bootstrap?.respond(request) ?? Promise.reject(new Error('this node is starting')),
      onStranger: (hello) => this.#bootstrap?.dialled(hello),
      onRejected: (peer) => this.#bootstrap?.rejectedBy(peer),
      openSnapshot: () => {
        if (this.#store === undefined) throw new Error('a snapshot was requested before the store was opened');
        return this.#store.openSnapshot();
      },
      log: (level, message, fields) => {
        log[level](message, fields);
      },
    });
  }

  /**
   * Binds the ports and opens the data directory. Rejects with {@link UsageError} if a port is in use, and with
   * {@link DirectoryRefused} if the directory is unusable. Any other failure, now or later, is reported through `end`.
   */
  async start(): Promise<void> {
    this.#opening = this.#open();
    try {
      await this.#opening;
    } catch (error) {
      if (error instanceof UsageError || error instanceof DirectoryRefused) throw error;
      this.#end(storageFailure(error));
    }
  }

  async #open(): Promise<void> {
    const { dataDir: path, autoRepair } = this.#config;
    const steps = directorySteps(this.#config, this.#ports, () => this.#listen());
    const opened = await openDataDirectory(steps, autoRepair);
    this.#store = opened.store;
    // At every start, because a copy, an earlier release or Kubernetes may have opened the directory to others.
    await this.#ports.makePrivate(path);
    // The issuers write their cache into the directory, which must stay as it is until a leader agrees to its repair.
    if (opened.replacement?.hasOldFiles !== true) this.#access.issuers.start(path);
    else this.#log.error(UNUSABLE_DIRECTORY, { cause: opened.replacement.cause, detail: opened.replacement.detail });
    this.#timers.push(this.#monitor.warnings.keepLogging(this.#log));
    this.#bootstrap = this.#createBootstrapDriver(opened);
    if (opened.store === undefined) await this.#permit.watch(opened.directory, () => this.#bootstrap?.permit());
    const returned = (): void => {
      this.#log.info('the data directory can be used again, so the node needs no repair and starts again');
      this.#close({ type: 'repair' });
    };
    if (opened.replacement !== undefined)
      this.#retry = new DirectoryRetry(opened.replacement, { ...steps, after: nodeStorage.after, returned });
    this.#bootstrap.start();
  }

  /** The client port; undefined before it is bound. */
  get clientPort(): number | undefined {
    return this.#clientPort;
  }

  /** Loads the certificates and the access file without waiting for the next polls. Invalid files change nothing. */
  async reload(): Promise<void> {
    await Promise.all(this.#files.map((files) => files.poll(true)));
    for (const { alarm } of this.#files) if (alarm !== undefined) this.#log.warn(alarm);
    this.#log.info('read the certificates and the access file again; a change of the configuration needs a restart');
  }

  /**
   * Keeps serving for `drainMs`, transfers leadership, sends a large fleet away over a few seconds, responds to the open
   * calls, and ends with `stopped`.
   */
  stop(): void {
    if (this.#stopping) return;
    this.#stopping = true;
    this.#log.info('stopping');
    this.#dispatch({ type: 'draining' });
    this.#server.setServing(false);
    const shutDown = (): void => {
      if (this.#executor === undefined || this.#failed) this.#close();
      else this.#executor.dispatch({ type: 'stop' });
    };
    const leave = (): void => {
      const hasPeers = this.#replica !== undefined && currentConfiguration(this.#replica.context).voters.length > 1;
      if (!hasPeers || !this.#server.isCrowded()) {
        shutDown();
        return;
      }
      this.#log.info('sending the clients to the other nodes, which takes a few seconds');
      this.#dispatch({ type: 'resign' });
      this.#server.dismissClients(shutDown);
    };
    // A node that was never ready is not in any load balancer, so it need not drain.
    if (this.#config.drainMs === 0 || this.#executor === undefined) leave();
    else setTimeout(leave, this.#config.drainMs);
  }

  async #listen(): Promise<void> {
    const others = [this.#transport.listen(), this.#monitor.listen(), this.#api?.listen()];
    const results = await Promise.allSettled([this.#server.listen(), ...others]);
    const [clients] = results;
    if (clients.status === 'fulfilled') this.#clientPort = clients.value;
    const problems = results.flatMap((result) => (result.status === 'rejected' ? [errorMessage(result.reason)] : []));
    if (problems.length === 0) return;
    await Promise.all([this.#server.close(0), this.#transport.close(), this.#monitor.close()]);
    throw new UsageError('The node cannot listen', problems);
  }

  #createBootstrapDriver({ directory, restored, replacement }: DataDirectory): BootstrapDriver {
    const { cluster, nodeId: node, dataDir, form, floor, holdMs, formDelayMs } = this.#config;
    const machine = createBootstrap({
      self: { node, directory },
      boot: this.#boot,
      cluster,
      members: addressesOf(this.#config),
      form,
      floor: floor === 0 ? undefined : floor,
      freezeMs: holdMs,
      formDelayMs,
      limits: limitsOf(this.#config),
      incarnation: hexId() as Incarnation,
      genesis: this.#store?.loaded.genesis,
      restored,
      replacement,
      isCommitted: (member) => this.#replica !== undefined && isCommittedMember(this.#replica.context.raft, member),
    });
    return new BootstrapDriver(machine, {
      time: this.#ports.time,
      ask: (peer, request, timeoutMs) => this.#transport.ask(peer, request, timeoutMs),
      store: (record, replaces) => {
        const accept = async (): Promise<boolean> => {
          if ((await this.#retry?.giveUp()) === false) return false;
          if (replaces && replacement !== undefined) await this.#beginReplacement(replacement);
          await this.#ports.storeGenesis(dataDir, record, { node, directory });
          this.#store = await this.#ports.openStore(dataDir, { cluster, node });
          return true;
        };
        const accepting = accept();
        this.#opening = accepting;
        return accepting;
      },
      formed: (record) => {
        this.#permit.useUp();
        this.#run(record, directory);
      },
      refused: (message) => {
        this.#end({ type: 'refused', message });
      },
      superseded: (reason) => {
        this.#bootstrap?.stop();
        this.#retire({ reason });
      },
      rival: (hello) => {
        this.#rivals.note(hello);
      },
      failed: (error) => {
        this.#end(storageFailure(error));
      },
      log: (message) => {
        this.#waitingFor = [message];
        this.#log.info(message);
      },
    });
  }

  async #beginReplacement(replacement: Replacement): Promise<void> {
    const { cluster, nodeId: node, dataDir } = this.#config;
    const { cause, detail, hasOldFiles } = replacement;
    await beginReplacement(dataDir, { cluster, node }, replacement, this.#ports.time().unixMs);
    const kept = hasOldFiles ? { oldFiles: join(dataDir, SET_ASIDE_FOLDER) } : {};
    this.#log.audit('data directory repaired', { cause, method: 'replace', detail, ...kept });
    if (hasOldFiles) this.#access.issuers.start(dataDir);
  }

  #run(genesis: Genesis, directory: DirectoryId): void {
    const store = this.#store;
    if (store === undefined || this.#stopping) return;
    const { cluster, nodeId: node } = this.#config;
    this.#waitingFor = [];
    const otherLimits = limitsAlarm(limitsOf(this.#config), store.loaded.summary.limits);
    if (otherLimits !== undefined) this.#log.warn(otherLimits);
    const replica = createReplica(
      { ...replicaOptions(this.#config, directory), accessFile: this.#access.file?.rules },
      entryCodec,
      createCalendar(),
      store.loaded,
      this.#monitor.meter,
    );
    store.releaseLoaded();
    const dispatch = (event: Event): void => {
      this.#dispatch(event);
    };
    const running = { context: replica.context, dispatch };
    this.#monitor.attach(running, this.#transport.monitor, this.#retire.bind(this), this.#config);
    const now = (): number => this.#ports.time().nowMs;
    const clients = (): number => this.#server.backlog.clients;
    const ticker = startTicker(replica, { now, dispatch, clients, fired: this.#monitor.loopDelay });
    const scheduleTurn = yieldingToAccepts(
      () => this.#server.accepted(),
      () => performance.now(),
    );
    const executor = createExecutor(traced(ticker.replica, this.#log), {
      store,
      peers: this.#transport,
      clients: this.#calls,
      time: this.#ports.time,
      watchers: this.#watches,
      schedule: (turn) => {
        this.#turnAt = performance.now();
        scheduleTurn(turn);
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
          this.#bootstrap?.configured(members);
          this.#compareMembers(members);
        },
        access: (effect) => {
          if (effect.type === 'denied') this.#access.denials.add(effect.denial);
          else this.#access.follow(effect.policy);
        },
        retire: (need) => {
          this.#retire(retirementOfFailing(need), false);
        },
        stopped: () => {
          // Waiters and calls that found no leader remain. An error tells them more than a broken connection would.
          const result = failed(failure('SHUTTING_DOWN', `node ${node} is stopping; retry the call on another node`));
          this.#calls.endAll(headerOf(replica.context, result), result);
          this.#close();
        },
        failed: (cause, error) => {
          this.#failed = true;
          if (error instanceof RolledBack) this.#retire(retirementOf(error));
          else this.#end({ type: cause === 'disk' ? 'disk' : 'defect', error });
        },
      },
    });
    this.#replica = replica;
    this.#executor = executor;
    this.#access.follow(clusterPolicy(replica.context.access));
    this.#access.attach({
      isCurrent: () => rulesAreCurrent(replica.context.access, replica.context.options, now()),
      isFinal: () => denialsAreFinal(replica.context.access, replica.context.options, now()),
      offer: (rules) => {
        dispatch({ type: 'accessFile', rules });
      },
    });
    const hello: Hello = {
      cluster,
      incarnation: genesis.incarnation,
      node,
      directory,
      boot: this.#boot,
      format: this.#config.maxClusterVersion,
      memoryQuotaBytes: replica.context.options.memoryQuotaBytes,
      editsQuotas: true,
      echoes: true,
      repairs: this.#config.autoRepair,
    };
    this.#transport.activate(hello);
    this.#calls.attach(this.#monitor.withPeerReads(dispatch, this.#calls));
    this.#ports.onReplicaStarted(replica, dispatch);
    this.#watches.attach(dispatch);
    const { dataDir, autoRepair } = this.#config;
    const canMend = async ({ isOnlyDeleted }: LostFile): Promise<boolean> => {
      const self = { type: 'member', cluster, node, directory, incarnation: genesis.incarnation } as const;
      const { configuration } = configurationAt(replica.context.raft, replica.context.applied);
      return autoRepair && (isOnlyDeleted || (await holdsPredecessor(dataDir, self, configuration)));
    };
    this.#timers.push(ticker.stop, watchDisk(dataDir, store, this.#ports, this.#log, dispatch, canMend, this.#end));
    this.#timers.push(watchReplacement(replica.context, this.#transport.monitor, this.#retire.bind(this)));
    const { base } = genesis.numbering;
    this.#log.audit('started as a cluster member', { cluster, incarnation: genesis.incarnation, base, directory });
  }

  #retire(retirement: Retirement, mayRepair = this.#config.autoRepair): void {
    const { reason: message, need } = retirement;
    const repairs = mayRepair && need !== undefined && !this.#stopping;
    this.#executor?.halt();
    this.#failed = true;
    this.#stopping = true;
    this.#server.setServing(false);
    const end = (): void => {
      this.#end({ type: 'refused', message });
    };
    const restart = (): void => {
      this.#log.error('this member leaves the cluster, and the node starts again to repair itself', { ...need });
      this.#close({ type: 'repair' });
    };
    retireDirectory(this.#config.dataDir, retirement).then(repairs ? restart : end, (error: unknown) => {
      this.#log.error('the data directory could not be marked as retired', { error: errorMessage(error) });
      end();
    });
  }

  #dispatch(event: Event): void {
    this.#executor?.dispatch(event);
    if (isClientCall(event)) this.#lastCallAt = this.#turnAt;
  }

  /** The Raft configuration defines the membership. The `members` setting only seeds it, and may be out of date. */
  #compareMembers(listed: readonly ListedMember[]): void {
    const configured = namesOf(this.#config.members.map(({ nodeId }) => nodeId));
    const members = namesOf(listed.map(({ node }) => node));
    if (members === this.#members) return;
    this.#members = members;
    if (members !== configured)
      this.#log.info("the cluster's members differ from the members setting; the cluster's list is used", {
        configured,
        members,
      });
  }

  #close(ending: Ending = { type: 'stopped' }): void {
    if (this.#closing) return;
    this.#closing = true;
    const closing = async (): Promise<void> => {
      await Promise.allSettled([this.#opening]);
      this.#bootstrap?.stop();
      this.#permit.stop();
      await this.#retry?.stop();
      await this.#server.close(CLOSE_GRACE_MS);
      await this.#transport.close();
      for (const stop of this.#timers) stop();
      this.#executor?.halt();
      // The store's lock also protects the history's files.
      if (this.#replica !== undefined) await this.#monitor.history.local.close();
      await this.#store?.close();
      await this.#monitor.close();
      this.#end(ending);
    };
    closing().catch((error: unknown) => {
      this.#end(storageFailure(error));
    });
  }
}

function storageFailure(error: unknown): Ending {
  if (error instanceof AssertionFailed) return { type: 'defect', error };
  return { type: 'disk', error: Error.isError(error) ? error : new Error(errorMessage(error)) };
}

function namesOf(nodes: readonly string[]): string {
  return [...new Set(nodes)].sort().join(' ');
}

function hexId(): string {
  return randomBytes(16).toString('hex');
}

/** Adds the API port and its dashboard to `server`. Returns undefined if the configuration disables the port. */
function serveApi(
  server: ClientServer,
  config: NodeConfig,
  dashboard: () => ApiOptions['pages'],
): ReturnType<ClientServer['serveApi']> | undefined {
  if (config.apiAddress === NO_HTTP) return undefined;
  return server.serveApi({ address: config.apiAddress, hosts: hostsOf(config), pages: dashboard() });
}

/** Returns `apiHosts`, and the names that the other settings give this node. */
function hostsOf({ apiHosts, apiAddress, clientAddress, members, nodeId }: NodeConfig): string[] {
  const own = members.filter((member) => member.nodeId === nodeId).map(({ peerAddress }) => peerAddress);
  const names = [apiAddress, clientAddress, ...own].flatMap((address) => parseAddress(address)?.host ?? []);
  return [...apiHosts, ...names.map((name) => name.toLowerCase().replace(/\.$/, ''))];
}
