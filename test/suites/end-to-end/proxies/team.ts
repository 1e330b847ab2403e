/** A holder and its successors behind one proxy. Each step injects a turn's faults, or compares their outcome with the manual. */
import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'vitest';
import type { LeaseView } from '../../../../src/base/api.js';
import type { Domain } from '../../../../src/base/ids.js';
import { LIFELINE_REPORT_MS } from '../../../../src/base/lifeline.js';
import { freeAddress } from '../../../../src/testing/processes/ports.js';
import { Haproxy } from '../../../support/third-party/haproxy.js';
import { Nginx } from '../../../support/third-party/nginx.js';
import { type Condition, until } from '../../../support/until.js';
import { Adapter, granted, type HeldLease, type Pending } from '../../clients/conformance/adapter.js';
import { configOf, type Outcome, outcomesOf, type Row, rowOf } from './manual.js';
import { PacketFilter, retransmittingTo } from './packets.js';
import { GRACE_MS, type Language, PROXY_FAULT_AT_MS, SPANS, type TeamPlan, type Turn } from './plan.js';
import { together, type World } from './world.js';

/** No seed lasts this long, so only a lifeline can end a lease. */
const TTL_MS = 3_600_000;
/** A wrong expiry would come within this time after the grace. */
const MARGIN_MS = 3_000;

interface Worker {
  readonly language: Language;
  readonly adapter: Adapter;
  readonly packets: PacketFilter;
}

interface Candidate extends Worker {
  readonly acquire: Pending;
}

interface Standby extends Candidate {
  /** A lease of its own, through which the leader shows the state of the standby's lifeline. */
  readonly ownDomain: Domain;
}

export class Team {
  readonly #world: World;
  readonly #plan: TeamPlan;
  readonly #domain: Domain;
  readonly #graceMs: number;
  readonly #workers: Worker[] = [];
  #proxy!: Nginx | Haproxy;
  #endpoint = '';
  #turn!: Turn;
  #holder!: Worker;
  #lease!: HeldLease;
  #standby: Standby | undefined;
  #diedAt = 0;
  /** The sockets of the hosts that have failed in earlier rounds. */
  #deadSockets: string[] = [];

  constructor(world: World, plan: TeamPlan, index: number) {
    this.#world = world;
    this.#plan = plan;
    this.#domain = `${plan.kind}-${plan.proxy}-${index}` as Domain;
    this.#graceMs = GRACE_MS[plan.kind];
  }

  async start(): Promise<void> {
    const { proxy, firstHolder } = this.#plan;
    const ports = { clientAddress: await freeAddress(), apiAddress: await freeAddress() };
    const config = configOf(proxy, ports, this.#world.cluster.nodes);
    this.#proxy = this.#world.own(proxy === 'nginx' ? await Nginx.withConfig(config) : await Haproxy.start(config));
    this.#endpoint = ports.clientAddress;
    await this.#promote(this.#ask(await this.#spawn(firstHolder), TTL_MS));
  }

  async prepare(round: number): Promise<void> {
    this.#turn = this.#plan.turns[round] ?? expect.unreachable();
    await this.#addStandby();
    await this.#untilConnected();
  }

  async disturb(): Promise<void> {
    this.#note(JSON.stringify(this.#turn));
    this.#deadSockets = await retransmittingTo(this.#endpoint);
    await together([this.#disturbHolder(), this.#disturbProxy()]);
  }

  async checkSurvival(nodeFaultAtMs: number): Promise<void> {
    await this.#untilDelivered();
    await this.#untilConnected();
    await sleep(this.#graceMs + MARGIN_MS);
    await this.#untilConnected();
    const stays = (await this.#heldLease()) !== undefined;
    this.#judge(rowOf(this.#plan, this.#turn, nodeFaultAtMs), stays ? 'stays' : 'ends early');

    const { adapter } = this.#holder;
    if (stays) {
      await this.#until('the end of the jeopardy', async () => (await adapter.check(this.#lease)).state === 'held');
      expect(this.#standby?.acquire.response(), 'the standby must still wait').toBeUndefined();
      return;
    }
    await this.#until('the holder to learn of its loss', () => adapter.reportedLoss(this.#lease));
    await adapter.kill();
    await this.#promote(this.#standby ?? expect.unreachable());
    await this.#addStandby();
    await this.#untilConnected();
  }

  async killHolder(): Promise<void> {
    if (this.#turn.death === 'host failure') await this.#holder.packets.drop('loss both ways');
    this.#note(this.#turn.death);
    this.#diedAt = performance.now();
    await this.#holder.adapter.kill();
  }

  /** `term` is the leader's term before the death. */
  async checkTakeover(term: number): Promise<void> {
    const hasHostFailed = this.#turn.death === 'host failure';
    if (hasHostFailed) await sleep(this.#graceMs + MARGIN_MS);
    else await this.#untilDecided();
    const successor = this.#standby ?? (await this.#runJob());
    const left = await this.#heldLease();
    const isDenied = successor.acquire.response()?.error !== undefined;
    const isForgotten = left?.lifeline?.state === 'missing' && (await this.#world.term()) > term;
    const row = hasHostFailed || isForgotten ? 'The holder dies, but' : 'The holder is killed';
    if (left?.lifeline !== undefined) this.#note(left.lifeline.explanation);
    this.#judge(row, left !== undefined || isDenied ? 'waits for the TTL' : 'ends early');

    if (left === undefined) expect(performance.now() - this.#diedAt).toBeGreaterThan(this.#graceMs);
    else await this.#world.forceRelease(left);
    await this.#promote(isDenied && this.#plan.kind === 'scheduled' ? this.#ask(successor, 0) : successor);
  }

  async #disturbHolder(): Promise<void> {
    const { holderFault, span, proxyFault } = this.#turn;
    const { adapter, packets } = this.#holder;
    const { fromMs, toMs } = SPANS[span];
    await sleep(fromMs);
    if (holderFault === 'pause') adapter.signal('SIGSTOP');
    else if (holderFault !== 'none') await packets.drop(holderFault);
    await sleep(toMs - fromMs);
    if (this.#plan.kind === 'scheduled' && proxyFault === 'none' && span === 'long') {
      await this.#world.untilAllServe();
      const run = await this.#runJob();
      this.#judge('The holder is paused', run.acquire.response()?.token === undefined ? 'stays' : 'ends early');
      await run.adapter.kill();
    }
    adapter.signal('SIGCONT');
    await packets.heal();
  }

  async #disturbProxy(): Promise<void> {
    const { proxyFault, downMs } = this.#turn;
    await sleep(PROXY_FAULT_AT_MS);
    if (proxyFault === 'reload') await this.#proxy.reload();
    if (proxyFault !== 'restart') return;
    await this.#proxy.kill();
    await sleep(downMs);
    await this.#proxy.restart();
  }

  #judge(row: Row, outcome: Outcome): void {
    this.#note(`"${row}": ${outcome}`);
    if (outcomesOf(row).includes(outcome)) return;
    throw new Error(`${this.#domain}: the lease ${outcome}, against the row "${row}"\n${this.#outputs()}`);
  }

  async #spawn(language: Language): Promise<Worker> {
    const packets = this.#world.own(await PacketFilter.create(this.#endpoint));
    const command = packets.wrap(this.#world.programs.adapters[language]);
    const worker = { language, packets, adapter: this.#world.own(await Adapter.start(command, [this.#endpoint], {})) };
    this.#workers.push(worker);
    return worker;
  }

  #ask(worker: Worker, waitMs: number, domain = this.#domain): Candidate {
    const terms = { domain, ttlMs: TTL_MS, waitMs, crashGraceMs: this.#graceMs };
    return { ...worker, acquire: worker.adapter.send('acquire', terms) };
  }

  /** Starts a process that asks once. It may be denied, but must get no other error. */
  async #runJob(): Promise<Candidate> {
    const run = this.#ask(await this.#spawn(this.#turn.successor), 0);
    this.#note(`a run in ${run.language} asks`);
    const { error, message = 'granted' } = await run.acquire.result();
    this.#note(message);
    expect([undefined, 'not_granted'], message).toContain(error);
    return run;
  }

  async #addStandby(): Promise<void> {
    if (this.#plan.kind !== 'standby') return;
    const worker = await this.#spawn(this.#turn.successor);
    const ownDomain = `behind-${this.#lease.token}-${this.#domain}` as Domain;
    await granted(this.#ask(worker, TTL_MS, ownDomain).acquire);
    this.#standby = { ...this.#ask(worker, TTL_MS), ownDomain };
  }

  async #promote(candidate: Candidate): Promise<void> {
    await this.#until('the grant', candidate.acquire.response);
    this.#lease = await granted(candidate.acquire);
    this.#holder = candidate;
    this.#standby = undefined;
    this.#note('holds the lease');
  }

  /** Returns the holder's lease as the leader sees it, or undefined after its end. */
  async #heldLease(): Promise<LeaseView | undefined> {
    const lease = await this.#world.leaseOf(this.#domain);
    return String(lease?.token) === String(this.#lease.token) ? lease : undefined;
  }

  /** TCP repeats a lost packet up to a minute later. A late close must end no lease, and a late call would pardon a dead holder. */
  async #untilDelivered(): Promise<void> {
    const isDead = (socket: string): boolean => this.#deadSockets.includes(socket);
    await this.#until('the lost packets', async () => (await retransmittingTo(this.#endpoint)).every(isDead));
    this.#note('has no packet left to repeat');
  }

  async #untilConnected(): Promise<void> {
    await this.#until("the holder's lifeline", async () => {
      const lease = await this.#heldLease();
      return lease === undefined || lease.lifeline?.state === 'open';
    });
    const ownDomain = this.#standby?.ownDomain;
    if (ownDomain === undefined) return;
    await this.#until("the standby's lifeline", async () => {
      const lease = await this.#world.leaseOf(ownDomain);
      expect(lease, `the undisturbed standby must keep ${ownDomain}`).toBeDefined();
      return lease?.lifeline?.state === 'open';
    });
  }

  /** Waits until a dead holder's lease has ended, or until more waiting would not end it. */
  async #untilDecided(): Promise<void> {
    await this.#until('the leader to decide on the dead holder', async () => {
      const state = (await this.#heldLease())?.lifeline?.state;
      if (state === 'unwitnessed') return this.#standby === undefined;
      if (state !== 'missing') return state === undefined || state === 'pardoned';
      // The report of the close may still be on its way.
      await sleep(LIFELINE_REPORT_MS);
      return (await this.#heldLease())?.lifeline?.state === 'missing';
    });
  }

  #until<T>(what: string, condition: Condition<T>): Promise<T> {
    return until(`${what} in ${this.#domain}`, condition, { everyMs: 500, more: () => this.#outputs() });
  }

  #outputs(): string {
    return this.#workers.map(({ language, adapter }) => `${language}:\n${adapter.output}`).join('');
  }

  #note(text: string): void {
    this.#world.note(`${this.#domain}, ${this.#holder.language}: ${text}`);
  }
}
