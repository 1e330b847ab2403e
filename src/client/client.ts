/** The client's public methods. `lease/holdings.ts` manages its leases. */
import type { Call, Freshness } from '../base/api.js';
import { MAX_PAGE_SIZE } from '../base/limits.js';
import { CLOSE_JOB_MS } from '../base/protocol-times.js';
import { ClosedError, type FencepostError, UnexpectedAnswerError } from './errors.js';
import { group } from './group/group.js';
import { type GroupOptions, groupSettings, type ShardWork } from './group/options.js';
import { inCallerContext } from './group/worker.js';
import { elect, type ElectOptions, type ElectPorts } from './lease/elect.js';
import { type Job, schedule, type ScheduleOptions, scheduleSettings } from './lease/schedule.js';
import { Holdings } from './lease/holdings.js';
import type { Lease } from './lease/lease.js';
import {
  acquireAll,
  type AcquireAllOptions,
  runAndRelease,
  type SeveralPorts,
  type WithLeaseOptions,
  type WithLeasesOptions,
} from './lease/several.js';
import { type Slots, slotsOf } from './lease/slots.js';
import { checkedChange, type MembersChange, membersProgress, type MembersProgress } from './members.js';
import { nodeInfo, type NodeStatus } from './node-status.js';
import {
  type AcquireOptions,
  checkedDomain,
  checkedLease,
  checkedNode,
  checkedSlots,
  checkElection,
  checkWork,
  clientSettings,
  type ClientSettings,
  type ConnectOptions,
  type ObserveOptions,
  observeSettings,
  requireObject,
} from './options.js';
import { createPorts, type Network } from './ports.js';
import type { CallOutcome, ResponseTo } from './rpc/open-call.js';
import type { Transport } from './rpc/retry.js';
import type { Runtime } from './runtime.js';
import {
  domainInfo,
  type DomainInfo,
  domainSummary,
  type DomainSummary,
  tokenState,
  type TokenState,
} from './views.js';
import { type Observation, observe, type ObservePorts } from './watch/observe.js';

/** The timeout of a status request to one endpoint, in milliseconds. */
const STATUS_MS = 2_000;

/** Creates a client with the given runtime and network. `connect`, the tests and the simulator use it. */
export let createClient: (options: ConnectOptions, runtime: Runtime, network: Network) => Client;

/** A client of one cluster, created by {@link connect}. It keeps the process alive while it holds leases. */
export class Client implements AsyncDisposable {
  readonly #settings: ClientSettings;
  readonly #runtime: Runtime;
  readonly #transport: Transport;
  readonly #holdings: Holdings;
  readonly #elections = new Set<AbortController>();
  /** The calls of `schedule`, by the controller that ends them. */
  readonly #schedules = new Map<AbortController, Promise<void>>();
  readonly #closed = new AbortController();
  readonly #observePorts: ObservePorts;
  #closing: Promise<void> | undefined;

  static {
    createClient = (...all) => new Client(...all);
  }

  private constructor(options: ConnectOptions, runtime: Runtime, network: Network) {
    this.#settings = clientSettings(options);
    this.#runtime = runtime;
    const ports = createPorts(this.#settings, runtime, network, this.#closed.signal);
    this.#transport = ports.transport;
    this.#observePorts = ports.observePorts;
    this.#holdings = new Holdings(this.#settings, runtime, ports.timeline, ports.transport, ports.openLifeline);
  }

  /** The configured endpoints. */
  get endpoints(): readonly string[] {
    return this.#settings.endpoints;
  }

  /**
   * Acquires a lease on `domain` and renews it in the background until it is released or lost. Leases are not
   * re-entrant.
   *
   * Throws {@link NotGrantedError} if the domain is still unavailable after `options.waitMs`, and another
   * {@link FencepostError} if the call fails. A failed call withdraws any grant that it may have received.
   */
  acquire(domain: string, options: AcquireOptions = {}): Promise<Lease> {
    return this.#holdings.acquire(domain, options);
  }

  /**
   * Works like {@link acquire}, but returns undefined if the lease is not granted. Throws {@link NotGrantedError} only
   * if the name is in use with a different number of slots, because no retry can fix that.
   */
  tryAcquire(domain: string, options: AcquireOptions = {}): Promise<Lease | undefined> {
    return this.#holdings.tryAcquire(domain, options);
  }

  /**
   * Acquires a lease like {@link acquire}, runs `work`, and releases the lease when `work` returns or throws. Returns
   * the result of `work`. Losing the lease does not interrupt `work`, which must watch `lease.signal` itself.
   * Throws {@link LeaseLostError} in place of the result if the lease was lost before `work` returned. The work has then
   * run, perhaps beside another holder. An error of the work takes precedence. Throws {@link InvalidOptionsError} if
   * `work` returns a generator, whose body would run after the release.
   *
   * {@link close} aborts `lease.signal` too, without making `lease.state` `lost`. The work may then be incomplete, so
   * the call throws a {@link LeaseLostError} whose `cause` has the code `CLOSED`.
   */
  async withLease<T>(domain: string, options: WithLeaseOptions, work: (lease: Lease) => Promise<T> | T): Promise<T> {
    checkWork('withLease', work);
    requireObject('withLease', options);
    const lease = await this.acquire(domain, options);
    return await runAndRelease('withLease', [lease], options.signal, () => work(lease));
  }

  /**
   * Acquires a lease on each of `domains`, and returns the leases in the same order. A domain that is listed twice gets
   * one lease. The domains are taken in byte order, so calls of this method cannot deadlock each other. The earlier
   * leases are held while it waits for a later one.
   *
   * Throws like {@link acquire}, or {@link LeaseLostError} if an earlier lease is lost meanwhile. It then holds none.
   */
  acquireAll(domains: readonly string[], options: AcquireAllOptions = {}): Promise<Lease[]> {
    const ports: SeveralPorts = {
      monotonicMs: () => this.#observePorts.timeline.monotonicMs(),
      acquire: (domain, each) => this.acquire(domain, each),
    };
    return acquireAll(ports, domains, options);
  }

  /** Works like {@link withLease}, with the leases of {@link acquireAll}. */
  async withLeases<T>(
    domains: readonly string[],
    options: WithLeasesOptions,
    work: (leases: Lease[]) => Promise<T> | T,
  ): Promise<T> {
    checkWork('withLeases', work);
    requireObject('withLeases', options);
    const leases = await this.acquireAll(domains, options);
    return await runAndRelease('withLeases', leases, options.signal, () => work([...leases]));
  }

  /**
   * Runs `lead` in one process at a time, for example a scheduler or a failover controller. Waits in the domain's queue
   * without a time limit, then calls `lead`. If the lease is lost, it waits for `lead` to return and campaigns again
   * for a new token. So `lead` never runs concurrently in this process. A previous leader in another process may still
   * be running, and only a guard stops its writes.
   *
   * `stop`, the second argument of `lead`, aborts when the lease is lost, `options.signal` aborts or the client is
   * closed. `lead` must then stop its work, and either return or throw the abort error.
   *
   * Resolves with the result of `lead` if it returns while the lease is held, or after `options.signal` has aborted.
   * Resolves with undefined if that signal ends the campaign, or if `lead` throws that signal's abort error.
   *
   * A guard's stale error or timeout also starts a new campaign, if the lease turns out to be lost. So does the error of
   * `lease.check()` in jeopardy.
   *
   * Rejects if `lead` throws any other error that `stop` did not cause, and on a {@link FencepostError} that is not retryable.
   * Retryable errors go to `options.onRetry`, and the campaign continues. No lease is held once the promise settles.
   */
  async elect<T>(
    domain: string,
    options: ElectOptions,
    lead: (lease: Lease, stop: AbortSignal) => Promise<T> | T,
  ): Promise<T | undefined> {
    checkElection(domain, options);
    checkWork('elect', lead);
    const close = new AbortController();
    this.#elections.add(close);
    if (this.#closing !== undefined) close.abort(new ClosedError('The client was closed.', { outcome: 'not-done' }));
    try {
      const acquireLease = (settings: AcquireOptions, retrying?: (error: FencepostError) => void): Promise<Lease> =>
        this.#holdings.acquire(domain, settings, retrying);
      const warnOfWait = this.#holdings.warnOfWait.bind(undefined, domain);
      return await elect(
        { runtime: this.#runtime, close: close.signal, acquire: acquireLease, warn: this.#holdings.warn, warnOfWait },
        options,
        lead,
      );
    } finally {
      this.#elections.delete(close);
    }
  }

  /**
   * Runs `job` whenever a run of the schedule is due, in one of the processes that make this call. A run counts as done
   * when `job` returns. After an error, a crash or a lost lease, the cluster grants the same run again, so `job` must be
   * safe to repeat for one `run.dueAt`. Missed runs follow in order, and runs never overlap. A previous attempt in a paused
   * process may still be running, and only a guard stops its writes. See docs/guides/schedules.md.
   *
   * Resolves after `options.signal` has aborted or the client is closed, once a running job has ended. Rejects with
   * {@link InvalidOptionsError} for an invalid option, and on any other {@link FencepostError} that is not retryable, such
   * as `INVALID_REQUEST` for a cron expression that can never be due.
   */
  async schedule(domain: string, options: ScheduleOptions, job: Job): Promise<void> {
    const settings = scheduleSettings(domain, options);
    checkWork('schedule', job);
    if (this.#closing !== undefined) throw new ClosedError('The client was closed.', { outcome: 'not-done' });
    const close = new AbortController();
    const ports: ElectPorts = {
      runtime: this.#runtime,
      close: close.signal,
      acquire: (each, retrying) => this.#holdings.acquireRun(domain, settings.spec, each, retrying),
      warn: this.#holdings.warn,
      warnOfWait: this.#holdings.warnOfWait.bind(undefined, domain),
    };
    const running = schedule(ports, settings, job);
    this.#schedules.set(close, running);
    await running.finally(() => this.#schedules.delete(close));
  }

  /**
   * Joins the group `name` (up to 210 bytes), whose live workers divide `options.shards` shards evenly. Calls
   * `work(shard, lease, stop)` for each shard that this worker gets. `shard` counts from 0, and `lease` has that shard's
   * own token. A previous owner may still be running, and only a guard stops its writes.
   *
   * `stop` aborts when the shard must move, its lease is lost or the worker leaves. `work` must then return or throw
   * the abort error. Any other error goes to `options.onError`, and `work` starts again with back-off. If `work`
   * returns early, the worker warns, keeps the shard and does not call `work` again under that lease. A worker whose
   * work keeps failing on all its shards gives way to healthy workers for a while.
   *
   * Resolves after `options.signal` has aborted and the shards are released. Rejects with {@link InvalidOptionsError}
   * if an argument is invalid or the group has another number of shards, with {@link ClosedError} if the client is
   * closed, and on any other {@link FencepostError} that is not retryable. No lease is held once the promise settles.
   */
  async group(name: string, options: GroupOptions, work: ShardWork): Promise<void> {
    const { callTimeoutMs, logger, listener } = this.#settings;
    const calls = {
      acquireOptional: this.#holdings.acquireOptional.bind(this.#holdings),
      elect: this.elect.bind(this),
      get: this.get.bind(this),
      observe: this.observe.bind(this),
    };
    const client = listener === undefined ? calls : inCallerContext(calls);
    const ports = { client, runtime: this.#runtime, transport: this.#transport, closed: this.#closed.signal };
    await group({ ...ports, callTimeoutMs, logger }, groupSettings(name, options, work));
  }

  /**
   * Returns a semaphore with `count` slots (1 to 1 000). Each slot has at most one lease at a time. The first acquire
   * of `name` sets the count, and only an operator can change it. This method sends no request.
   */
  slots(name: string, count: number): Slots {
    return slotsOf(this, checkedSlots(name, count), count);
  }

  /**
   * Renews a lease once, by its token, and returns the token's state. This is for tools that were given a token. Leases
   * that this client acquired are renewed automatically.
   */
  async renew(domain: string, token: bigint | string): Promise<TokenState> {
    const response = await this.#request({ type: 'renew', leases: [checkedLease(domain, token)] });
    const [state] = response.results;
    if (state === undefined) throw new UnexpectedAnswerError('The response to a renewal of one lease has no result.');
    return tokenState(state);
  }

  /**
   * Releases a lease by its token. This is for tools; a holder calls {@link Lease.release}. Returns true if this call,
   * or an earlier copy of it, ended the lease.
   */
  async release(domain: string, token: bigint | string): Promise<boolean> {
    return (await this.#request({ type: 'release', lease: checkedLease(domain, token) })).released;
  }

  /**
   * Checks whether `token` is the current token of `domain`. This is not a guard: the result may be out of date by the
   * time you act on it. The resource must compare tokens itself.
   */
  async verify(domain: string, token: bigint | string, freshness: Freshness = 'linearizable'): Promise<TokenState> {
    const response = await this.#request({ type: 'verify', lease: checkedLease(domain, token), freshness });
    return tokenState(response.outcome);
  }

  /**
   * Lists the domains that start with `prefix` and are held, in cool-down or have waiters, in byte order. Pages are
   * fetched on demand, so the result is not a snapshot of one moment.
   */
  async *list(prefix = '', freshness: Freshness = 'linearizable'): AsyncGenerator<DomainSummary> {
    let after = '';
    do {
      const page = await this.#request({ type: 'list', prefix, pageSize: MAX_PAGE_SIZE, after, freshness });
      yield* page.domains.map(domainSummary);
      after = page.next;
    } while (after !== '');
  }

  /**
   * Returns the lease and the waiters of a domain. An unused domain has neither, which is not an error. A semaphore's
   * name never has a lease, even if it is full: `list('gpu#')` returns the held slots of `gpu`.
   */
  async get(domain: string, freshness: Freshness = 'linearizable'): Promise<DomainInfo> {
    return domainInfo(await this.#request({ type: 'get', domain: checkedDomain(domain), freshness }));
  }

  /**
   * Streams the changes to domains that start with `prefix` (compared as bytes; '' matches all). Each change arrives
   * once and in order, even if nodes fail. The stream uses its own connection. While nothing changes, it yields
   * an empty observation at least every ten seconds.
   *
   * To mirror the state, start observing, wait for the first observation, and then call {@link list}. From then on,
   * compare tokens to decide which information is newer.
   *
   * Throws {@link CompactedError} if missed changes are no longer retained, because the observer was too slow or
   * `options.from` is too old. Throws another {@link FencepostError} if no node serves the stream for `callTimeoutMs`.
   */
  observe(prefix = '', options: ObserveOptions = {}): AsyncGenerator<Observation, void, undefined> {
    return observe(this.#observePorts, observeSettings(prefix, options));
  }

  /**
   * Requests the status of all endpoints in parallel. An endpoint that fails, or does not respond within two seconds,
   * gets a `failed` entry with the error.
   */
  async status(): Promise<NodeStatus[]> {
    return Promise.all(
      this.endpoints.map(async (endpoint): Promise<NodeStatus> => {
        const outcome = await this.#transport.once({ type: 'getStatus' }, STATUS_MS, endpoint).result;
        if (outcome.type === 'failed') return { type: 'failed', endpoint, error: outcome.error };
        const { answer: response, header, version } = outcome;
        const { cluster, incarnation } = header ?? { cluster: '', incarnation: '' };
        return { type: 'answered', endpoint, cluster, incarnation, version, status: nodeInfo(response) };
      }),
    );
  }

  /** Transfers leadership to the node `to`, or by default to the most up-to-date voter. Returns the new leader's id. */
  async transferLeadership(to?: string): Promise<string> {
    const node = to === undefined ? undefined : checkedNode(to);
    return (await this.#request({ type: 'transferLeadership', to: node })).leader;
  }

  /**
   * Ends another holder's lease. `note` (1 to 500 bytes) goes to the audit log and to the holder. The holder may keep
   * working until its safe deadline, and only a guard stops it. Returns true if the call ended the lease, and false if
   * `token` is not the current token.
   */
  async forceRelease(domain: string, token: bigint | string, note: string): Promise<boolean> {
    return (await this.#request({ type: 'forceRelease', ...checkedLease(domain, token), note })).released;
  }

  /**
   * Performs the steps of a membership change that are possible now, and returns the progress. If `done` is false,
   * repeat the call to continue. Repeating is safe. `force` applies the change even if the cluster may lose quorum.
   */
  async changeMembers(change: MembersChange, force = false): Promise<MembersProgress> {
    const response = await this.#request({ type: 'changeMembers', change: checkedChange(change), force });
    return membersProgress(response);
  }

  /**
   * Waits up to a minute for the running jobs of `schedule`, and starts no further one.
   *
   * Then tells all work under a lease to stop, and gives it two seconds to end. Work that
   * still runs causes a warning. Then releases all leases, waits up to two seconds for the releases, and closes the
   * connections. Pending calls reject with {@link ClosedError}.
   *
   * Work of `withLease` or `withLeases` that returns in the same turn of the event loop gets no signal.
   */
  close(): Promise<void> {
    if (this.#closing === undefined) {
      // An abort listener may call this method again before the first call has returned.
      const closing: PromiseWithResolvers<void> = Promise.withResolvers();
      this.#closing = closing.promise;
      closing.resolve(this.#close());
    }
    return this.#closing;
  }

  /** Calls {@link close}, for `await using`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #close(): Promise<void> {
    const closed = new ClosedError('The client was closed.');
    // A job may still need this client for other leases.
    if (this.#schedules.size > 0) await this.#endSchedules(closed);
    await this.#holdings.close(closed, () => {
      this.#closed.abort();
      for (const abort of [...this.#elections]) abort.abort(closed);
    });
  }

  async #endSchedules(closed: ClosedError): Promise<void> {
    const ended = Promise.allSettled(this.#schedules.values());
    for (const close of this.#schedules.keys()) close.abort(closed);
    const timeout: PromiseWithResolvers<void> = Promise.withResolvers();
    const cancel = this.#runtime.timers.set(CLOSE_JOB_MS, timeout.resolve);
    await Promise.race([ended, timeout.promise]);
    cancel();
  }

  async #request<C extends Call>(call: C): Promise<ResponseTo<C>> {
    const outcome: CallOutcome<C> = await this.#transport.call(call, this.#settings.callTimeoutMs).result;
    if (outcome.type === 'failed') throw outcome.error;
    return outcome.answer;
  }
}
