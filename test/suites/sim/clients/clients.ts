import type { Call, LeaseRef } from '../../../../src/base/api.js';
import type { Domain, Incarnation, NodeId } from '../../../../src/base/ids.js';
import type { Random } from '../../../../src/base/random.js';
import type { Loaded } from '../../../../src/core/replica/types.js';
import { presented } from '../../../core/lease/model.js';
import { historyOf, checkHistory, withCrashes, withoutRestored, withoutShared } from '../checkers/history.js';
import { HolderChecker } from '../checkers/holds.js';
import { LibraryChecker } from '../checkers/library.js';
import { MinHoldChecker } from '../checkers/min-hold.js';
import { TakeoverChecker } from '../checkers/takeover.js';
import { TokenChecker } from '../checkers/tokens.js';
import { WaitChecker } from '../checkers/waits.js';
import type { WatchChecker } from '../checkers/watches.js';
import { Machine } from '../machine.js';
import type { Impairments } from '../network/impairments.js';
import type { Observer, Report } from '../observation.js';
import { type ClientParameters, drawRate } from '../parameters.js';
import type { Server, SimRuntime } from '../ports.js';
import { between, chance, pick, skewed, split, type Streams } from '../random.js';
import { checkWrites, type Resource } from '../resource.js';
import { Attempts, type RepliedAttempt } from './attempts.js';
import type { ClientPorts, SimClient } from './client-ports.js';
import { MembersOperator } from './members-operator.js';
import { ClientLinks } from './network.js';
import { drawLimitsCall, drawSemaphoreCall, MAX_ADDED_SLOTS } from './operator-calls.js';
import { ClientPaths } from './paths.js';
import { PeriodicOperator } from './periodic-operator.js';
import { Probe } from './probe.js';
import { RawClient } from './raw.js';
import { Watcher } from './watcher.js';
import { Worker } from './worker.js';

/** The wall clock of a client machine at true time 0, before the machine's own error is added. */
const START_UNIX_MS = Date.UTC(2026, 11, 2, 12);
/** The largest initial error, and the largest jump, of a client's wall clock, in milliseconds. */
const WALL_ERROR_MS = 60_000;

/** The minimum for the upper bound of `pauseMs`, in milliseconds, before it is scaled by the number of clients. */
const MIN_PAUSE_BOUND_MS = 8;

/** One machine with its client. */
interface ClientHost<C extends SimClient = SimClient> {
  readonly name: string;
  readonly machine: Machine;
  readonly links: ClientLinks;
  readonly client: C;
}

/**
 * All clients of a run, the fenced resource that they write to, and the checkers of the replies that they receive.
 *
 * The world must report every start, step and end of a member's process to `observer`. Otherwise the checkers miss the
 * events that no client learns of.
 */
export class Clients {
  /** Observes the members on behalf of the checkers. */
  readonly observer: Observer;
  /** Compares the holds that clients request with the members' grants. The world must report to it as to `observer`. */
  readonly minHolds: MinHoldChecker;
  readonly #takeover: TakeoverChecker;
  readonly attempts: Attempts;
  readonly #runtime: SimRuntime;
  readonly #streams: Streams;
  #parameters: ClientParameters & { readonly codecs: boolean };
  readonly #servers: () => readonly Server[];
  readonly #impairments: Impairments;
  readonly #resource: Resource;
  readonly #report: Report;
  readonly #holds: HolderChecker;
  readonly #tokens: TokenChecker;
  readonly #waits: WaitChecker;
  readonly #library: LibraryChecker;
  readonly #paths: ClientPaths;
  readonly #domains: readonly Domain[];
  readonly #slots: ReadonlyMap<Domain, number>;
  readonly #hosts: ClientHost[];
  readonly #operator: RawClient | undefined;
  readonly #membersOperator: MembersOperator | undefined;
  /** All clients except the watchers, which keep running until they have seen the last change. */
  readonly #callers: readonly ClientHost[];
  readonly #watchers: readonly ClientHost<Watcher>[];
  /** The incarnations of the run, oldest first. */
  readonly #incarnations: Incarnation[] = [];
  readonly #firstStates = new Map<Incarnation, Loaded>();
  readonly #crashes: (LeaseRef & { readonly at: number })[] = [];
  #polling = false;

  constructor(
    runtime: SimRuntime,
    parameters: ClientParameters & { readonly codecs: boolean },
    servers: () => readonly Server[],
    impairments: Impairments,
    resource: Resource,
    report: Report,
    watches: WatchChecker,
  ) {
    const { coverage, scheduler } = runtime;
    this.#runtime = runtime;
    this.#streams = split(runtime.random);
    // Pauses grow with the number of clients, so that client calls do not crowd the members' events out of a run.
    const [min, max] = parameters.pauseMs;
    const pauseFactor = (parameters.workers + parameters.rawSessions) / 2;
    this.#parameters = { ...parameters, pauseMs: [min, Math.max(max, MIN_PAUSE_BOUND_MS) * pauseFactor] };
    this.#servers = servers;
    this.#impairments = impairments;
    this.#resource = resource;
    this.#report = report;
    this.#domains = Array.from({ length: parameters.domains }, (_, at) => `d${at + 1}` as Domain);
    const { slots } = parameters;
    this.#slots = new Map(this.#domains.map((domain, at) => [domain, slots[at % slots.length] ?? 1]));
    // A raw client or an operator may give a semaphore more slots than it is meant to have.
    const places = this.#domains.flatMap((domain) => [
      domain,
      ...slotsOf(domain, MAX_ADDED_SLOTS + (this.#slots.get(domain) ?? 1)),
    ]);
    this.#holds = new HolderChecker(report, coverage, (at) => {
      scheduler.after(at - scheduler.now, () => {
        this.#pollClaims();
      });
    });
    this.#tokens = new TokenChecker(report, coverage, (client) => rawHosts.some(({ name }) => name === client));
    this.#waits = new WaitChecker(report, coverage);
    this.minHolds = new MinHoldChecker(report, coverage);
    this.#paths = new ClientPaths(coverage);
    this.#takeover = new TakeoverChecker(
      report,
      coverage,
      [...places, ...(parameters.reserved ?? [])],
      {
        granted: (incarnation, lease, at) => {
          this.#tokens.granted(incarnation, lease.domain, lease.token, lease.requestId, at);
          this.#waits.granted(incarnation, presented(lease), at);
        },
      },
      () => scheduler.now,
    );
    this.observer = this.#takeover;
    const claimPoller = {
      sent: (): void => undefined,
      replied: (attempt: RepliedAttempt): void => {
        this.#pollAfterGrant(attempt);
      },
    };
    this.#library = new LibraryChecker(report, coverage, (client) => workerHosts.some(({ name }) => name === client));
    const checkers = [this.#holds, this.#tokens, this.#waits, this.minHolds, this.#library];
    this.attempts = new Attempts([this.#paths, ...checkers, claimPoller]);
    resource.onWrite = ({ domain, token, incarnation, accepted, fence, at }) => {
      if (accepted || incarnation !== this.#incarnations.at(-1)) return;
      if (this.#holds.holds(incarnation, domain, token, at)) {
        this.#tokens.rejected(incarnation, domain, token, fence, at);
      }
    };
    const { workers, rawSessions: raws } = parameters;
    const workerHosts = Array.from({ length: workers }, (_, at) =>
      this.#createHost(`w${at + 1}`, (ports) => new Worker(ports)),
    );
    const rawHosts = Array.from({ length: raws }, (_, at) =>
      this.#createHost(`r${at + 1}`, (ports) => new RawClient(ports)),
    );
    this.#watchers = Array.from({ length: parameters.watchers }, (_, at) =>
      this.#createHost(`o${at + 1}`, (ports) => new Watcher(ports, watches)),
    );
    const { limitsEveryMs, membersEveryMs } = parameters;
    const operators =
      limitsEveryMs === 0
        ? []
        : [this.#createHost('limits', (ports) => new PeriodicOperator(ports, limitsEveryMs, drawLimitsCall))];
    const membersOperators =
      membersEveryMs === 0 ? [] : [this.#createHost('members', (ports) => new MembersOperator(ports, membersEveryMs))];
    this.#membersOperator = membersOperators[0]?.client;
    this.#callers = [
      ...workerHosts,
      ...rawHosts,
      ...operators,
      ...membersOperators,
      ...this.#createSemaphoreOperator(),
    ];
    this.#hosts = [...this.#callers, ...this.#watchers];
    this.#operator = rawHosts[0]?.client;
  }

  /** Returns one host, or none if the run has no such operator or no semaphore. */
  #createSemaphoreOperator(): ClientHost<PeriodicOperator>[] {
    const { semaphoresEveryMs = 0 } = this.#parameters;
    const semaphores = [...this.#slots].filter(([, slots]) => slots > 1);
    if (semaphoresEveryMs === 0 || semaphores.length === 0) return [];
    const create = (ports: ClientPorts): PeriodicOperator =>
      new PeriodicOperator(ports, semaphoresEveryMs, (random) => drawSemaphoreCall(random, semaphores));
    return [this.#createHost('semaphores', create)];
  }

  /** The number of distinct grants that clients have received. */
  get grants(): number {
    return this.#paths.grants;
  }

  start(): void {
    for (const { client } of this.#hosts) client.start();
  }

  /** Ends all client faults and stops new work. Workers release their leases; raw clients just stop calling. */
  stop(): void {
    this.#endFaults();
    // The delay lets resumed processes handle their deferred events first.
    this.#runtime.scheduler.after(10, () => {
      for (const { client } of this.#hosts) client.stop();
    });
  }

  /** Ends all client faults and starts a new client. `done` is true once it has acquired, renewed and released. */
  probe(): { readonly done: boolean } {
    this.#endFaults();
    const probe = this.#createHost('probe', (ports) => new Probe(ports, 'probe' as Domain));
    probe.links.stabilise();
    probe.client.start();
    return probe.client;
  }

  /**
   * Adds a client machine that is checked, hit by faults and stopped like the others. `rate` is the rate of its clocks;
   * the default is random.
   */
  join<C extends SimClient>(name: string, make: (ports: ClientPorts) => C, rate?: number): C {
    const host = this.#createHost(name, make, rate);
    this.#hosts.push(host);
    return host.client;
  }

  /** Changes the parameters of the clients that join from now on. */
  reconfigure(parameters: ClientParameters): void {
    this.#parameters = { ...this.#parameters, ...parameters };
  }

  /** Whether the run has no client machine that a fault could hit. */
  get isEmpty(): boolean {
    return this.#hosts.length === 0;
  }

  /** Pauses the process of a random client for `ms`. Its messages are deferred until it resumes. */
  pause(random: Random, ms: number): void {
    const { client, machine } = pick(random, this.#hosts);
    this.#halt(client, machine, ms, 'stopped');
  }

  /** Suspends the machine of a random client for `ms`. Its monotonic clock stops meanwhile. */
  suspend(random: Random, ms: number): void {
    const { client, machine } = pick(random, this.#hosts);
    this.#halt(client, machine, ms, 'asleep');
  }

  /** Moves the wall clock of a random client machine forwards or backwards. */
  jumpWall(random: Random): void {
    const ms = skewed(random, 1, WALL_ERROR_MS) * (chance(random, 500) ? 1 : -1);
    this.#runtime.coverage.count('client wall jump');
    pick(random, this.#hosts).machine.jumpWall(ms);
  }

  /** Partitions a random client machine from some or all of the nodes for `ms`. */
  partition(random: Random, ms: number): void {
    const { links } = pick(random, this.#hosts);
    const all = chance(random, 400);
    for (const { node } of this.#servers()) if (all || chance(random, 500)) links.partition(node);
    this.#runtime.scheduler.after(ms, () => {
      links.heal();
    });
  }

  /** Requests a leadership transfer to `to`. */
  transferLeadership(to: NodeId): void {
    this.operate({ type: 'transferLeadership', to });
  }

  /** Sends an operator's call through the first raw client, to the node `at` or else to any node. */
  operate(call: Call, at?: NodeId): void {
    this.#operator?.operate(call, at);
  }

  /** Suspends membership change requests for `ms`. Returns true if the membership operator has no call in flight. */
  freezeMembership(ms: number): boolean {
    this.#membersOperator?.freeze(ms);
    return this.#membersOperator?.idle !== false;
  }

  /** Makes the membership operator work only on adding and promoting `node`, until the node is a voter. */
  admit(node: NodeId): void {
    this.#membersOperator?.admit(node);
  }

  /**
   * Reports the start of an incarnation. `ahead` is true if its base revision is above every token issued before.
   * `freezeMs` is the length of its grant freeze, and `first` is what its first member loaded.
   */
  incarnationChanged(incarnation: Incarnation, ahead: boolean, freezeMs = 0, first?: Loaded): void {
    if (first !== undefined) this.#firstStates.set(incarnation, first);
    this.#holds.incarnationStarted(incarnation, freezeMs);
    this.#incarnations.push(incarnation);
    this.#tokens.incarnationStarted(incarnation, ahead);
    if (!ahead) for (const { client } of this.#watchers) client.incarnationBeganBehind(incarnation);
  }

  /** Reports that a marked Expire ends a lease with a crash grace now. It must precede {@link expired}. */
  crashed({ domain, token }: LeaseRef): void {
    const at = this.#runtime.scheduler.now;
    this.#crashes.push({ domain, token, at });
    this.#holds.crashed(domain, token, at);
  }

  /** Reports that the first member has applied the expiry of a lease. */
  expired(domain: string, token: number, at: number): void {
    this.#pollClaims();
    this.#holds.expired(domain, token, at);
    const incarnation = this.#incarnations.at(-1);
    if (incarnation !== undefined) this.#waits.expired(incarnation, domain, token, at);
  }

  /** Runs the checks that need the whole run. */
  finish(): void {
    for (const violation of checkWrites(this.#resource.written)) this.#report(violation);
    for (const { name, client } of this.#hosts) {
      if (client.leaked > 0)
        this.#report({ code: 'LEAK', text: `${name} left ${client.leaked} timers and streams open after closing` });
    }
    for (const what of this.#unfinished(this.#hosts)) this.#report({ code: 'LEAK', text: what });
    this.#library.finish();
    for (const incarnation of this.#incarnations) this.#checkHistory(incarnation);
  }

  /** True once all clients except the watchers have closed and no call is open. Valid only after {@link stop}. */
  get idle(): boolean {
    return this.#unfinished(this.#callers).length === 0;
  }

  /** True once every watcher has seen every applied change. Valid only after {@link stop}. */
  get watchersCaughtUp(): boolean {
    return this.#watchers.every(({ client }) => client.caughtUp);
  }

  /** Closes the watchers' clients. Call it once, after {@link stop}. */
  endWatchers(): void {
    for (const { client } of this.#watchers) client.end();
  }

  /** True once every watcher has closed. Valid only after {@link endWatchers}. */
  get watchersIdle(): boolean {
    return this.#watchers.every(({ client }) => client.idle);
  }

  #unfinished(places: readonly ClientHost[]): string[] {
    const closing = places.filter(({ client }) => !client.idle).map(({ name }) => `${name} has not closed`);
    return this.attempts.open > 0 ? [...closing, `${this.attempts.open} calls are still open`] : closing;
  }

  #checkHistory(incarnation: Incarnation): void {
    const grants = this.#takeover.grantsOf(incarnation);
    const whole = withCrashes(historyOf(incarnation, this.attempts.all, grants), this.#crashes);
    const first = this.#firstStates.get(incarnation);
    const history = first === undefined ? whole : withoutRestored(whole, first);
    this.#runtime.coverage.count(grants === undefined ? 'history judged without its log' : 'history judged');
    for (const violation of checkHistory(...withoutShared(history, grants))) this.#report(violation);
  }

  #createHost<C extends SimClient>(name: string, make: (ports: ClientPorts) => C, rate?: number): ClientHost<C> {
    const { scheduler } = this.#runtime;
    const streams: Streams = (purpose) => this.#streams(`${name} ${purpose}`);
    const runtime = { ...this.#runtime, random: streams('workload') };
    const clocks = streams('clocks');
    const machine = new Machine(
      scheduler,
      rate ?? drawRate(clocks),
      between(clocks, 0, 1e6),
      START_UNIX_MS + between(clocks, -WALL_ERROR_MS, WALL_ERROR_MS),
    );
    const links = new ClientLinks(runtime, streams, this.#parameters);
    const client: C = make({
      name,
      runtime,
      streams,
      machine,
      links,
      impairments: this.#impairments,
      parameters: this.#parameters,
      codecs: this.#parameters.codecs,
      domains: this.#domains,
      slotsOf: (domain) => this.#slots.get(domain) ?? 1,
      servers: this.#servers,
      attempts: this.attempts,
      report: this.#report,
      deliverWrite: (write) => {
        this.#resource.write(write, scheduler.now);
      },
      pollClaims: () => {
        this.#pollClaims();
      },
      sleep: (ms, wallBackMs) => {
        this.#halt(client, machine, ms, 'asleep', wallBackMs);
      },
    });
    return { name, machine, links, client };
  }

  #halt(client: SimClient, machine: Machine, ms: number, why: 'stopped' | 'asleep', wallBackMs = 0): void {
    const { coverage, scheduler } = this.#runtime;
    coverage.count(why === 'asleep' ? 'client suspend' : 'client pause');
    client.halt(why);
    if (why === 'asleep') machine.sleep();
    if (wallBackMs > 0) {
      coverage.count('wall clock set back while asleep');
      machine.jumpWall(-wallBackMs);
    }
    scheduler.after(ms, () => {
      this.#wake(client, machine, why);
    });
  }

  #wake(client: SimClient, machine: Machine, why: 'stopped' | 'asleep'): void {
    if (why === 'asleep') machine.wake();
    client.resume(why);
    // An application may check its leases as soon as it resumes, before any timer has fired.
    this.#pollClaims();
  }

  /** Heals all client links and resumes all clients. */
  #endFaults(): void {
    for (const { client, machine, links } of this.#hosts) {
      links.stabilise();
      links.heal();
      this.#wake(client, machine, 'stopped');
      this.#wake(client, machine, 'asleep');
    }
  }

  /** Polls all claims after each grant, when an overlap with the previous holder would show. */
  #pollAfterGrant({ reply }: RepliedAttempt): void {
    if (reply.type !== 'answer' || reply.answer.type !== 'acquire') return;
    if (reply.answer.outcome.type === 'granted') this.#pollClaims();
  }

  #pollClaims(): void {
    // Checking a lease handle can make its client act, and that action can trigger another poll.
    if (this.#polling) return;
    this.#polling = true;
    for (const { client } of this.#hosts) {
      for (const claim of client.claims()) this.#holds.claimed(claim);
    }
    this.#polling = false;
  }
}

function slotsOf(name: Domain, slots: number): Domain[] {
  return Array.from({ length: slots }, (_, at) => `${name}#${at}` as Domain);
}
