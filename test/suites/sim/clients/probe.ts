import type { Domain } from '../../../../src/base/ids.js';
import { type Client, createClient } from '../../../../src/client/client.js';
import { FencepostError } from '../../../../src/client/errors.js';
import type { Claim } from '../checkers/holds.js';
import { chance } from '../random.js';
import { simChannels } from '../rpc/channel.js';
import { endpointOf } from './channel.js';
import type { ClientPorts, SimClient } from './client-ports.js';
import { ClientProcess } from './process.js';
import { createClientRuntime } from './runtime.js';
import { simWatches } from './watching.js';

/**
 * The probability, per mille, that the probe holds its lease for longer than one TTL. Otherwise it holds the lease for
 * half a TTL, because simulated time costs events.
 */
const BEYOND_TTL = 200;

/**
 * The liveness probe: a new client that must be able to acquire, renew and release once all faults have healed. It
 * retries until it succeeds, so the caller must enforce the time limit.
 */
export class Probe implements SimClient {
  readonly leaked = 0;
  readonly #process: ClientProcess;
  done = false;
  readonly #ports: ClientPorts;
  readonly #domain: Domain;
  readonly #holdTtls: number;

  constructor(ports: ClientPorts, domain: Domain) {
    const { runtime, machine } = ports;
    this.#ports = ports;
    this.#domain = domain;
    this.#holdTtls = chance(runtime.random, BEYOND_TTL) ? 1.2 : 0.5;
    this.#process = new ClientProcess(machine, runtime.scheduler, ports.streams('timers'));
  }

  get idle(): boolean {
    return this.done;
  }

  start(): void {
    const { servers, name, parameters, report } = this.#ports;
    const process = this.#process;
    const endpoints = servers().map(({ node }) => endpointOf(node));
    const ports = { ...this.#ports, process, processName: name };
    const client = createClient(
      { endpoints, holder: name },
      createClientRuntime(process, this.#ports.streams('library')),
      { open: simChannels(ports), openWatch: simWatches(ports, parameters.window) },
    );
    this.#serve(client).catch((error: unknown) => {
      report({ code: 'CLIENT', text: String(error) });
    });
  }

  stop(): void {
    // The probe ends by itself.
  }

  claims(): readonly Claim[] {
    return [];
  }

  halt(): void {
    // No faults are injected into the probe.
  }

  resume(): void {
    // The probe is never halted.
  }

  async #serve(client: Client): Promise<void> {
    const [ttlMs] = this.#ports.parameters.ttlMs;
    for (;;) {
      try {
        const lease = await client.acquire(this.#domain, { ttlMs: Math.ceil(ttlMs), waitMs: Math.ceil(2 * ttlMs) });
        await new Promise<void>((resolve) => {
          this.#process.after(this.#holdTtls * ttlMs, resolve);
        });
        const stillHeld = lease.isHeld();
        await lease.release();
        if (!stillHeld) continue;
        const { lease: after } = await client.get(this.#domain);
        if (after?.token === lease.token) continue;
        await client.close();
        this.done = true;
        return;
      } catch (error) {
        if (!(error instanceof FencepostError)) throw error;
      }
    }
  }
}
