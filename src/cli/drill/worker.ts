import { once } from 'node:events';
import type { AddressInfo, Server, Socket } from 'node:net';
import { errorMessage } from '../../base/error-message.js';
import { UsageError } from '../../server/config/usage-error.js';
import { printable } from '../output/printable.js';
import type { CommandEnd } from '../supervise/launch.js';
import { type Holding, Holdings } from './holdings.js';
import { type Addresses, describeEnd, type Processes, type Started } from './processes.js';
import { grpcRelay } from './relay/grpc.js';
import { httpRelay } from './relay/http.js';
import type { Workload } from './workload.js';
import type { History } from './history.js';
import type { Timeline } from './timeline.js';

const RESTART_MS = 500;
/** The time from SIGTERM to SIGKILL. */
const SHUTDOWN_MS = 10_000;
const NEVER_NOTIFIED = new Int32Array(new SharedArrayBuffer(4));

/** One copy of the user's worker. It is restarted whenever it exits, as under a service manager. */
export class Worker {
  readonly name: string;
  /** How the earlier processes ended. */
  readonly ends: CommandEnd[] = [];
  readonly holdings: Holdings;
  readonly #timeline: Timeline;
  #process: Started | undefined;
  #paused = false;
  #phase: 'working' | 'finishing' | 'terminated' = 'working';

  constructor(name: string, history: History, workload: Workload, timeline: Timeline) {
    this.name = name;
    this.holdings = new Holdings(name, history, workload);
    this.#timeline = timeline;
  }

  /** Keeps the command running until {@link stop}. */
  async run(command: readonly string[], cluster: Addresses, processes: Processes): Promise<void> {
    const endpoints = await Promise.all(cluster.endpoints.map((node) => this.#open(grpcRelay(node, this.holdings))));
    const apiEndpoints = await Promise.all(
      cluster.apiEndpoints.map((node) => this.#open(httpRelay(node, this.holdings))),
    );
    while (this.#isWorking()) {
      this.#paused = false;
      try {
        this.#process = processes.start(this.name, command, { endpoints, apiEndpoints });
      } catch (error) {
        throw notStarted(error);
      }
      const started = this.#process;
      const end = await started.ended;
      if (end.type === 'notStarted') throw notStarted(end.error);
      // A wrapper such as `sh -c` dies of SIGTERM at once, while its child still shuts down.
      if (this.#phase === 'terminated') await started.descendants.untilGone(2 * SHUTDOWN_MS);
      this.#process = undefined;
      await started.remove();
      this.ends.push(end);
      const succeeded = end.type === 'exited' && end.code === 0;
      this.holdings.exited(succeeded);
      if (!succeeded && this.#isWorking()) this.#timeline.say(`${this.name} ${describeEnd(end)}, and restarts`);
      await this.#timeline.sleep(RESTART_MS);
    }
  }

  pause(): void {
    if (!this.#paused) this.#signal('SIGSTOP');
    this.#paused = true;
  }

  resume(): void {
    if (this.#paused) this.#process?.descendants.signalKnown('SIGCONT');
    this.#paused = false;
  }

  /** Lets a paused worker run for `ms`. This blocks, because a timer cannot wait for less than a millisecond. */
  step(ms: number): void {
    if (!this.#paused) return;
    this.#process?.descendants.signalKnown('SIGCONT');
    Atomics.wait(NEVER_NOTIFIED, 0, 0, ms);
    this.#process?.descendants.signalKnown('SIGSTOP');
  }

  kill(): void {
    this.#signal('SIGKILL');
  }

  /**
   * Stops the worker, between two leases if possible. No successor would repair work that is interrupted now.
   * `finishMs` tells how long to wait for the lease of a domain.
   */
  async stop(finishMs: (domain: string) => number): Promise<void> {
    this.#phase = 'finishing';
    const busy = (): Holding[] => this.holdings.live().filter(({ domain }) => finishMs(domain) > 0);
    // A tight loop is idle only while its next grant is on the way.
    this.holdings.on('begin', (next) => {
      if (busy().every((held) => held === next)) this.#terminate();
    });
    const limitMs = Math.max(0, ...busy().map(({ domain }) => finishMs(domain)));
    await this.#timeline.until(limitMs, () => this.#phase === 'terminated' || busy().length === 0);
    this.#terminate();
    if (await this.#timeline.until(SHUTDOWN_MS, () => this.#process === undefined)) return;
    this.#timeline.say(`${this.name} still runs ${SHUTDOWN_MS} ms after SIGTERM, and is killed`);
    await this.#process?.remove();
  }

  /** Lets a relay listen on a free port until the drill ends, and returns its address. */
  async #open(relay: Server): Promise<string> {
    relay.on('connection', (socket: Socket) => socket.unref());
    await once(relay.listen({ host: '127.0.0.1', port: 0, signal: this.#timeline.signal }), 'listening');
    return `127.0.0.1:${(relay.address() as AddressInfo).port}`;
  }

  #signal(signal: NodeJS.Signals): void {
    this.#process?.descendants.signal(signal);
  }

  #terminate(): void {
    if (this.#phase !== 'terminated') this.#signal('SIGTERM');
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
