import { errorMessage } from '../../base/error-message.js';
import { UsageError } from '../../node/config/usage-error.js';
import { printable } from '../output/printable.js';
import type { CommandEnd } from '../supervise/launch.js';
import type { History, Tenure } from './history.js';
import { type Addresses, describeEnd, type Processes, type Started } from './processes.js';
import { type Grant, startRelay } from './relay.js';
import type { Timeline } from './timeline.js';

const RESTART_MS = 500;
/** The time from SIGTERM to SIGKILL. */
const SHUTDOWN_MS = 10_000;

/** One copy of the user's worker. It is restarted whenever it exits, as under a service manager. */
export class Worker {
  readonly name: string;
  /** How the earlier processes ended. */
  readonly ends: CommandEnd[] = [];
  readonly #history: History;
  readonly #timeline: Timeline;
  /** The highest token of each domain that this copy has received. */
  readonly #tokens = new Map<string, { readonly token: bigint; readonly atMs: number }>();
  #lastGrant: Grant | undefined;
  #process: Started | undefined;
  #startedMs = 0;
  #finishMs: (domain: string) => number = () => 0;
  #phase: 'working' | 'finishing' | 'terminated' = 'working';

  constructor(name: string, history: History, timeline: Timeline) {
    this.name = name;
    this.#history = history;
    this.#timeline = timeline;
  }

  /** Keeps the command running until {@link stop}. */
  async run(command: readonly string[], cluster: Addresses, processes: Processes): Promise<void> {
    const relay = (endpoint: string): Promise<string> => startRelay(endpoint, this.#receive, this.#timeline.signal);
    const endpoints = await Promise.all(cluster.endpoints.map(relay));
    const apiEndpoints = await Promise.all(cluster.apiEndpoints.map(relay));
    while (this.#isWorking()) {
      this.#startedMs = performance.now();
      try {
        this.#process = processes.start(this.name, command, { endpoints, apiEndpoints });
      } catch (error) {
        throw notStarted(error);
      }
      const started = this.#process;
      const end = await started.ended;
      if (end.type === 'notStarted') throw notStarted(end.error);
      // A wrapper such as `sh -c` dies of SIGTERM at once, while its child still shuts down.
      if (this.#phase === 'terminated') await started.members.untilGone(2 * SHUTDOWN_MS);
      this.#process = undefined;
      await started.remove();
      this.ends.push(end);
      const succeeded = end.type === 'exited' && end.code === 0;
      if (!succeeded && this.#isWorking()) this.#timeline.say(`${this.name} ${describeEnd(end)}, and restarts`);
      await this.#timeline.sleep(RESTART_MS);
    }
  }

  /** The highest token of the domain that this copy has received, or 0. */
  tokenOf(domain: string): bigint {
    return this.#tokens.get(domain)?.token ?? 0n;
  }

  /** The time since that token was received. The watch may report a grant much earlier or later. */
  ageMs(domain: string): number {
    return performance.now() - (this.#tokens.get(domain)?.atMs ?? 0);
  }

  /** The live leases of the running process. */
  leases(): Tenure[] {
    if (this.#process === undefined) return [];
    return [...this.#history.live.values()].filter(({ domain, token }) => {
      const received = this.#tokens.get(domain);
      return received?.token === token && received.atMs >= this.#startedMs;
    });
  }

  signal(signal: NodeJS.Signals): void {
    this.#process?.members.signal(signal);
  }

  /**
   * Stops the worker, between two leases if possible. No successor would repair work that is interrupted now.
   * `finishMs` tells how long to wait for the lease of a domain.
   */
  async stop(finishMs: (domain: string) => number): Promise<void> {
    this.#phase = 'finishing';
    this.#finishMs = finishMs;
    const limitMs = this.#busyDomains().reduce((ms, domain) => Math.max(ms, finishMs(domain)), 0);
    await this.#timeline.until(limitMs, () => this.#phase === 'terminated' || this.#busyDomains().length === 0);
    this.#terminate();
    if (await this.#timeline.until(SHUTDOWN_MS, () => this.#process === undefined)) return;
    this.#timeline.say(`${this.name} still runs ${SHUTDOWN_MS} ms after SIGTERM, and is killed`);
    await this.#process?.remove();
  }

  readonly #receive = (grant: Grant): void => {
    if (grant.token <= this.tokenOf(grant.domain)) return;
    // A tight loop is idle only while its next grant is on the way.
    if (this.#phase === 'finishing' && this.#busyDomains().every((held) => held === grant.domain)) this.#terminate();
    this.#tokens.set(grant.domain, { token: grant.token, atMs: performance.now() });
    this.#lastGrant = grant;
  };

  /** Includes the latest grant if the watch has not reported it yet. */
  #busyDomains(): string[] {
    const last = this.#lastGrant;
    const unreported = last !== undefined && last.token > this.#history.lastToken(last.domain) ? [last] : [];
    return [...this.leases(), ...unreported].map(({ domain }) => domain).filter((domain) => this.#finishMs(domain) > 0);
  }

  #terminate(): void {
    if (this.#phase !== 'terminated') this.signal('SIGTERM');
    this.#phase = 'terminated';
  }

  #isWorking(): boolean {
    return this.#phase === 'working' && !this.#timeline.signal.aborted;
  }
}

function notStarted(error: unknown): UsageError {
  return new UsageError('fencepost drill cannot start the worker', [
    `${printable(errorMessage(error))}: name an executable file after --; for a shell command, use -- sh -c '…'`,
  ]);
}
