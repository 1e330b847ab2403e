/** The client's public methods, over all endpoints of one cluster. `holdings.ts` keeps its leases. */
import type { Call, Freshness } from '../base/api.js';
import { MAX_PAGE_SIZE } from '../base/limits.js';
import { Timeline } from './clock.js';
import { ClosedError, type FencepostError, UnexpectedAnswerError } from './errors.js';
import { elect, type ElectOptions } from './lease/elect.js';
import { Holdings } from './lease/holdings.js';
import type { Lease } from './lease/lease.js';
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
} from './options.js';
import type { OpenChannel } from './rpc/channel.js';
import { type AnswerTo, type CallOutcome, Transport } from './rpc/retry.js';
import type { Surroundings } from './runtime.js';
import {
  domainInfo,
  type DomainInfo,
  domainSummary,
  type DomainSummary,
  tokenState,
  type TokenState,
} from './views.js';
import type { OpenWatch } from './watch/channel.js';
import { type Observation, observe, type ObservePorts } from './watch/observe.js';

/** How long one endpoint gets to tell its status, in milliseconds. */
const STATUS_MS = 2_000;

/** Makes a client on these surroundings: for `connect`, for tests, and for the simulator. */
export let createClient: (
  options: ConnectOptions,
  surroundings: Surroundings,
  open: OpenChannel,
  openWatch: OpenWatch,
) => Client;

/** A client of one cluster, made by `connect`. It keeps the process alive while it holds leases. */
export class Client implements AsyncDisposable {
  readonly #settings: ClientSettings;
  readonly #surroundings: Surroundings;
  readonly #transport: Transport;
  readonly #holdings: Holdings;
  readonly #elections = new Set<AbortController>();
  readonly #closed = new AbortController();
  readonly #observePorts: ObservePorts;
  #closing: Promise<void> | undefined;

  static {
    createClient = (...all) => new Client(...all);
  }

  private constructor(options: ConnectOptions, surroundings: Surroundings, open: OpenChannel, openWatch: OpenWatch) {
    this.#settings = clientSettings(options);
    this.#surroundings = surroundings;
    const timeline = new Timeline(surroundings.clocks);
    this.#transport = new Transport(this.#settings.endpoints, {
      timeline,
      timers: surroundings.timers,
      random: () => surroundings.random(),
      open,
    });
    this.#holdings = new Holdings(this.#settings, surroundings, timeline, this.#transport);
    this.#observePorts = {
      endpoints: this.#settings.endpoints,
      open: openWatch,
      timeline,
      surroundings,
      giveUpMs: this.#settings.callTimeoutMs,
      closed: this.#closed.signal,
    };
  }

  /** The configured endpoints. */
  get endpoints(): readonly string[] {
    return this.#settings.endpoints;
  }

  /**
   * Acquires the lease of a domain. Throws `NotGrantedError` when another holds it and `waitMs` is over, and
   * {@link FencepostError} when the cluster cannot be asked; then nothing stays granted.
   */
  acquire(domain: string, options: AcquireOptions = {}): Promise<Lease> {
    return this.#holdings.acquireOrThrow(domain, options);
  }

  /**
   * As {@link acquire}, but undefined when it was not granted. Throws `NotGrantedError` only where no repetition can
   * help: the name is in use with another number of slots.
   */
  async tryAcquire(domain: string, options: AcquireOptions = {}): Promise<Lease | undefined> {
    const outcome = await this.#holdings.acquire(domain, options);
    if (outcome.type === 'notGranted' && outcome.reason === 'slots_differ')
      throw this.#holdings.notGranted(domain, outcome, options);
    return outcome.type === 'held' ? outcome.lease : undefined;
  }

  /** Acquires, runs `work`, and releases whatever becomes of it. `work` watches `lease.signal` itself. */
  async withLease<T>(domain: string, options: AcquireOptions, work: (lease: Lease) => Promise<T> | T): Promise<T> {
    checkWork('withLease', work);
    const lease = await this.acquire(domain, options);
    try {
      return await work(lease);
    } finally {
      await lease.release();
    }
  }

  /**
   * For work of which one process at a time is in charge: schedulers, failover controllers. Waits in the domain's queue
   * for as long as it takes, then calls `lead`; when the lease is lost, campaigns anew, with a new token, once `lead` has
   * returned. So `lead` never runs twice at once in this process; whether a predecessor elsewhere has stopped, only a
   * guard can tell.
   *
   * `stop`, the second argument of `lead`, aborts when the lease is lost, when `options.signal` aborts or when the client
   * is closed: `lead` then stops its work and returns, or throws what an aborted operation throws.
   *
   * Resolves with what `lead` returns while the lease is held, or after `options.signal` aborted; with undefined when that
   * signal ended the campaign. Rejects with what `lead` throws for another reason than `stop`, and with a
   * {@link FencepostError} that no repetition cures; others are told to `options.onRetry` and the campaign goes on. Nothing
   * is held once it has settled.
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
      const acquireLease = (settings: AcquireOptions, retrying: (error: FencepostError) => void): Promise<Lease> =>
        this.#holdings.acquireOrThrow(domain, settings, retrying);
      return await elect(
        { surroundings: this.#surroundings, close: close.signal, acquire: acquireLease },
        options,
        lead,
      );
    } finally {
      this.#elections.delete(close);
    }
  }

  /**
   * A name with `count` slots (1 to 1 000), each of which one lease can be of: at most `count` holders at once. The first
   * acquire of the name fixes the number for good. Asks no node.
   */
  slots(name: string, count: number): Slots {
    return slotsOf(this, checkedSlots(name, count), count);
  }

  /**
   * Renews a lease that this client does not keep itself: for tools that were given a token. A worker needs no such
   * call; the leases that it acquired are renewed by themselves.
   */
  async renew(domain: string, token: bigint): Promise<TokenState> {
    const answer = await this.#request({ type: 'renew', leases: [checkedLease(domain, token)] });
    const [state] = answer.results;
    if (state === undefined) throw new UnexpectedAnswerError('A renewal of one lease came back without a result.');
    return tokenState(state);
  }

  /** Ends a lease by its token: for tools. True when this call, or an earlier copy of it, ended it. */
  async release(domain: string, token: bigint): Promise<boolean> {
    return (await this.#request({ type: 'release', lease: checkedLease(domain, token) })).released;
  }

  /**
   * Is this token the current one of its domain? No guard: the answer can be old when you act on it. Let the resource
   * compare tokens.
   */
  async verify(domain: string, token: bigint, freshness: Freshness = 'linearizable'): Promise<TokenState> {
    const answer = await this.#request({ type: 'verify', lease: checkedLease(domain, token), freshness });
    return tokenState(answer.outcome);
  }

  /**
   * What is held, closed or waited for, by prefix and in byte order. Pages are fetched as they are needed, so the whole is
   * no snapshot of one moment.
   */
  async *list(prefix = '', freshness: Freshness = 'linearizable'): AsyncGenerator<DomainSummary> {
    let after = '';
    do {
      const page = await this.#request({ type: 'list', prefix, pageSize: MAX_PAGE_SIZE, after, freshness });
      yield* page.domains.map(domainSummary);
      after = page.next;
    } while (after !== '');
  }

  /** Who holds a domain, and who waits for it. */
  async get(domain: string, freshness: Freshness = 'linearizable'): Promise<DomainInfo> {
    return domainInfo(await this.#request({ type: 'get', domain: checkedDomain(domain), freshness }));
  }

  /**
   * What happens to domains whose names begin with `prefix` (as bytes; '' for all), each change once and in order, whatever
   * becomes of single nodes. To mirror a state: begin to observe, take the first observation, then `list`; from there on go
   * by the tokens. Throws `CompactedError` when changes were missed for good (an observer that is too slow, or a `from` too
   * long ago), and {@link FencepostError} when no node has served for `callTimeoutMs`. Has a connection of its own.
   */
  observe(prefix = '', options: ObserveOptions = {}): AsyncGenerator<Observation, void, undefined> {
    return observe(this.#observePorts, observeSettings(prefix, options));
  }

  /** Asks every endpoint about itself, all at once; one that does not answer within two seconds comes with its error. */
  async status(): Promise<NodeStatus[]> {
    return Promise.all(
      this.endpoints.map(async (endpoint): Promise<NodeStatus> => {
        const outcome = await this.#transport.once({ type: 'getStatus' }, STATUS_MS, endpoint).result;
        if (outcome.type === 'failed') return { type: 'failed', endpoint, error: outcome.error };
        const { answer, header, version } = outcome;
        const { cluster, incarnation } = header ?? { cluster: '', incarnation: '' };
        return { type: 'answered', endpoint, cluster, incarnation, version, status: nodeInfo(answer) };
      }),
    );
  }

  /** Hands leadership to a node, or to the voter that is furthest ahead; gives the new leader's name. */
  async transferLeadership(to?: string): Promise<string> {
    const node = to === undefined ? undefined : checkedNode(to);
    return (await this.#request({ type: 'transferLeadership', to: node })).leader;
  }

  /**
   * Ends a lease whoever holds it; `note` (1–500 bytes) is for the audit log and for the holder. The old holder may
   * believe in its lease until its own deadline; only a guard stops it. Gives true when it ended the lease, false when
   * the token is not the live one.
   */
  async forceRelease(domain: string, token: bigint, note: string): Promise<boolean> {
    return (await this.#request({ type: 'forceRelease', ...checkedLease(domain, token), note })).released;
  }

  /**
   * Changes the members by the steps that can be taken now, and says how far it is: `done` false means that the same call
   * goes on. Safe to repeat. `force` also takes what may make the cluster stand still.
   */
  async changeMembers(change: MembersChange, force = false): Promise<MembersProgress> {
    const answer = await this.#request({ type: 'changeMembers', change: checkedChange(change), force });
    return membersProgress(answer);
  }

  /** Releases what is held, waits up to two seconds for that, and closes the connections. Open calls end with CLOSED. */
  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  /** As {@link close}. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #close(): Promise<void> {
    const closed = new ClosedError('The client was closed.');
    this.#closed.abort();
    for (const abort of [...this.#elections]) abort.abort(closed);
    return this.#holdings.close(closed);
  }

  async #request<C extends Call>(call: C): Promise<AnswerTo<C>> {
    const outcome: CallOutcome<C> = await this.#transport.call(call, this.#settings.callTimeoutMs).result;
    if (outcome.type === 'failed') throw outcome.error;
    return outcome.answer;
  }
}
