/** Each of the reference model's rules for queues, slots and cool-downs detects the bug that it targets. */
import { describe, expect, it } from 'vitest';
import type { Call } from '../../../src/base/api.js';
import { StringMap } from '../../../src/base/collections/string-map.js';
import { TICK_MS } from '../../../src/base/limits.js';
import type { Effect, Event } from '../../../src/replica/types.js';
import type { Step } from '../observation.js';
import { runChaos } from './chaos.js';
import { effects, events, type Tamper, Tampering } from './tampering.js';

type Came = Extract<Event, { readonly type: 'call' | 'forwarded' }>;
type Acquire = Extract<Call, { readonly type: 'acquire' }>;

/** An open acquire call at the node that received it. */
interface Held {
  readonly event: Came;
  readonly acquire: Acquire;
  /** The arrival time on the node's clock. */
  readonly at: number;
}

/** Rewrites steps with `show`, and tracks the open acquires of each process for it. */
function withHeld(show: (step: Step, held: ReadonlyMap<string, Held>) => Step): Tamper {
  const held = new Map<string, Held>();
  return (step) => {
    const { run } = step.process;
    const shown = show(step, held);
    for (const event of step.events) {
      if (event.type === 'cancel') held.delete(`${run} own ${event.id}`);
      if (event.type === 'forwardCancelled') held.delete(`${run} ${event.from} ${event.id}`);
      if (event.type !== 'call' && event.type !== 'forwarded') continue;
      const { call } = event;
      if (call.type === 'acquire') held.set(keyOf(run, event), { event, acquire: call, at: step.time.nowMs });
    }
    for (const effect of step.effects) {
      if (effect.type === 'answer') held.delete(`${run} own ${effect.id}`);
      if (effect.type === 'forwardResult') held.delete(`${run} ${effect.to} ${effect.id}`);
    }
    return shown;
  };
}

function keyOf(run: number, event: Came): string {
  return `${run} ${event.type === 'call' ? 'own' : event.from} ${event.id}`;
}

/** Whether this process leads, and the request waits in its tables. */
function waitsAt({ context }: Step, { acquire }: Held): boolean {
  if (context.leadership?.ready === undefined) return false;
  const queue = context.lease.queues.get(acquire.domain) ?? [];
  return queue.some(({ requestId }) => requestId === acquire.requestId);
}

/** Shows the checker that the clients of waiters cancelled their calls a while after they arrived. */
function goneUnseen(): Tamper {
  return withHeld((step, held) => {
    const gone: Event[] = [];
    for (const [key, each] of held) {
      if (!key.startsWith(`${step.process.run} `) || step.time.nowMs < each.at + 150 || !waitsAt(step, each)) continue;
      const { event } = each;
      const { id } = event;
      gone.push(event.type === 'call' ? { type: 'cancel', id } : { type: 'forwardCancelled', from: event.from, id });
    }
    return gone.length === 0 ? step : { ...step, events: [...gone, ...step.events] };
  });
}

/** Hides from the checker the grant responses to acquires that waited. */
function unanswered(): Tamper {
  return withHeld((step, held) => {
    const { run } = step.process;
    if (step.context.leadership?.ready === undefined) return step;
    const hidden = (effect: Effect): boolean => {
      const key = effect.type === 'answer' ? `${run} own ${effect.id}` : '';
      const each = held.get(key);
      if (each === undefined || effect.type !== 'answer' || effect.result.type !== 'answer') return false;
      const { answer } = effect.result;
      return step.time.nowMs > each.at + 150 && answer.type === 'acquire' && answer.outcome.type === 'granted';
    };
    const { effects: all } = step;
    return all.some(hidden) ? { ...step, effects: all.filter((effect) => !hidden(effect)) } : step;
  });
}

/** Shows the checker the lease tables as `change` rewrites them. Undefined leaves them unchanged. */
function tables(change: (lease: Step['context']['lease']) => Partial<Step['context']['lease']> | undefined): Tamper {
  return (step) => {
    const changed = change(step.context.lease);
    if (changed === undefined) return step;
    return { ...step, context: { ...step.context, lease: { ...step.context.lease, ...changed } } };
  };
}

const BAD: readonly (readonly [string, RegExp, Tamper])[] = [
  [
    'a connected waiter that is skipped',
    /skips waiter|ends the wait of .* not timed out/,
    events((event) => (event.type === 'cancel' || event.type === 'forwardCancelled' ? [] : undefined)),
  ],
  ['a disconnected waiter that is kept or granted', /which is disconnected|which is not open/, goneUnseen()],
  ['a waiter that is not told of its grant', /does not respond to call|keeps call/, unanswered()],
  [
    'a long poll that lasts longer than its stream allows',
    /past the end of its long poll|a long poll of .* more than the call has left/,
    events((event) =>
      event.type === 'forwarded' && event.call.type === 'acquire' && event.call.waitMs > 0
        ? [{ ...event, holdMs: 100 }]
        : undefined,
    ),
  ],
  [
    'a queue in another order',
    /has the queue/,
    tables(({ queues }) => {
      const turned = new Map([...queues].map(([domain, queue]) => [domain, [...queue].reverse()]));
      return [...queues.values()].some((queue) => queue.length > 1) ? { queues: turned } : undefined;
    }),
  ],
  [
    'a domain that is open before its cool-down ended',
    /domains in cool-down|has no cool-down|has a wrong cool-down/,
    tables(({ coolDowns }) => (coolDowns.size === 0 ? undefined : { coolDowns: new StringMap() })),
  ],
  [
    'a cool-down of another length',
    /has a wrong cool-down/,
    tables(({ coolDowns }) => {
      const longer: typeof coolDowns = new StringMap();
      for (const [domain, closed] of coolDowns) longer.set(domain, { ...closed, ms: closed.ms + 1 });
      return coolDowns.size === 0 ? undefined : { coolDowns: longer };
    }),
  ],
  [
    'a semaphore with an extra slot',
    /has 3 slots/,
    tables(({ slots }) => {
      const more = new Map(
        [...slots].map(([name, each]) => [
          name,
          { ...each, semaphore: { ...each.semaphore, slots: each.semaphore.slots + 1 } },
        ]),
      );
      return slots.size === 0 ? undefined : { slots: more };
    }),
  ],
  [
    'a slot that is granted to two requests',
    /says that .* holds|differently from the leader|which is not open|no client is waiting for/,
    effects((effect, { context }) => {
      if (effect.type !== 'answer' || effect.result.type !== 'answer') return undefined;
      const { answer } = effect.result;
      if (answer.type !== 'acquire' || answer.outcome.type !== 'granted') return undefined;
      const { lease } = answer.outcome;
      const other = [...context.lease.leases.values()].find(({ domain, token }) => {
        return domain !== lease.domain && domain.split('#')[0] === lease.domain.split('#')[0] && token !== lease.token;
      });
      if (other === undefined) return undefined;
      const moved = { ...lease, domain: other.domain };
      return [
        { ...effect, result: { ...effect.result, answer: { ...answer, outcome: { type: 'granted', lease: moved } } } },
      ];
    }),
  ],
  [
    'a domain that is opened early',
    /ends the cool-down of .* early/,
    // The checker sees the cool-down start one tick later than it did.
    (() => {
      const closed = new Map<number, ReadonlySet<string>>();
      return (step) => {
        const known = closed.get(step.process.run);
        const now = new Set(
          [...step.context.lease.coolDowns.values()].map(({ domain, since }) => `${domain} ${since}`),
        );
        closed.set(step.process.run, now);
        if ([...now].every((each) => known?.has(each) === true)) return step;
        return { ...step, time: { ...step.time, nowMs: step.time.nowMs + TICK_MS } };
      };
    })(),
  ],
];

describe('the refinement check, where clients wait', () => {
  it.each([1, 2, 3, 4, 5, 6])('accepts what the product does under faults, seed %i', async (seed) => {
    const { error, violation: fault, at, grants } = await runChaos(seed, 12_000, undefined, true);
    expect(error).toBeUndefined();
    expect(fault, `at ${at} ms`).toBeUndefined();
    expect(grants).toBeGreaterThan(0);
  });

  it.each(BAD)('rejects %s', async (_, text, tamper) => {
    // Other rules may detect the bug first, but the targeted rule must detect it in some seed.
    let fault: string | undefined;
    for (let seed = 1; seed <= 30 && (fault === undefined || !text.test(fault)); seed++) {
      const result = await runChaos(seed, 12_000, (relation) => new Tampering(relation, tamper), true);
      fault = result.violation?.text ?? fault;
    }
    expect(fault).toMatch(text);
  });
});
