import type { Call } from '../../../../src/base/api.js';
import type { Domain, NodeId } from '../../../../src/base/ids.js';
import { type Client, createClient } from '../../../../src/client/client.js';
import { FencepostError } from '../../../../src/client/errors.js';
import type { Lease } from '../../../../src/client/lease/lease.js';
import type { Run, ScheduleOptions } from '../../../../src/client/lease/schedule.js';
import type { Reply } from '../../../../src/client/rpc/channel.js';
import type { Claim } from '../checkers/holds.js';
import { openChannel, simChannels } from '../rpc/channel.js';
import { endpointOf, openDirectChannel } from './channel.js';
import type { ChannelPorts, ClientPorts, SimClient } from './client-ports.js';
import { ClientProcess } from './process.js';
import { createClientRuntime, UPTIME_SLACK_MS } from './runtime.js';
import { simWatches } from './watching.js';

/** The timeout of a single call, in milliseconds. No scripted scenario delays a call for longer. */
const CALL_MS = 8_000;

type Pause = (ms: number) => Promise<void>;

/**
 * A client machine that acts only on the orders of a run or its scripted scenario. It sends single calls, or holds leases
 * through the production client.
 */
export class Actor implements SimClient {
  /** Always true, because `stop` kills the process. */
  readonly idle = true;
  readonly leaked = 0;
  readonly ports: ClientPorts;
  readonly #channelPorts: ChannelPorts;
  readonly #client: Client;
  readonly #leases: Lease[] = [];

  constructor(ports: ClientPorts) {
    const { runtime, machine, servers, name, parameters } = ports;
    const process = new ClientProcess(machine, runtime.scheduler, ports.streams('timers'));
    this.ports = ports;
    this.#channelPorts = { ...ports, process, processName: name };
    this.#client = createClient(
      { endpoints: servers().map(({ node }) => endpointOf(node)), holder: name },
      createClientRuntime(process, ports.streams('library')),
      { open: simChannels(this.#channelPorts), openWatch: simWatches(this.#channelPorts, parameters.window) },
    );
  }

  /** Sends one call to one node, once. */
  call(node: NodeId, call: Call): Promise<Reply> {
    return new Promise((resolve) => openDirectChannel(this.#channelPorts, node).send(call, CALL_MS, resolve));
  }

  /** Sends the calls at once over one channel, and waits for their replies. */
  async burst(node: NodeId, calls: readonly Call[]): Promise<void> {
    const channel = openChannel(this.#channelPorts, node);
    await Promise.all(calls.map((call) => new Promise((resolve) => channel.send(call, CALL_MS, resolve))));
    channel.close();
  }

  /** Acquires a lease, which the production client then renews. Returns undefined if the acquire fails. */
  async hold(
    domain: Domain,
    ttlMs: number,
    waitMs = 0,
    metadata: Record<string, string> = {},
  ): Promise<Lease | undefined> {
    try {
      const lease = await this.#client.acquire(domain, { ttlMs, waitMs, metadata });
      this.#leases.push(lease);
      return lease;
    } catch (error) {
      if (error instanceof FencepostError) return undefined;
      throw error;
    }
  }

  /** Acquires all `domains` at once and releases them, until it is stopped. It pauses for `pauseMs` between the steps. */
  async cycle(domains: readonly Domain[], ttlMs: number, pauseMs: number): Promise<never> {
    const pause = (): Promise<void> => new Promise((resolve) => this.#channelPorts.process.after(pauseMs, resolve));
    for (;;) {
      await Promise.all(domains.map((domain) => this.hold(domain, ttlMs)));
      await pause();
      await Promise.all(this.#leases.splice(0).map((lease) => lease.release()));
      await pause();
    }
  }

  /** Runs `job` through the production client until the actor is stopped. `pause` waits on the actor's own clock. */
  schedule(
    domain: Domain,
    options: ScheduleOptions,
    job: (lease: Lease, run: Run, pause: Pause) => Promise<void>,
  ): Promise<void> {
    const pause: Pause = (ms) => new Promise((resolve) => this.#channelPorts.process.after(ms, resolve));
    return this.#client.schedule(domain, options, (lease, run) => {
      this.#leases.push(lease);
      return job(lease, run, pause);
    });
  }

  start(): void {
    // The scenario starts every action.
  }

  stop(): void {
    this.#channelPorts.process.end();
    this.ports.attempts.killed(this.ports.name);
  }

  claims(): readonly Claim[] {
    if (!this.#channelPorts.process.running) return [];
    const now = { client: this.ports.name, at: this.ports.runtime.scheduler.now, slackMs: UPTIME_SLACK_MS };
    return this.#leases
      .filter((lease) => lease.isHeld())
      .map(({ incarnation, domain, token }) => ({ ...now, incarnation, domain, token: Number(token) }));
  }

  halt(why: 'stopped' | 'asleep'): void {
    this.#channelPorts.process.halt(why);
  }

  resume(why: 'stopped' | 'asleep'): void {
    this.#channelPorts.process.resume(why);
  }
}
