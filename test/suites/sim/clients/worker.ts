import type { NodeId } from '../../../../src/base/ids.js';
import type { Random } from '../../../../src/base/random.js';
import { type Client, createClient } from '../../../../src/client/client.js';
import { FencepostError, LeaseLostError } from '../../../../src/client/errors.js';
import type { Lease } from '../../../../src/client/lease/lease.js';
import { type Claim, safeHoldMs } from '../checkers/holds.js';
import { between, chance, skewed, skewedInt, weighted } from '../random.js';
import { simChannels } from '../rpc/channel.js';
import { endpointOf } from './channel.js';
import type { ClientPorts, SimClient } from './client-ports.js';
import { drawMinHoldMs } from './min-hold.js';
import { ClientProcess } from './process.js';
import { drawTarget, READER } from './readers.js';
import { createClientRuntime, type ClientRuntime, UPTIME_SLACK_MS } from './runtime.js';
import { simWatches } from './watching.js';

/** The maximum number of jobs that a worker runs at a time. */
const MAX_BUSY = 3;
/** The number of lost lease handles that are still polled for claims. */
const MAX_LOST = 8;

/** One process, from its start until it is killed or closed. */
interface ProcessInstance {
  readonly name: string;
  readonly process: ClientProcess;
  readonly client: Client;
  readonly clientRuntime: ClientRuntime;
  /** The handles of the leases that the process is working under. */
  readonly leases: Set<Lease>;
  /** The handles of lost leases, oldest first. They must never report the lease as held again. */
  readonly lost: Lease[];
}

/**
 * A client machine that runs the production client in a series of processes. Each process acquires contended domains
 * and writes to the fenced resource while it holds them. It then releases the lease, forgets it, or is killed.
 */
export class Worker implements SimClient {
  readonly #ports: ClientPorts;
  readonly #random: Random;
  #instance: ProcessInstance | undefined;
  #boots = 0;
  #busy = 0;
  #stopped = false;
  #asleep = false;
  /** The true time at which the last suspend ended. */
  #wokenAt = -Infinity;
  #haltedSince: number | undefined;
  #leaked = 0;
  readonly #closing = new Set<ProcessInstance>();

  constructor(ports: ClientPorts) {
    this.#ports = ports;
    this.#random = ports.runtime.random;
  }

  start(): void {
    this.#boot();
    this.#later();
  }

  /** Stops new work and closes the client, which releases its leases. */
  stop(): void {
    this.#stopped = true;
    const instance = this.#instance;
    if (instance !== undefined) this.#close(instance);
  }

  /** True when no client is still closing. */
  get idle(): boolean {
    return this.#closing.size === 0;
  }

  get leaked(): number {
    return this.#leaked;
  }

  claims(): readonly Claim[] {
    const instance = this.#instance;
    if (instance?.process.running !== true) return [];
    const { name, runtime } = this.#ports;
    const claims: Claim[] = [];
    for (const lease of [...instance.leases, ...instance.lost]) {
      const { state, domain, token, incarnation } = lease;
      if (state === 'jeopardy') runtime.coverage.count('lease in jeopardy');
      if (!lease.isHeld()) continue;
      const at = runtime.scheduler.now;
      const slackMs = at - this.#wokenAt < 2 * lease.ttlMs ? UPTIME_SLACK_MS : 0;
      claims.push({ client: name, incarnation, domain, token: Number(token), at, slackMs });
    }
    return claims;
  }

  halt(why: 'stopped' | 'asleep'): void {
    if (why === 'asleep') this.#asleep = true;
    if (this.#instance?.process.running === true) this.#haltedSince = this.#ports.runtime.scheduler.now;
    this.#instance?.process.halt(why);
  }

  resume(why: 'stopped' | 'asleep'): void {
    if (why === 'asleep' && this.#asleep) {
      this.#asleep = false;
      this.#wokenAt = this.#ports.runtime.scheduler.now;
    }
    const process = this.#instance?.process;
    if (process === undefined) return;
    process.resume(why);
    if (!process.running || this.#haltedSince === undefined) return;
    const haltedMs = this.#ports.runtime.scheduler.now - this.#haltedSince;
    this.#haltedSince = undefined;
    for (const lease of this.#instance?.leases ?? []) {
      if (haltedMs > lease.ttlMs) this.#ports.runtime.coverage.count('client paused past its TTL');
    }
  }

  #boot(): void {
    const { runtime, machine, name, servers } = this.#ports;
    const process = new ClientProcess(machine, runtime.scheduler, this.#ports.streams('timers'));
    this.#boots++;
    const instance = `${name}.${this.#boots}`;
    const ports = { ...this.#ports, process, processName: instance };
    const nodes: readonly NodeId[] = servers().map(({ node }) => node);
    const options = {
      endpoints: nodes.map(endpointOf),
      holder: instance,
      callTimeoutMs: skewedInt(this.#random, 300, 6_000),
    };
    const clientRuntime = createClientRuntime(process, this.#ports.streams('library'));
    const watches = simWatches(ports, this.#ports.parameters.window);
    const client = createClient(options, clientRuntime, { open: simChannels(ports), openWatch: watches });
    this.#instance = { name: instance, process, client, clientRuntime, leases: new Set(), lost: [] };
  }

  /** Schedules the next action. The timer belongs to the world, not the process, so it can replace a dead process. */
  #later(): void {
    const { runtime, parameters } = this.#ports;
    runtime.scheduler.after(between(this.#random, ...parameters.pauseMs), () => {
      if (this.#stopped) return;
      const instance = this.#instance;
      if (instance === undefined) {
        if (!this.#asleep && chance(this.#random, 300)) this.#boot();
      } else if (instance.process.running && this.#busy < MAX_BUSY) this.#act(instance);
      this.#later();
    });
  }

  #act(instance: ProcessInstance): void {
    const kind = weighted(this.#random, [
      ['acquire', 60],
      ['look', 20],
      ['close', 1],
      ['die', 1],
    ] as const);
    switch (kind) {
      case 'acquire':
        this.#startJob(instance);
        return;
      case 'look':
        this.#ports.pollClaims();
        return;
      case 'close':
        this.#ports.runtime.coverage.count('client closed');
        this.#instance = undefined;
        this.#close(instance);
        return;
      case 'die':
        this.#die(instance);
        return;
    }
  }

  /** Starts a job under a lease, with `acquire`, `tryAcquire` or `withLease`. */
  #startJob(instance: ProcessInstance): void {
    const { parameters, slotsOf } = this.#ports;
    const { client } = instance;
    const { domain, shared } = drawTarget(this.#ports);
    const ttlMs = skewedInt(this.#random, ...parameters.ttlMs);
    const waitMs = chance(this.#random, parameters.waits) ? skewedInt(this.#random, ...parameters.waitMs) : 0;
    const cools = chance(this.#random, parameters.coolDowns);
    const coolDownMs = cools ? skewedInt(this.#random, ...parameters.coolDownMs) : 0;
    const slots = slotsOf(domain);
    const abort = new AbortController();
    if (chance(this.#random, 150)) {
      instance.process.after(skewed(this.#random, 1, 500), () => {
        abort.abort();
      });
    }
    const minHoldMs = drawMinHoldMs(this.#random, parameters);
    const options = { ttlMs, waitMs, coolDownMs, minHoldMs, slots, ...(shared && READER), signal: abort.signal };
    const method = weighted(this.#random, [
      ['acquire', 4],
      ['try', 2],
      ['with', 3],
    ] as const);
    this.#busy++;
    const work = async (): Promise<void> => {
      switch (method) {
        case 'with':
          await client.withLease(domain, options, (lease) => this.#work(instance, lease));
          return;
        case 'acquire':
        case 'try': {
          const lease =
            method === 'acquire' ? await client.acquire(domain, options) : await client.tryAcquire(domain, options);
          if (lease === undefined) return;
          await this.#work(instance, lease);
          // A lease that is not released here is renewed until its client ends.
          if (chance(this.#random, 970)) {
            instance.leases.delete(lease);
            await lease.release();
          }
        }
      }
    };
    this.#finish(instance, work());
  }

  #finish(instance: ProcessInstance, work: Promise<void>): void {
    const { coverage } = this.#ports.runtime;
    const end = (): void => {
      if (this.#instance === instance) this.#busy--;
    };
    work.then(end, (error: unknown) => {
      end();
      if (error instanceof FencepostError) coverage.count(`acquire failed ${error.code}`);
      else this.#ports.report({ code: 'CLIENT', text: String(error) });
    });
  }

  /** Holds the lease for a random time and writes to the resource at intervals. */
  async #work(instance: ProcessInstance, lease: Lease): Promise<void> {
    const { runtime, parameters } = this.#ports;
    const { process } = instance;
    instance.leases.add(lease);
    runtime.coverage.count('handle handed out');
    lease.signal.addEventListener('abort', () => {
      const reason: unknown = lease.signal.reason;
      // A close stops the work of `withLease` through the same signal.
      if (this.#closing.has(instance)) return;
      const byDeadline = reason instanceof LeaseLostError && reason.ended === undefined;
      runtime.coverage.count(byDeadline ? 'lease lost by deadline' : 'lease lost by an answer');
      instance.leases.delete(lease);
      instance.lost.push(lease);
      if (instance.lost.length > MAX_LOST) instance.lost.shift();
    });
    this.#write(lease, 'advance');
    if (chance(this.#random, 80)) this.#isolate(lease.ttlMs);
    else if (chance(this.#random, parameters.sleeps)) this.#sleep(lease.ttlMs);
    let leftMs = skewed(this.#random, 5, 1.5 * lease.ttlMs);
    while (leftMs > 0) {
      const stepMs = Math.min(leftMs, skewed(this.#random, 5, lease.ttlMs));
      leftMs -= stepMs;
      await new Promise<void>((resolve) => {
        process.after(stepMs, resolve);
      });
      // Most holders check their lease before they write. The fence has to stop the others.
      if (lease.signal.aborted && chance(this.#random, 700)) break;
      if (lease.isHeld() || chance(this.#random, 300)) this.#write(lease, 'write');
    }
    instance.leases.delete(lease);
    if (!chance(this.#random, 60) || process.ended) return;
    this.#die(instance);
    // A killed process must run no more code.
    await new Promise(() => undefined);
  }

  /** Partitions the holder from all nodes for about one TTL, so it has to stop by its own clocks. */
  #isolate(ttlMs: number): void {
    const { runtime, links, servers } = this.#ports;
    runtime.coverage.count('holder cut off');
    for (const { node } of servers()) links.partition(node);
    // Half of the partitions end near the safe deadline. A response can then arrive late while the lease is still live.
    const ms = chance(this.#random, 500)
      ? safeHoldMs(ttlMs) + between(this.#random, -60, 0.06 * ttlMs + 100)
      : between(this.#random, 0.7, 1.6) * ttlMs;
    runtime.scheduler.after(ms, () => {
      links.heal();
    });
  }

  /**
   * Suspends the machine for about one TTL. Half of the time the wall clock is set back by about the same amount, so
   * that only the uptime reveals the suspend.
   */
  #sleep(ttlMs: number): void {
    this.#ports.runtime.coverage.count('holder asleep');
    const ms = between(this.#random, 0.7, 1.4) * ttlMs;
    this.#ports.sleep(ms, chance(this.#random, 500) ? between(this.#random, 0.75, 1.2) * ms : 0);
  }

  /** The holder of a shared lease reads instead. */
  #write({ domain, token, incarnation, ttlMs, shared }: Lease, kind: 'advance' | 'write'): void {
    const { runtime, parameters, name, deliverWrite } = this.#ports;
    const [min, max] = parameters.latencyMs;
    // Some writes are delayed beyond the end of the lease.
    const delayMs = chance(this.#random, 100) ? between(this.#random, 0, 2 * ttlMs) : between(this.#random, min, max);
    runtime.scheduler.after(delayMs, () => {
      deliverWrite({ domain, token: Number(token), client: name, incarnation, kind: shared ? 'read' : kind });
    });
  }

  #die(instance: ProcessInstance): void {
    this.#ports.runtime.coverage.count('client killed');
    instance.process.end();
    this.#ports.attempts.killed(instance.name);
    this.#closing.delete(instance);
    if (this.#instance !== instance) return;
    this.#instance = undefined;
    this.#busy = 0;
    this.#haltedSince = undefined;
  }

  #close(instance: ProcessInstance): void {
    this.#busy = 0;
    instance.leases.clear();
    instance.lost.length = 0;
    this.#closing.add(instance);
    const end = (): void => {
      this.#closing.delete(instance);
      this.#leaked += instance.clientRuntime.openTimers();
    };
    instance.client.close().then(end, (error: unknown) => {
      end();
      this.#ports.report({ code: 'CLIENT', text: String(error) });
    });
  }
}
