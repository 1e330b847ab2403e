import type { AcquireCall, Answer, Call, LeaseRef } from '../../../../../src/base/api.js';
import type { Domain } from '../../../../../src/base/ids.js';
import type { Random } from '../../../../../src/base/random.js';
import { ZERO_REVISION } from '../../../../../src/base/revision.js';
import { Actor } from '../../clients/actor.js';
import { requestId } from '../../clients/runtime.js';
import type { SimMember } from '../../member.js';
import type { Step } from '../../observation.js';
import type { Parameters } from '../../parameters.js';
import { between, pick } from '../../random.js';
import type { World } from '../../world.js';
import type { Copies } from '../copies.js';
import type { FaultKind } from '../kinds.js';
import type { LostDisks } from '../lost-disks.js';
import type { PlannedFault } from '../plan.js';

/**
 * A known dangerous sequence of faults and client calls that is too long to arise at random. The usual checkers
 * detect violations. A scenario checks only what they cannot see.
 */
export interface Scenario {
  /** Also names the coverage counter for runs that complete the scenario. */
  readonly name: string;
  /** About this many of a thousand seeds run the scenario. Only one with many variants needs to set it. */
  readonly weight?: number;
  /** Overrides parameters that `profiles/scripted.ts` sets. */
  readonly overrides?: (parameters: Parameters) => Partial<Parameters>;
  readonly run: (stage: Stage, leader: SimMember) => Promise<void>;
}

/** The faults that a scenario can inject. */
export type StageFaults = Pick<Stage, 'inject' | 'copies' | 'lostDisks'>;

/** The domain that the scenarios use. No other client acquires it. */
export const DOMAIN = 'plot' as Domain;
/** A second domain, for scenarios that need a waiter. */
export const QUEUE = 'plot-queue' as Domain;
/** The TTL in the scenarios. It is long compared with the safety margins, which would otherwise hide a small error. */
export const TTL_MS = 3_000;
/** The range of a delay that lets a call arrive, be replicated and get its response. */
const SETTLE_MS = [20, 40] as const;

/**
 * The operations with which scenarios are written. Other clients and faults run at the same time, so an awaited event
 * may never happen. The promise then never settles, and healing undoes any partition, stall or suspend that is left.
 */
export class Stage {
  readonly world: World;
  readonly random: Random;
  readonly copies: Copies;
  readonly lostDisks: LostDisks;
  /** Injects an ordinary fault now. */
  readonly inject: (kind: FaultKind, choices?: Pick<PlannedFault, 'ms' | 'seed'>) => void;
  /** A client whose clocks run as slowly as the guarantees allow. */
  readonly holder: Actor;
  /** The client that makes individual calls. */
  readonly #caller: Actor;
  /** Whether the phase of the run to which this stage belongs has ended. */
  readonly isOver: () => boolean;

  constructor(world: World, random: Random, { inject, copies, lostDisks }: StageFaults, isOver: () => boolean) {
    this.isOver = isOver;
    this.copies = copies;
    this.lostDisks = lostDisks;
    this.inject = inject;
    this.world = world;
    this.random = random;
    this.holder = world.clients.join('holder', (ports) => new Actor(ports), 0.99);
    this.#caller = world.clients.join('caller', (ports) => new Actor(ports));
  }

  /** Runs the scenario once a leader serves. The safety phase ends when the scenario does. */
  async run(scenario: Scenario): Promise<void> {
    const leader = await this.leader();
    await this.settle();
    await scenario.run(this, leader);
    this.world.coverage.count(scenario.name);
    this.world.scenarioFinished = true;
  }

  /** Lets `work` run in the background. The run fails if it rejects. */
  begin(work: Promise<unknown>): void {
    work.catch((error: unknown) => {
      this.world.threw(error);
    });
  }

  /** Resolves to the given value. Never settles if the value is undefined or arrives after the end of the phase. */
  async orWaitForever<T>(pending: Promise<T | undefined> | T | undefined): Promise<T> {
    const value = await pending;
    return value === undefined || this.isOver() ? new Promise(() => undefined) : value;
  }

  /** Waits for `ms` of true time. */
  async wait(ms: number): Promise<void> {
    await new Promise<void>((resolve) => this.world.scheduler.after(ms, resolve));
    await this.orWaitForever(true);
  }

  /** Waits long enough for the messages in flight to arrive. */
  settle(): Promise<void> {
    return this.wait(between(this.random, ...SETTLE_MS));
  }

  /** Waits until `condition` holds. */
  async until(condition: () => boolean): Promise<void> {
    while (!condition()) await this.settle();
  }

  /** Resolves right after the next step of `member` that passes `test`. */
  async step(member: SimMember, test: (step: Step) => boolean): Promise<void> {
    await new Promise<void>((resolve) => {
      this.world.stepTriggers.when(Infinity, (step) => step.process === member.process && test(step), resolve);
    });
    await this.orWaitForever(true);
  }

  /** Waits until `leader` writes a command of this type for {@link DOMAIN} to its log. */
  proposes(leader: SimMember, type: 'checkpoint' | 'expire'): Promise<void> {
    return this.step(leader, ({ effects, context }) =>
      effects
        .flatMap((effect) => (effect.type === 'persist' ? effect.write.entries : []))
        .flatMap(({ kind, payload }) => (kind === 'command' ? [context.codec.decode(payload)] : []))
        .some((command) => command.type === type && command.leases.some(({ domain }) => domain === DOMAIN)),
    );
  }

  /** Waits for a serving leader other than `old`. */
  async leader(old?: SimMember): Promise<SimMember> {
    for (;;) {
      const leader = this.world.leader();
      if (leader !== undefined && leader !== old) return leader;
      await this.settle();
    }
  }

  /** Returns all members except the given ones. */
  others(...excluded: readonly SimMember[]): readonly SimMember[] {
    return this.world.members.filter((member) => !excluded.includes(member));
  }

  /** Returns a random member other than the given ones. */
  other(...excluded: readonly SimMember[]): SimMember {
    return pick(this.random, this.others(...excluded));
  }

  /** Breaks the links from each member of `from` to each member of `to`, in that direction only. */
  partition(from: readonly SimMember[], to: readonly SimMember[]): void {
    for (const source of from) for (const target of to) this.world.network.partition(source.node, target.node);
  }

  /** Stalls the disks of these members until the returned function is called. */
  stall(members: readonly SimMember[]): () => void {
    for (const { disk } of members) disk.stall();
    return () => {
      for (const { disk } of members) disk.resume();
    };
  }

  /** Requests a leadership transfer and returns the next serving leader. */
  transferLeadership(from: SimMember, to = this.other(from)): Promise<SimMember> {
    this.begin(this.call(from, { type: 'transferLeadership', to: to.node }));
    return this.leader(from);
  }

  /** Makes one call and returns its response, or undefined if the call failed. */
  async call(at: SimMember, call: Call): Promise<Answer | undefined> {
    const reply = await this.orWaitForever(this.#caller.call(at.node, call));
    return reply.type === 'answer' ? reply.answer : undefined;
  }

  /** Sends the calls one after another, without waiting for their responses. */
  async send(at: SimMember, ...calls: readonly Call[]): Promise<void> {
    for (const call of calls) {
      this.begin(this.call(at, call));
      await this.settle();
    }
  }

  /** Builds a new Acquire request. By default it is for {@link DOMAIN} and does not wait. */
  request(fields: Partial<AcquireCall> = {}): AcquireCall {
    return {
      type: 'acquire',
      domain: DOMAIN,
      requestId: requestId(this.random),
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

  /** Repeats the request while it is queued and returns the granted lease. Never settles without a grant. */
  async acquire(at: SimMember, request = this.request({ waitMs: 2 * TTL_MS })): Promise<LeaseRef> {
    const answer = await this.call(at, request);
    const outcome = answer?.type === 'acquire' ? answer.outcome : undefined;
    if (outcome?.type === 'queued') return this.acquire(at, request);
    const { domain, token } = await this.orWaitForever(outcome?.type === 'granted' ? outcome.lease : undefined);
    return { domain, token };
  }

  /** Proposes this many log entries, each of which adds a finished request. */
  async fillLog(at: SimMember, entries: number): Promise<void> {
    for (let left = entries; left > 0; left--) {
      this.begin(this.call(at, { type: 'withdraw', domain: DOMAIN, requestId: requestId(this.random) }));
    }
    await this.settle();
  }
}
