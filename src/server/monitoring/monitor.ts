import { setTimeout as sleep } from 'node:timers/promises';
import { Registry } from '@prometheus-io/client';
import type { GetStatusAnswer } from '../../base/api.js';
import { assert } from '../../base/assert.js';
import type { ConnectionPool } from '../connection-pool.js';
import { committedMembers } from '../../core/raft/replacement.js';
import { otherNodes } from '../../core/replica/membership/current.js';
import { freezeLeftMs } from '../../core/replica/expiry/tracking.js';
import type { Meter } from '../../core/replica/metrics.js';
import type { ClientPort } from '../../core/replica/ports.js';
import { statusResponse } from '../../core/replica/reads/responses.js';
import { headerOf } from '../../core/replica/state.js';
import type { Event } from '../../core/replica/types.js';
import type { CallMeter } from '../api/admission/meter.js';
import type { Retirement } from '../storage/retired.js';
import type { MemberReporter, PeerMonitor } from '../transport/monitor.js';
import { NO_HTTP, type NodeConfig } from '../config/types.js';
import { ChangeCounts } from './dashboard/activity.js';
import { HistoryFetcher } from '../history/fetcher.js';
import { LeaseHistory } from '../history/history.js';
import { lastUse } from '../history/last-use.js';
import { type HistorySettings, LocalHistory } from '../history/local.js';
import type { Log } from '../log/log.js';
import { createCallMeter } from './metrics/calls.js';
import { addDomainGauges } from './metrics/domains.js';
import { addGauges } from './metrics/gauges.js';
import { addHistogram } from './metrics/histogram.js';
import { createMeter } from './metrics/meter.js';
import { addScheduleGauges } from './metrics/schedules.js';
import { addProcessMetrics } from './metrics/process.js';
import { scraped } from '../log/scraped.js';
import { createHttpServer, type HttpServer, type Page } from './http-server.js';
import { missedRuns } from '../../core/replica/schedules/views.js';
import { MonitoredDomains } from './monitored-domains.js';
import { PeerStatuses } from './peer-status.js';
import { notReadyReasons, notVotingReasons, type VoterProbe } from './readiness.js';
import { addRepairMetrics, repairWarnings } from './repairs.js';
import { StateComparison } from './state-comparison.js';
import { HASH_FORMAT, StateHasher } from './state-hasher.js';
import { Warnings } from './warnings.js';

/** The node's current state outside its replica. */
export interface NodeView {
  /** The conditions that the node is waiting for before it can bootstrap or join a cluster. */
  readonly waitingFor: readonly string[];
  /** The id of the data directory, while it holds no member. */
  readonly emptyDirectory?: string | undefined;
  readonly stopping: boolean;
  /** The alarms about files that could not be loaded. */
  readonly alarms?: readonly string[];
  /** Undefined without an access file. */
  readonly accessDigest?: string | undefined;
  /** Undefined without a configuration file. */
  readonly initRun?: string | undefined;
  /** Undefined unless scheduled backups are missing. */
  readonly withoutBackupMs?: number | undefined;
}

/** The parts that exist once the replica's state is loaded. */
interface Attached extends Pick<VoterProbe, 'context' | 'dispatch'> {
  readonly hasher: StateHasher;
  readonly comparison: StateComparison;
  readonly statuses: PeerStatuses;
  readonly history: LeaseHistory;
  readonly fetcher: HistoryFetcher;
  readonly domains: MonitoredDomains;
}

const OK: Page = { status: 200, body: 'ok\n' };

/**
 * Serves the probes and metrics on the HTTP port, and exchanges status and state hashes with the other members. The
 * monitor may raise an alarm or retire the member, but never influences what the replica decides.
 */
export class Monitor {
  /** The metrics of `/metrics`. Each node has its own registry, because a process may run several nodes. */
  readonly registry = new Registry();
  /** The node's warnings. Each part of the node adds its own source. */
  readonly warnings = new Warnings();
  /** The totals behind the dashboard's chart of leases. */
  readonly changes = new ChangeCounts();
  /** The meter that the replica reports to. */
  readonly meter: Meter = createMeter(this.registry, (index, applied, command) => {
    this.changes.add(applied);
    this.#attached?.hasher.applied(index);
    this.#attached?.history.local.applied(index, applied, command);
    this.#attached?.domains.applied(applied, command);
  });
  /** The meter that the client server reports to. */
  readonly calls: CallMeter;
  /** Responds to the monitoring calls of other members. It may be used after {@link attach}. */
  readonly reporter: MemberReporter;
  /**
   * Observes an event-loop delay in milliseconds. The quantiles of the Prometheus client's own collector are reset at each scrape,
   * so only one of two scrapers would see a stall.
   */
  readonly loopDelay = addHistogram(
    this.registry,
    'fencepost_event_loop_delay_seconds',
    "How late the node's periodic timer fires. A delay near the election timeout causes a leader change.",
  );
  readonly #view: () => NodeView;
  readonly #server: HttpServer | undefined;
  readonly #log: Log;
  /** Different versions may keep different states, so their hashes are never compared. */
  readonly #hashScheme: string;
  #attached: Attached | undefined;
  /** The highest commit index that a leader has sent, in an append or as a snapshot; 0 before the first. */
  #leaderCommit = 0;

  /** `address` is `host:port`, or {@link NO_HTTP}. `version` is the version of Fencepost. */
  constructor(address: string, pool: ConnectionPool, version: string, log: Log, view: () => NodeView) {
    this.#view = view;
    this.#log = log;
    const hashScheme = `${version}/${HASH_FORMAT}`;
    this.#hashScheme = hashScheme;
    this.calls = createCallMeter(this.registry, log);
    this.reporter = {
      status: () => ({
        status: this.completeStatus(statusResponse(this.#parts.context)),
        version,
        hashScheme,
        committed: committedMembers(this.#parts.context.raft),
      }),
      hash: (request) =>
        request.hashScheme === hashScheme
          ? this.#parts.hasher.hashAt(request.index)
          : Promise.reject(new Error(`it hashes as ${hashScheme}, not ${request.hashScheme}`)),
      history: (call, floor) => this.history.servePeer(call, floor),
      historyBlock: (revision) => this.history.local.blockBefore(revision),
      diverged: (compared) => {
        this.#parts.comparison.diverged(compared);
      },
    };
    addProcessMetrics(this.registry, version);
    scraped(this.registry).gauge(
      'fencepost_warnings',
      'Number of warnings that this node has now. `fencepost status` lists them.',
      () => this.warnings.current.length,
    );
    if (address === NO_HTTP) return;
    const pages = new Map<string, () => Page | Promise<Page>>([
      // Always 200: a restart restores neither a quorum nor a disk, and a failed node exits by itself.
      ['/livez', () => OK],
      ['/readyz', () => this.#readyz()],
      ['/readyz/voter', async () => this.#readyz(await this.#notVotingReasons())],
      ['/verdicts', () => this.#verdicts()],
      ['/empty-directory', () => emptyDirectoryPage(view())],
      ['/metrics', () => this.#metrics()],
    ]);
    this.#server = createHttpServer(address, pool, pages, (error) => {
      log.error('a request to the HTTP port failed', { error: String(error) });
    });
  }

  /** The history of leases. It may be used after {@link attach}. */
  get history(): LeaseHistory {
    return this.#parts.history;
  }

  /** Binds the port. Rejects with an error that names the address. */
  async listen(): Promise<void> {
    await this.#server?.listen();
  }

  /** Releases the port and ends the background work. */
  async close(): Promise<void> {
    this.#attached?.comparison.stop();
    this.#attached?.hasher.stop();
    this.#attached?.domains.stop();
    this.#attached?.fetcher.stop();
    await this.#server?.close();
  }

  /** Attaches the replica's state. Called once, when the state has been loaded. `retire` stops a diverged member. */
  attach(
    { context, dispatch }: Pick<VoterProbe, 'context' | 'dispatch'>,
    peers: PeerMonitor,
    retire: (retirement: Retirement) => void,
    settings: HistorySettings & Pick<NodeConfig, 'monitoredDomains'>,
  ): void {
    const hasher = new StateHasher(context);
    const comparison = new StateComparison({
      context,
      hasher,
      hashScheme: this.#hashScheme,
      peers,
      log: this.#log,
      retire,
    });
    const local = new LocalHistory(context, settings, this.#log);
    local.addMetrics(this.registry);
    this.warnings.add(() => local.warnings);
    const isBehind = (): boolean => notReadyReasons(context, this.#leaderCommit).length > 0;
    const history = new LeaseHistory(context, local, peers, isBehind);
    const fetcher = new HistoryFetcher(local, () => otherNodes(context), peers);
    if (settings.historyBytes > 0) fetcher.start();
    const domains = new MonitoredDomains(settings.monitoredDomains, {
      state: () => context.lease,
      ready: () => !isBehind(),
      recall: (name) => lastUse(history, name),
      unixMs: Date.now,
      monotonicMs: () => performance.now(),
    });
    addDomainGauges(this.registry, domains);
    addScheduleGauges(this.registry, context);
    domains.start();
    const statuses = new PeerStatuses(context, peers);
    this.#attached = { context, dispatch, hasher, comparison, history, fetcher, domains, statuses };
    addGauges(
      this.registry,
      context,
      () => this.#leaderCommit,
      () => this.reporter.status().status.alarms.length,
    );
    addComparisonMetrics(this.registry, comparison);
    addRepairMetrics(this.registry, context);
    this.warnings.add(() => repairWarnings(context));
    comparison.start();
  }

  /** Adds the state of the node, its files and the comparison, to the replica's status. */
  completeStatus(status: GetStatusAnswer): GetStatusAnswer {
    const { alarms = [], accessDigest = 'none', initRun, stopping, withoutBackupMs } = this.#view();
    const context = this.#attached?.context;
    const unchecked = this.#attached?.comparison.unchecked.alarms ?? [];
    return {
      ...status,
      alarms: [...status.alarms, ...alarms, ...unchecked],
      warnings: this.warnings.current,
      limitChecks:
        this.#attached === undefined ? [] : [...this.#attached.domains.checks(), ...missedRuns(this.#attached.context)],
      accessDigest,
      ...(initRun !== undefined && { initRun }),
      ...(withoutBackupMs !== undefined && { withoutBackupMs }),
      ...(stopping && { stopping }),
      // The count may run out before the entry that ends the freeze is applied.
      ...(context?.lease.grantsFrozen === true && { grantFreezeLeftMs: Math.max(1, Math.ceil(freezeLeftMs(context))) }),
    };
  }

  /** Returns a `dispatch` for client calls that serves those that may ask other members, and passes on all else. */
  withPeerReads(dispatch: (event: Event) => void, clients: ClientPort): (event: Event) => void {
    const { context, statuses, history } = this.#parts;
    const report = (error: unknown): void => {
      this.#log.error('a call failed unexpectedly', { error: String(error) });
    };
    return (event) => {
      if (event.type !== 'call') dispatch(event);
      else if (event.call.type === 'getHistory')
        history
          .serveClient(event.call)
          .then((result) => {
            clients.answer(event.id, headerOf(context, result), result);
          })
          .catch(report);
      else if (event.call.type === 'getStatus' && event.call.allMembers === true)
        statuses.respond(event, clients).catch(report);
      else dispatch(event);
    };
  }

  /** Tracks the leader's commit index and term in the events from peers. */
  observe(event: Event): void {
    if (event.type === 'message' && event.message.type === 'append') {
      this.#leaderCommit = Math.max(this.#leaderCommit, event.message.commit);
      this.#attached?.history.local.heardLeader(event.message.term);
    } else if (event.type === 'chunk') this.#leaderCommit = Math.max(this.#leaderCommit, event.chunk.meta.index);
  }

  get #parts(): Attached {
    assert(this.#attached !== undefined, 'the monitor was used before the replica started');
    return this.#attached;
  }

  async #metrics(): Promise<Page> {
    return { status: 200, body: await this.registry.metrics(), contentType: this.registry.contentType };
  }

  #verdicts(): Page {
    const status = this.#attached && statusResponse(this.#attached.context);
    const verdicts = (status?.role === 'leader' ? status.members : []).flatMap(({ node, verdict, evidenceAgeMs }) =>
      verdict === undefined ? [] : [{ node, ...verdict, evidenceAgeMs }],
    );
    // A follower has a verdict only on a peer to which its own path has failed.
    const judged =
      status?.role === 'leader' ? [] : (status?.members ?? []).filter(({ verdict }) => verdict !== undefined);
    const unreached = judged.map(({ node }) => node);
    const { stopping } = this.#view();
    return {
      status: 200,
      body: `${JSON.stringify({ verdicts, unreached, stopping })}\n`,
      contentType: 'application/json',
    };
  }

  async #notVotingReasons(): Promise<string[]> {
    if (this.#attached === undefined) return ['voter: this node has not joined yet'];
    const { context, dispatch } = this.#attached;
    return await notVotingReasons({ context, dispatch, nowMs: () => performance.now(), sleep });
  }

  #readyz(furtherReasons: readonly string[] = []): Page {
    const { waitingFor, stopping } = this.#view();
    const reasons =
      this.#attached === undefined
        ? [`starting: ${waitingFor[0] ?? 'the data directory is being read'}`]
        : notReadyReasons(this.#attached.context, this.#leaderCommit);
    reasons.push(...furtherReasons);
    if (stopping) reasons.unshift('draining: this node is shutting down');
    return reasons.length === 0 ? OK : { status: 503, body: `${reasons.join('\n')}\n` };
  }
}

function addComparisonMetrics(registry: Registry, comparison: StateComparison): void {
  const { gauge, counterBy } = scraped(registry);
  counterBy(
    'result',
    'fencepost_state_comparisons_total',
    "Comparisons of this node's state with another member's state. The result is equal, different or skipped.",
    () => Object.entries(comparison.results),
  );
  gauge(
    'fencepost_state_mismatch',
    "1 while this node knows of a member whose state differs from this node's state.",
    () => Number(comparison.mismatch),
  );
  gauge(
    'fencepost_state_unchecked_members',
    'Number of members that this node had to skip in each of its last five state comparisons.',
    () => comparison.unchecked.count,
  );
}

/** The Helm chart's updater reads this page, to name the directory in its permit to bootstrap. */
function emptyDirectoryPage({ emptyDirectory }: NodeView): Page {
  if (emptyDirectory === undefined)
    return { status: 409, body: 'the data directory holds a member, or is not open yet\n' };
  return { status: 200, body: `${emptyDirectory}\n` };
}
