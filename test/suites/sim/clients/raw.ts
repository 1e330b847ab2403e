import type { Call, LeaseRef, LeaseView } from '../../../../src/base/api.js';
import type { Domain, NodeId } from '../../../../src/base/ids.js';
import { withOptions } from '../../../../src/base/lease-options.js';
import { nextInt, type Random } from '../../../../src/base/random.js';
import { type Revision, ZERO_REVISION } from '../../../../src/base/revision.js';
import type { Channel, Reply } from '../../../../src/client/rpc/channel.js';
import type { Claim } from '../checkers/holds.js';
import { chance, pick, skewed, skewedInt, between, weighted } from '../random.js';
import { openChannel } from '../rpc/channel.js';
import type { ClientPorts, SimClient } from './client-ports.js';
import { planExpiryRace } from './expiry-races.js';
import { Holdings } from './holdings.js';
import { ClientProcess } from './process.js';
import { drawMinHoldMs } from './min-hold.js';
import { Queueing } from './queueing.js';
import { drawTarget, READER } from './readers.js';
import { requestId } from './runtime.js';

/** The number of past calls that are kept for resending. */
const REMEMBERED = 60;
/** The client starts no action while it has this many calls open. */
const MAX_OPEN = 6;

type Acquire = Extract<Call, { type: 'acquire' }>;

/** The actions of a raw client, with their weights. */
const ACTIONS = [
  ['acquire', 42],
  ['repeat acquire', 12],
  ['renew', 20],
  ['release', 36],
  ['repeat', 7],
  ['withdraw', 6],
  ['read', 8],
  ['write', 12],
  ['look', 6],
  ['force release', 1],
  ['transfer', 0.5],
  ['vanish', 1],
] as const;

/**
 * A client that speaks the protocol directly, without the client library. It follows the five rules in `lease.proto`
 * and uses every freedom that they leave. It calls any node, repeats calls arbitrarily late, omits `seen_revision` and
 * sets deadlines of a few milliseconds.
 */
export class RawClient implements SimClient {
  /** Always true, because its calls time out by themselves. */
  readonly idle = true;
  readonly leaked = 0;
  readonly #ports: ClientPorts;
  readonly #random: Random;
  #process: ClientProcess;
  #boots = 1;
  #channels = new Map<NodeId, Channel>();
  readonly #holdings: Holdings;
  readonly #acquires: Acquire[] = [];
  readonly #calls: Call[] = [];
  readonly #current = new Map<Domain, LeaseRef>();
  #seen: Revision = ZERO_REVISION;
  #oldSeen: Revision = ZERO_REVISION;
  #leader: NodeId | undefined;
  readonly #queue: Queueing;
  #open = 0;
  #stopped = false;

  constructor(ports: ClientPorts) {
    this.#ports = ports;
    this.#random = ports.runtime.random;
    this.#process = new ClientProcess(ports.machine, ports.runtime.scheduler, this.#ports.streams('timers'));
    this.#holdings = new Holdings(this.#random);
    this.#queue = new Queueing(ports, {
      after: (ms, run) => this.#process.after(ms, run),
      resend: (call) => {
        this.#send(call);
      },
      withdraw: (call) => {
        this.#withdrawRequest(call);
      },
    });
  }

  start(): void {
    const { runtime, parameters } = this.#ports;
    runtime.scheduler.after(between(this.#random, ...parameters.pauseMs), () => {
      if (this.#stopped) return;
      if (this.#process.running && this.#open < MAX_OPEN) this.#act();
      this.start();
    });
  }

  stop(): void {
    this.#stopped = true;
    this.#queue.forget();
  }

  /** Sends an operator's call, unless the process is halted. */
  operate(call: Call, at?: NodeId): void {
    if (this.#process.running) this.#send(call, at);
  }

  claims(): readonly Claim[] {
    const { machine, name, runtime } = this.#ports;
    if (!this.#process.running) return [];
    const at = runtime.scheduler.now;
    return this.#holdings.heldAt(machine.uptimeMs).map(({ incarnation, domain, token, sharedAs }) => ({
      client: name,
      at,
      slackMs: 0,
      incarnation,
      domain,
      token,
      ...sharedAs,
    }));
  }

  halt(why: 'stopped' | 'asleep'): void {
    this.#process.halt(why);
  }

  resume(why: 'stopped' | 'asleep'): void {
    this.#process.resume(why);
  }

  #act(): void {
    const action = weighted(this.#random, ACTIONS);
    switch (action) {
      case 'acquire':
        this.#acquire();
        return;
      case 'repeat acquire':
        if (this.#acquires.length > 0) this.#send(this.#recent(this.#acquires));
        return;
      case 'renew':
        this.#renew();
        return;
      case 'release':
        this.#releaseOne();
        return;
      case 'repeat':
        // A very late duplicate. `#send` remembers only the calls that are safe to repeat at any time.
        if (this.#calls.length > 0) this.#send(pick(this.#random, this.#calls));
        return;
      case 'withdraw':
        this.#withdraw();
        return;
      case 'read':
        this.#read();
        return;
      case 'write':
        this.#write();
        return;
      case 'look':
        this.#ports.pollClaims();
        return;
      case 'force release': {
        const refs = [...this.#current.values()];
        if (refs.length > 0) this.#send({ type: 'forceRelease', ...pick(this.#random, refs), note: 'an operator' });
        return;
      }
      case 'transfer':
        this.#send({ type: 'transferLeadership', to: chance(this.#random, 500) ? undefined : this.#anyNode() });
        return;
      case 'vanish':
        this.#vanish();
    }
  }

  #acquire(): void {
    const { parameters, name } = this.#ports;
    const seenRevision = weighted<Revision>(this.#random, [
      [ZERO_REVISION, 20],
      [this.#oldSeen, 15],
      [this.#seen, 65],
    ]);
    const { domain, shared } = drawTarget(this.#ports);
    const waits = seenRevision > 0 && chance(this.#random, parameters.waits);
    const cools = chance(this.#random, parameters.coolDowns);
    const call: Acquire = {
      type: 'acquire',
      domain,
      requestId: requestId(this.#random),
      holder: `${name}.${this.#boots}`,
      ttlMs: skewedInt(this.#random, ...parameters.ttlMs),
      waitMs: waits ? skewedInt(this.#random, ...parameters.waitMs) : 0,
      metadata: [],
      coolDownMs: cools && !shared ? skewedInt(this.#random, ...parameters.coolDownMs) : 0,
      ...withOptions({}, shared ? READER : { minHoldMs: drawMinHoldMs(this.#random, parameters) }),
      slots: shared ? 1 : this.#slotsOf(domain),
      seenRevision,
    };
    if (waits) this.#queue.begin(call);
    this.#send(call);
    // Without `seen_revision`, a duplicate is detected only while the cluster remembers the request id. A run may
    // remember none, so such a call is never repeated.
    if (seenRevision === 0) return;
    this.#acquires.push(call);
    if (this.#acquires.length > REMEMBERED) this.#acquires.shift();
    // Send a concurrent duplicate, often to another node.
    if (chance(this.#random, 60)) this.#send(call);
  }

  /** Returns the domain's slot count, or occasionally a conflicting one. */
  #slotsOf(domain: Domain): number {
    const slots = this.#ports.slotsOf(domain);
    return slots > 1 && chance(this.#random, 30) ? pick(this.#random, [1, slots + 1]) : slots;
  }

  #renew(): void {
    const refs = this.#holdings.sample(850);
    if (refs.length === 0) return;
    this.#send({ type: 'renew', leases: chance(this.#random, 500) ? refs : [pick(this.#random, refs)] });
  }

  #releaseOne(): void {
    const from = this.#holdings.sample(800);
    if (from.length > 0) this.#release(pick(this.#random, from));
  }

  #release(lease: LeaseRef, to?: NodeId): void {
    this.#holdings.release(lease);
    this.#send({ type: 'release', lease }, to);
  }

  #withdraw(): void {
    if (this.#acquires.length === 0) return;
    this.#withdrawRequest(this.#recent(this.#acquires));
  }

  #withdrawRequest({ domain, requestId: id }: Acquire): void {
    this.#holdings.withdraw(id);
    this.#send({ type: 'withdraw', domain, requestId: id });
  }

  #read(): void {
    const freshness = chance(this.#random, 600) ? 'linearizable' : 'local';
    const kind = weighted(this.#random, [
      ['get', 6],
      ['verify', 5],
      ['list', 2],
      ['getStatus', 1],
      ['getStateHash', 1],
    ] as const);
    const known = this.#holdings.known();
    switch (kind) {
      case 'get':
        this.#send({ type: kind, domain: pick(this.#random, this.#ports.domains), freshness });
        return;
      case 'verify':
        if (known !== undefined) this.#send({ type: kind, lease: known, freshness });
        return;
      case 'list':
        this.#send({
          type: kind,
          prefix: pick(this.#random, ['', 'd', 'd1', 'e']),
          pageSize: skewedInt(this.#random, 1, 20),
          after: pick(this.#random, ['', '', ...this.#ports.domains]),
          freshness,
        });
        return;
      case 'getStatus':
      case 'getStateHash':
        this.#send({ type: kind });
    }
  }

  /** Writes under a held lease, or reads under a shared one. Some are delayed so long that their token is stale on arrival. */
  #write(): void {
    const { machine, name, deliverWrite, runtime, parameters } = this.#ports;
    const [held] = this.#holdings.heldAt(machine.uptimeMs);
    if (held === undefined) return;
    const { incarnation, ttlMs, sharedAs } = held;
    const { domain, token } = sharedAs ?? held;
    const delayMs = chance(this.#random, 150)
      ? between(this.#random, 0, 2 * ttlMs)
      : between(this.#random, ...parameters.latencyMs);
    runtime.scheduler.after(delayMs, () => {
      deliverWrite({ domain, token, client: name, incarnation, kind: sharedAs ? 'read' : 'write' });
    });
  }

  /** Kills the process with all its calls, and starts a new one. */
  #vanish(): void {
    this.#ports.runtime.coverage.count('client vanished');
    this.#process.end();
    this.#process = new ClientProcess(
      this.#ports.machine,
      this.#ports.runtime.scheduler,
      this.#ports.streams('timers'),
    );
    this.#boots++;
    this.#channels = new Map();
    this.#holdings.forget();
    this.#queue.forget();
    this.#open = 0;
  }

  /** Lets `lease` run out, and sends calls that race with its expiry. */
  #raceWithExpiry(acquire: Acquire, lease: LeaseRef, sentMs: number): void {
    const { runtime, machine } = this.#ports;
    const { kind, afterMs, calls } = planExpiryRace(this.#random, acquire, lease);
    // Repeating the Acquire earlier would renew the lease.
    const others = this.#acquires.filter(({ requestId: id }) => id !== acquire.requestId);
    this.#acquires.splice(0, this.#acquires.length, ...others);
    const process = this.#process;
    process.after(sentMs + afterMs - machine.uptimeMs, () => {
      if (this.#stopped) return;
      runtime.coverage.count(`at the end of a lease: ${kind}`);
      const node = this.#leader ?? this.#anyNode();
      for (const call of calls) {
        if (call.type === 'release') this.#release(call.lease, node);
        else this.#send(call, node);
      }
    });
  }

  #send(call: Call, to?: NodeId): void {
    const unseen = call.type === 'acquire' && call.seenRevision === 0;
    if (call.type !== 'transferLeadership' && call.type !== 'forceRelease' && !unseen) {
      this.#calls.push(call);
      if (this.#calls.length > REMEMBERED) this.#calls.splice(nextInt(this.#random, 0, REMEMBERED - 1), 1);
    }
    const node = to ?? (this.#leader !== undefined && chance(this.#random, 500) ? this.#leader : this.#anyNode());
    const timeoutMs = weighted(this.#random, [
      [skewed(this.#random, 300, 4_000), 75],
      [skewed(this.#random, 2, 80), 15],
      [8_000, 10],
    ] as const);
    const process = this.#process;
    const sentMs = this.#ports.machine.uptimeMs;
    let open = true;
    // A waiting Acquire does not count as open, so long polls do not keep the client from acting.
    const counts = call.type !== 'acquire' || call.waitMs === 0;
    if (counts) this.#open++;
    const cancel = this.#channel(node).send(call, timeoutMs, (reply) => {
      open = false;
      if (counts) this.#open--;
      this.#onReply(call, sentMs, reply);
    });
    if (!chance(this.#random, 40)) return;
    process.after(skewed(this.#random, 1, timeoutMs), () => {
      if (!open || process !== this.#process) return;
      if (counts) this.#open--;
      this.#ports.runtime.coverage.count('call cancelled');
      cancel();
      if (call.type === 'acquire') this.#queue.onReply(call, undefined);
    });
  }

  #onReply(call: Call, sentMs: number, reply: Reply): void {
    if (call.type === 'acquire') this.#queue.onReply(call, reply);
    if (reply.type !== 'answer') return;
    const { answer: response, header } = reply;
    if (header !== undefined) {
      this.#leader = header.leader;
      if (header.revision > this.#seen) {
        if (chance(this.#random, 100)) this.#oldSeen = this.#seen;
        this.#seen = header.revision;
      }
    }
    const nowMs = this.#ports.machine.uptimeMs;
    const incarnation = header?.incarnation ?? '';
    if (call.type === 'acquire' && response.type === 'acquire' && response.outcome.type === 'granted') {
      this.#onGrant(call, response.outcome.lease, incarnation, sentMs);
    }
    if (call.type === 'renew' && response.type === 'renew') {
      for (const [at, lease] of call.leases.entries()) {
        const result = response.results[at];
        if (result === undefined) continue;
        this.#holdings.renewed(lease, result.type === 'live' ? sentMs + safeMs(result.ttlMs) : undefined, nowMs);
      }
    }
    if (response.type === 'get' && response.lease !== undefined) {
      this.#current.set(response.domain, { domain: response.domain, token: response.lease.token });
    }
  }

  #onGrant(call: Acquire, lease: LeaseView, incarnation: string, sentMs: number): void {
    const nowMs = this.#ports.machine.uptimeMs;
    const { ttlMs, share } = lease;
    const presented = { domain: lease.domain, token: lease.token };
    const ref = share ?? presented;
    // An operator may force-release one reader or all of them.
    if (share !== undefined) this.#current.set(lease.domain, pick(this.#random, [share, presented]));
    const fresh = this.#holdings.recordGrant(call.requestId, ref);
    const early = call.seenRevision > 0 && (call.waitMs === 0 || sentMs + ttlMs / 4 > nowMs);
    if (fresh && early && chance(this.#random, this.#ports.parameters.leftToExpire)) {
      this.#raceWithExpiry(call, ref, sentMs);
      return;
    }
    const held = { ...ref, sharedAs: share && presented, incarnation, ttlMs, untilMs: sentMs + safeMs(ttlMs) };
    this.#holdings.hold(call.requestId, held, nowMs);
  }

  #channel(node: NodeId): Channel {
    const known = this.#channels.get(node);
    if (known !== undefined) return known;
    const { name } = this.#ports;
    const processName = `${name}.${this.#boots}`;
    const ports = { ...this.#ports, process: this.#process, processName };
    const channel = openChannel(ports, node);
    this.#channels.set(node, channel);
    return channel;
  }

  #anyNode(): NodeId {
    return pick(this.#random, this.#ports.servers()).node;
  }

  /** Picks a random item, usually one of the last four. */
  #recent<T>(items: readonly T[]): T {
    return pick(this.#random, chance(this.#random, 700) ? items.slice(-4) : items);
  }
}

/** Returns the time from the send to the safe deadline: rule 1 of `lease.proto`, with the client library's margin. */
function safeMs(ttlMs: number): number {
  return ttlMs * 0.99 - Math.max(50, ttlMs * 0.02);
}
