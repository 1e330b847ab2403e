import type { AcquireCall, Answer, Call, LeaseRef } from '../../../../src/base/api.js';
import type { Reply } from '../../../../src/client/rpc/channel.js';
import { between, pick } from '../random.js';
import type { SimProxy } from '../rpc/proxy.js';
import { openDirectChannel } from './channel.js';
import type { ChannelPorts, ClientPorts, SimClient } from './client-ports.js';
import { type LifelineOptions, SimLifeline } from './lifeline.js';
import { ClientProcess } from './process.js';

const CALL_MS = 2_000;
const RETRY_MS = 200;
/** After a break, the leases are renewed between 200 ms and half the shortest grace. */
const JEOPARDY_MS = [200, 500] as const;

/** A process with a lifeline. It acquires on the orders of a scenario, and then renews until it is stopped. */
export class LifelineHolder implements SimClient {
  /** Always true, because `stop` kills the process. */
  readonly idle = true;
  readonly leaked = 0;
  readonly lifeline: SimLifeline;
  readonly proxy: SimProxy;
  readonly #ports: ChannelPorts;
  readonly #leases = new Set<LeaseRef>();

  constructor(ports: ClientPorts, options: LifelineOptions) {
    const { runtime, machine, servers, name } = ports;
    const process = new ClientProcess(machine, runtime.scheduler, ports.streams('timers'));
    const own = { ...ports, process, processName: name };
    this.proxy = options.proxy;
    this.#ports = { ...own, servers: () => servers().map((each) => this.proxy.before(each)) };
    this.lifeline = new SimLifeline(own, options);
    this.lifeline.onBreak = () => {
      for (const lease of this.#leases)
        process.after(between(runtime.random, ...JEOPARDY_MS), () => {
          this.#begin(this.#renew(lease));
        });
    };
  }

  /** Repeats the request until it is granted or rejected. */
  async hold(request: AcquireCall): Promise<LeaseRef | undefined> {
    const answer = await this.#call(request);
    if (answer.type !== 'acquire') return undefined;
    const { outcome } = answer;
    if (outcome.type === 'queued') return this.hold(request);
    if (outcome.type !== 'granted') return undefined;
    const { domain, token } = outcome.lease.share ?? outcome.lease;
    const lease = { domain, token };
    this.#leases.add(lease);
    this.#begin(this.#keep(lease, request.ttlMs));
    return lease;
  }

  /** Releases the leases and exits. */
  async close(): Promise<void> {
    const leases = [...this.#leases];
    this.#leases.clear();
    await Promise.all(leases.map((lease) => this.#call({ type: 'release', lease })));
    this.stop();
  }

  start(): void {
    // The scenario starts every action.
  }

  stop(): void {
    this.#ports.process.end();
  }

  claims(): [] {
    return [];
  }

  halt(why: 'stopped' | 'asleep'): void {
    this.#ports.process.halt(why);
  }

  resume(why: 'stopped' | 'asleep'): void {
    this.#ports.process.resume(why);
  }

  #begin(work: Promise<void>): void {
    work.catch((error: unknown) => {
      this.#ports.report({ code: 'NOCRASH', text: String(error) });
    });
  }

  async #keep(lease: LeaseRef, ttlMs: number): Promise<void> {
    while (this.#leases.has(lease)) {
      await this.#sleep(ttlMs / 3);
      await this.#renew(lease);
    }
  }

  async #renew(lease: LeaseRef): Promise<void> {
    if (!this.#leases.has(lease)) return;
    const answer = await this.#call({ type: 'renew', leases: [lease] });
    const [result] = answer.type === 'renew' ? answer.results : [];
    if (result?.type !== 'ended') return;
    this.#leases.delete(lease);
    if (result.ended.by === 'lifeline') this.#ports.runtime.coverage.count('lifeline named to a live holder');
  }

  /** Tries random nodes until one responds. */
  async #call(call: Call): Promise<Answer> {
    for (;;) {
      const { node } = pick(this.#ports.runtime.random, this.#ports.servers());
      const reply = await new Promise<Reply>((done) => openDirectChannel(this.#ports, node).send(call, CALL_MS, done));
      if (reply.type === 'answer') return reply.answer;
      await this.#sleep(RETRY_MS);
    }
  }

  #sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.#ports.process.after(ms, resolve));
  }
}
