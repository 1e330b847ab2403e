import type { NodeId } from '../../../src/base/ids.js';
import type { Random } from '../../../src/base/random.js';
import { type Client, createClient } from '../../../src/client/client.js';
import { FencepostError, LeaseLostError } from '../../../src/client/errors.js';
import type { Lease } from '../../../src/client/lease/lease.js';
import { type Claim, safeHoldMs } from '../checkers/holds.js';
import { between, chance, pick, skewed, skewedInt, weighted } from '../random.js';
import { endpointOf, simChannels } from './channel.js';
import type { ClientPorts, SimClient } from './client-ports.js';
import { ClientProcess } from './process.js';
import { clientSurroundings, type ClientSurroundings, UPTIME_SLACK_MS } from './runtime.js';
import { simWatches } from './watching.js';

/** The maximum number of jobs that a worker runs at a time. */
const MAX_BUSY = 3;
/** The number of lost lease handles that are still polled for claims. */
const MAX_LOST = 8;

/** One process, from its start until it is killed or closed. */
interface Life {
  readonly name: string;
  readonly process: ClientProcess;
  readonly client: Client;
  readonly around: ClientSurroundings;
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
  #life: Life | undefined;
  #lives = 0;
  #busy = 0;
  #stopped = false;
  #asleep = false;
  /** The true time at which the last suspend ended. */
  #wokenAt = -Infinity;
  #stoodSince: number | undefined;
  #leaked = 0;
  readonly #closing = new Set<Life>();

  constructor(ports: ClientPorts) {
    this.#ports = ports;
    this.#random = ports.surroundings.random;
  }

  start(): void {
    this.#boot();
    this.#later();
  }

  /** Stops new work and closes the client, which releases its leases. */
  stop(): void {
    this.#stopped = true;
    const life = this.#life;
    if (life !== undefined) this.#close(life);
  }

  /** True when no client is still closing. */
  get idle(): boolean {
    return this.#closing.size === 0;
  }

  get leaked(): number {
    return this.#leaked;
  }

  claims(): readonly Claim[] {
    const life = this.#life;
    if (life?.process.runs !== true) return [];
    const { name, surroundings } = this.#ports;
    const claims: Claim[] = [];
    for (const lease of [...life.leases, ...life.lost]) {
      const { state, domain, token, incarnation } = lease;
      if (state === 'jeopardy') surroundings.coverage.count('lease in jeopardy');
      if (!lease.isHeld()) continue;
      const at = surroundings.scheduler.now;
      const slackMs = at - this.#wokenAt < 2 * lease.ttlMs ? UPTIME_SLACK_MS : 0;
      claims.push({ client: name, incarnation, domain, token: Number(token), at, slackMs });
    }
    return claims;
  }

  halt(why: 'stopped' | 'asleep'): void {
    if (why === 'asleep') this.#asleep = true;
    if (this.#life?.process.runs === true) this.#stoodSince = this.#ports.surroundings.scheduler.now;
    this.#life?.process.halt(why);
  }

  goOn(why: 'stopped' | 'asleep'): void {
    if (why === 'asleep' && this.#asleep) {
      this.#asleep = false;
      this.#wokenAt = this.#ports.surroundings.scheduler.now;
    }
    const process = this.#life?.process;
    if (process === undefined) return;
    process.goOn(why);
    if (!process.runs || this.#stoodSince === undefined) return;
    const stoodMs = this.#ports.surroundings.scheduler.now - this.#stoodSince;
    this.#stoodSince = undefined;
    for (const lease of this.#life?.leases ?? []) {
      if (stoodMs > lease.ttlMs) this.#ports.surroundings.coverage.count('client paused past its TTL');
    }
  }

  #boot(): void {
    const { surroundings, machine, name, codecs, servers, links, attempts } = this.#ports;
    const process = new ClientProcess(machine, surroundings.scheduler, this.#random);
    this.#lives++;
    const life = `${name}.${this.#lives}`;
    const ports = { surroundings, process, links, attempts, client: name, life, servers, codecs };
    const nodes: readonly NodeId[] = servers().map(({ node }) => node);
    const options = {
      endpoints: nodes.map(endpointOf),
      holder: life,
      callTimeoutMs: skewedInt(this.#random, 300, 6_000),
    };
    const around = clientSurroundings(process, this.#random);
    const watches = simWatches(ports, this.#ports.parameters.window);
    const client = createClient(options, around, simChannels(ports), watches);
    this.#life = { name: life, process, client, around, leases: new Set(), lost: [] };
  }

  /** Schedules the next action. The timer belongs to the world, not the process, so it can replace a dead process. */
  #later(): void {
    const { surroundings, parameters } = this.#ports;
    surroundings.scheduler.after(between(this.#random, ...parameters.pauseMs), () => {
      if (this.#stopped) return;
      const life = this.#life;
      if (life === undefined) {
        if (!this.#asleep && chance(this.#random, 300)) this.#boot();
      } else if (life.process.runs && this.#busy < MAX_BUSY) this.#act(life);
      this.#later();
    });
  }

  #act(life: Life): void {
    const kind = weighted(this.#random, [
      ['acquire', 60],
      ['look', 20],
      ['close', 1],
      ['die', 1],
    ] as const);
    switch (kind) {
      case 'acquire':
        this.#own(life);
        return;
      case 'look':
        this.#ports.look();
        return;
      case 'close':
        this.#ports.surroundings.coverage.count('client closed');
        this.#life = undefined;
        this.#close(life);
        return;
      case 'die':
        this.#die(life);
        return;
    }
  }

  /** Starts a job under a lease, with `acquire`, `tryAcquire` or `withLease`. */
  #own(life: Life): void {
    const { parameters, domains, slotsOf } = this.#ports;
    const { client } = life;
    const domain = pick(this.#random, domains);
    const ttlMs = skewedInt(this.#random, ...parameters.ttlMs);
    const waitMs = chance(this.#random, parameters.waits) ? skewedInt(this.#random, ...parameters.waitMs) : 0;
    const cools = chance(this.#random, parameters.coolDowns);
    const coolDownMs = cools ? skewedInt(this.#random, ...parameters.coolDownMs) : 0;
    const slots = slotsOf(domain);
    const abort = new AbortController();
    if (chance(this.#random, 150)) {
      life.process.after(skewed(this.#random, 1, 500), () => {
        abort.abort();
      });
    }
    const options = { ttlMs, waitMs, coolDownMs, slots, signal: abort.signal };
    const way = weighted(this.#random, [
      ['acquire', 4],
      ['try', 2],
      ['with', 3],
    ] as const);
    this.#busy++;
    const work = async (): Promise<void> => {
      switch (way) {
        case 'with':
          await client.withLease(domain, options, (lease) => this.#work(life, lease));
          return;
        case 'acquire':
        case 'try': {
          const lease =
            way === 'acquire' ? await client.acquire(domain, options) : await client.tryAcquire(domain, options);
          if (lease === undefined) return;
          await this.#work(life, lease);
          // A lease that is not released here is renewed until its client ends.
          if (chance(this.#random, 970)) {
            life.leases.delete(lease);
            await lease.release();
          }
        }
      }
    };
    this.#finish(life, work());
  }

  #finish(life: Life, work: Promise<void>): void {
    const { coverage } = this.#ports.surroundings;
    const end = (): void => {
      if (this.#life === life) this.#busy--;
    };
    work.then(end, (error: unknown) => {
      end();
      if (error instanceof FencepostError) coverage.count(`acquire failed ${error.code}`);
      else this.#ports.report({ code: 'CLIENT', text: String(error) });
    });
  }

  /** Holds the lease for a random time and writes to the resource at intervals. */
  async #work(life: Life, lease: Lease): Promise<void> {
    const { surroundings, parameters } = this.#ports;
    const { process } = life;
    life.leases.add(lease);
    surroundings.coverage.count('handle handed out');
    lease.signal.addEventListener('abort', () => {
      const reason: unknown = lease.signal.reason;
      const byDeadline = reason instanceof LeaseLostError && reason.ended === undefined;
      surroundings.coverage.count(byDeadline ? 'lease lost by deadline' : 'lease lost by an answer');
      life.leases.delete(lease);
      life.lost.push(lease);
      if (life.lost.length > MAX_LOST) life.lost.shift();
    });
    this.#write(lease, 'advance');
    if (chance(this.#random, 80)) this.#cutOff(lease.ttlMs);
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
    life.leases.delete(lease);
    if (!chance(this.#random, 60) || process.ended) return;
    this.#die(life);
    // A killed process must run no more code.
    await new Promise(() => undefined);
  }

  /** Partitions the holder from all nodes for about one TTL, so it has to stop by its own clocks. */
  #cutOff(ttlMs: number): void {
    const { surroundings, links, servers } = this.#ports;
    surroundings.coverage.count('holder cut off');
    for (const { node } of servers()) links.cut(node);
    // Half of the partitions end near the safe deadline. A response can then arrive late while the lease is still live.
    const ms = chance(this.#random, 500)
      ? safeHoldMs(ttlMs) + between(this.#random, -60, 0.06 * ttlMs + 100)
      : between(this.#random, 0.7, 1.6) * ttlMs;
    surroundings.scheduler.after(ms, () => {
      links.heal();
    });
  }

  /**
   * Suspends the machine for about one TTL. Half of the time the wall clock is set back by about the same amount, so
   * that only the uptime reveals the suspend.
   */
  #sleep(ttlMs: number): void {
    this.#ports.surroundings.coverage.count('holder asleep');
    const ms = between(this.#random, 0.7, 1.4) * ttlMs;
    this.#ports.sleep(ms, chance(this.#random, 500) ? between(this.#random, 0.75, 1.2) * ms : 0);
  }

  #write({ domain, token, incarnation, ttlMs }: Lease, kind: 'advance' | 'write'): void {
    const { surroundings, parameters, name, writes } = this.#ports;
    const [least, most] = parameters.latencyMs;
    // Some writes are delayed beyond the end of the lease.
    const delayMs = chance(this.#random, 100)
      ? between(this.#random, 0, 2 * ttlMs)
      : between(this.#random, least, most);
    surroundings.scheduler.after(delayMs, () => {
      writes({ domain, token: Number(token), client: name, incarnation, kind });
    });
  }

  #die(life: Life): void {
    this.#ports.surroundings.coverage.count('client killed');
    life.process.end();
    this.#ports.attempts.killed(life.name);
    this.#closing.delete(life);
    if (this.#life !== life) return;
    this.#life = undefined;
    this.#busy = 0;
    this.#stoodSince = undefined;
  }

  #close(life: Life): void {
    this.#busy = 0;
    life.leases.clear();
    life.lost.length = 0;
    this.#closing.add(life);
    const end = (): void => {
      this.#closing.delete(life);
      this.#leaked += life.around.openTimers();
    };
    life.client.close().then(end, (error: unknown) => {
      end();
      this.#ports.report({ code: 'CLIENT', text: String(error) });
    });
  }
}
