/**
 * What a plot is written with. A plot is a fault of many steps in which clients take part. It asserts nothing: the judges of
 * every run do. Other clients and faults go on beside it, so what it waits for may not come: then its promise never settles,
 * and healing ends whatever it left cut, stalled or asleep.
 */
import type { AcquireCall, Answer, Call, LeaseRef } from '../../../../src/base/api.js';
import type { Domain } from '../../../../src/base/ids.js';
import type { Random } from '../../../../src/base/random.js';
import { ZERO_REVISION } from '../../../../src/base/revision.js';
import { Actor } from '../../clients/actor.js';
import { requestId } from '../../clients/runtime.js';
import type { SimMember } from '../../member.js';
import type { Step } from '../../observation.js';
import type { Parameters } from '../../parameters.js';
import { between, pick } from '../../random.js';
import type { World } from '../../world.js';
import type { FaultKind } from '../kinds.js';

/** One way for things to go wrong. */
export interface Plot {
  /** Also the counter of runs that came to its end. */
  readonly name: string;
  /** What it needs otherwise than `profiles/plotted.ts` has it. */
  readonly needs?: (parameters: Parameters) => Partial<Parameters>;
  readonly play: (stage: Stage, leader: SimMember) => Promise<void>;
}

/** What plots are about; no other client asks for it. */
export const DOMAIN = 'plot' as Domain;
/** A second one, to wait for. */
export const QUEUE = 'plot-queue' as Domain;
/** Of their leases, in milliseconds: long against the margins of client and leader, which would hide a small error. */
export const TTL_MS = 3_000;
/** Enough for a call to arrive, be replicated and answered, in milliseconds at least and at most. */
const BEAT_MS = [20, 40] as const;

/** See the head of the file. */
export class Stage {
  readonly world: World;
  /** One of the usual faults, now. */
  readonly inflict: (kind: FaultKind) => void;
  /** Its clocks are as slow as the contract allows. */
  readonly holder: Actor;
  /** Makes the single calls. */
  readonly #caller: Actor;
  readonly #random: Random;

  constructor(world: World, random: Random, inflict: Stage['inflict']) {
    this.inflict = inflict;
    this.world = world;
    this.#random = random;
    this.holder = world.clients.join('holder', (ports) => new Actor(ports), 0.99);
    this.#caller = world.clients.join('caller', (ports) => new Actor(ports));
  }

  /** Plays `plot` once a leader serves; the safety phase ends with it. */
  async play(plot: Plot): Promise<void> {
    const leader = await this.leader();
    await this.beat();
    await plot.play(this, leader);
    this.world.coverage.count(plot.name);
    this.world.played = true;
  }

  /** Nobody waits for `work`; what it throws fails the run. */
  begin(work: Promise<unknown>): void {
    work.catch((error: unknown) => {
      this.world.threw(error);
    });
  }

  /** Goes on with what `coming` brings, unless that is nothing, or comes after healing. */
  async given<T>(coming: Promise<T | undefined> | T | undefined): Promise<T> {
    const value = await coming;
    return value === undefined || this.world.healed ? new Promise(() => undefined) : value;
  }

  /** True milliseconds pass. */
  async wait(ms: number): Promise<void> {
    await new Promise<void>((resolve) => this.world.scheduler.after(ms, resolve));
    await this.given(true);
  }

  /** What is under way arrives. */
  beat(): Promise<void> {
    return this.wait(between(this.#random, ...BEAT_MS));
  }

  /** Right behind the next step of `member` that passes `test`. */
  async step(member: SimMember, test: (step: Step) => boolean): Promise<void> {
    await new Promise<void>((resolve) => {
      this.world.moments.when(Infinity, (step) => step.process === member.process && test(step), resolve);
    });
    await this.given(true);
  }

  /** `leader` hands to its disk such an entry about {@link DOMAIN}. */
  proposes(leader: SimMember, type: 'checkpoint' | 'expire'): Promise<void> {
    return this.step(leader, ({ effects, context }) =>
      effects
        .flatMap((effect) => (effect.type === 'persist' ? effect.write.entries : []))
        .flatMap(({ kind, payload }) => (kind === 'command' ? [context.codec.decode(payload)] : []))
        .some((command) => command.type === type && command.leases.some(({ domain }) => domain === DOMAIN)),
    );
  }

  /** Who serves, as soon as another than `old` does. */
  async leader(old?: SimMember): Promise<SimMember> {
    for (;;) {
      const leader = this.world.leader();
      if (leader !== undefined && leader !== old) return leader;
      await this.beat();
    }
  }

  /** All members but these. */
  others(...than: readonly SimMember[]): readonly SimMember[] {
    return this.world.members.filter((member) => !than.includes(member));
  }

  /** One of {@link others}. */
  other(...than: readonly SimMember[]): SimMember {
    return pick(this.#random, this.others(...than));
  }

  /** Nothing gets from these members to those. */
  cut(from: readonly SimMember[], to: readonly SimMember[]): void {
    for (const source of from) for (const target of to) this.world.network.cut(source.node, target.node);
  }

  /** No write of these members ends until what is returned is called. */
  stall(members: readonly SimMember[]): () => void {
    for (const { disk } of members) disk.stall();
    return () => {
      for (const { disk } of members) disk.resume();
    };
  }

  /** An operator hands leadership over; returns who serves then. */
  handOver(from: SimMember, to = this.other(from)): Promise<SimMember> {
    this.begin(this.call(from, { type: 'transferLeadership', to: to.node }));
    return this.leader(from);
  }

  /** Undefined for anything but an answer. */
  async call(at: SimMember, call: Call): Promise<Answer | undefined> {
    const reply = await this.given(this.#caller.call(at.node, call));
    return reply.type === 'answer' ? reply.answer : undefined;
  }

  /** Sends calls one after the other, and waits for no answer. */
  async send(at: SimMember, ...calls: readonly Call[]): Promise<void> {
    for (const call of calls) {
      this.begin(this.call(at, call));
      await this.beat();
    }
  }

  /** A new request, for {@link DOMAIN} and without a wait unless `fields` say otherwise. */
  request(fields: Partial<AcquireCall> = {}): AcquireCall {
    return {
      type: 'acquire',
      domain: DOMAIN,
      requestId: requestId(this.#random),
      holder: 'caller',
      ttlMs: TTL_MS,
      waitMs: 0,
      metadata: [],
      coolDownMs: 0,
      slots: 1,
      seenRevision: this.world.leader()?.replica?.context.lease.revision ?? ZERO_REVISION,
      ...fields,
    };
  }

  /** Calls for as long as the request is queued, and goes on with its grant. */
  async acquire(at: SimMember, request = this.request({ waitMs: 2 * TTL_MS })): Promise<LeaseRef> {
    const answer = await this.call(at, request);
    const outcome = answer?.type === 'acquire' ? answer.outcome : undefined;
    if (outcome?.type === 'queued') return this.acquire(at, request);
    const { domain, token } = await this.given(outcome?.type === 'granted' ? outcome.lease : undefined);
    return { domain, token };
  }

  /** So many entries are proposed, each of which finishes a request. */
  async fillLog(at: SimMember, entries: number): Promise<void> {
    for (let left = entries; left > 0; left--) {
      this.begin(this.call(at, { type: 'withdraw', domain: DOMAIN, requestId: requestId(this.#random) }));
    }
    await this.beat();
  }
}
