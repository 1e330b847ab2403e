import { describe, expect, it } from 'vitest';
import { StringMap } from '../../../src/base/collections/string-map.js';
import type { Domain } from '../../../src/base/ids.js';
import type { Revision } from '../../../src/base/revision.js';
import type { Lease } from '../../../src/lease/types.js';
import type { Member } from '../../../src/raft/types.js';
import type { Effect, Event } from '../../../src/replica/types.js';
import { runChaos } from './chaos.js';
import { core, effects, events, type Tamper, Tampering } from './tampering.js';

type Message = Extract<Effect, { readonly type: 'send' }>['message'];

/** Shows the checker outgoing messages as `change` rewrites them. Undefined leaves a message unchanged. */
function sent<T extends Message['type']>(
  type: T,
  change: (message: Extract<Message, { readonly type: T }>) => Message | undefined,
): Tamper {
  return effects((effect) => {
    if (effect.type !== 'send' || effect.message.type !== type) return undefined;
    const message = change(effect.message as Extract<Message, { readonly type: T }>);
    return message === undefined ? undefined : [{ type: 'send', message }];
  });
}

/** Hides the arrival of these messages from the checker. */
function unheard(hidden: (message: Message) => boolean): Tamper {
  return events((event) => (event.type === 'message' && hidden(event.message) ? [] : undefined));
}

/** Shows the checker responses to clients as `change` rewrites them. */
function answered(
  change: (effect: Extract<Effect, { readonly type: 'answer' }>) => readonly Effect[] | undefined,
): Tamper {
  return effects((effect) => (effect.type === 'answer' ? change(effect) : undefined));
}

/** Like {@link answered}, but only at a leader, where no other node has responded to the call before. */
function ledAnswer(
  change: (effect: Extract<Effect, { readonly type: 'answer' }>) => readonly Effect[] | undefined,
): Tamper {
  return effects((effect, { context }) =>
    effect.type === 'answer' && context.leadership !== undefined ? change(effect) : undefined,
  );
}

function isForeign(event: Event): boolean {
  return event.type === 'forwarded';
}

/** Shows the checker each read at a leader as if it had arrived in the step of its response. */
function lateReads(): Tamper {
  const held = new Map<string, Event>();
  return (step) => {
    const { process, context } = step;
    const shown: Event[] = [];
    for (const event of step.events) {
      const read = event.type === 'call' && event.call.type === 'get' && event.call.freshness === 'linearizable';
      if (read && context.leadership?.ready !== undefined) held.set(`${process.run} ${event.id}`, event);
      else shown.push(event);
    }
    for (const effect of step.effects) {
      const event = effect.type === 'answer' ? held.get(`${process.run} ${effect.id}`) : undefined;
      if (event !== undefined) shown.push(event);
    }
    return { ...step, events: shown };
  };
}

const STRANGER = { node: 'x', directory: 'y' } as unknown as Member;

const BAD: readonly (readonly [string, RegExp, Tamper])[] = [
  ['a term that is too high', /is in term/, core((raft) => ({ hard: { ...raft.hard, term: raft.hard.term + 1 } }))],
  ['a leader without votes', /in the model it is|no leader sent/, unheard(({ type }) => type === 'voteReply')],
  ['a campaign without pre-votes', /in the model it is/, unheard(({ type }) => type === 'preVoteReply')],
  ['a vote that was not requested', /vote/, unheard(({ type }) => type === 'vote')],
  [
    'a vote for another node',
    /says that it votes/,
    sent('voteReply', (reply) => (reply.granted ? { ...reply, to: STRANGER } : undefined)),
  ],
  [
    'a pre-vote that must not be granted',
    /grants a pre-vote/,
    sent('preVoteReply', (reply) => ({ ...reply, granted: true, term: 99 })),
  ],
  [
    'a campaign with another log',
    /without a matching campaign/,
    sent('vote', (vote) => ({ ...vote, last: { index: 99, term: 99 } })),
  ],
  [
    'entries that were never received',
    /log|committed/,
    unheard((message) => message.type === 'append' && message.entries.length > 0),
  ],
  ['a commit index that is too high', /has committed/, core((raft) => ({ commit: raft.commit + 1 }))],
  ['an unacknowledged commit', /has committed|the commit index/, unheard(({ type }) => type === 'appendReply')],
  ['a false durable index', /durable/, events((event) => (event.type === 'written' ? [] : undefined))],
  ['a missing write', /has unsaved changes/, effects((effect) => (effect.type === 'persist' ? [] : undefined))],
  [
    'a write of another vote',
    /has term/,
    effects((effect) =>
      effect.type === 'persist' && effect.write.hard.vote !== undefined
        ? [{ ...effect, write: { ...effect.write, hard: { ...effect.write.hard, vote: STRANGER } } }]
        : undefined,
    ),
  ],
  [
    'an acknowledgement beyond the matched index',
    /acknowledges/,
    sent('appendReply', (reply) =>
      reply.result.type === 'matched'
        ? { ...reply, result: { type: 'matched', index: reply.result.index + 1 } }
        : undefined,
    ),
  ],
  [
    'an acknowledgement in an earlier term',
    /which it has left/,
    sent('appendReply', (reply) => ({ ...reply, term: reply.term - 1 })),
  ],
  [
    'an append of another log',
    /its own log has/,
    sent('append', (append) => ({ ...append, prev: { ...append.prev, term: 99 } })),
  ],
  [
    'an append with a wrong commit index',
    /an append with commit/,
    sent('append', (append) => ({ ...append, commit: append.commit + 1 })),
  ],
  ['a heartbeat beyond the match', /commit index/, sent('heartbeat', (beat) => ({ ...beat, commit: beat.commit + 1 }))],
  [
    'a response to a ReadIndex round that was never received',
    /responds to round/,
    sent('heartbeatReply', (reply) => ({ ...reply, round: 99 })),
  ],
  ['a ReadIndex round without responses', /treats round/, unheard(({ type }) => type === 'heartbeatReply')],
  [
    'a follower that ignores a higher term',
    /in the model it is|committed/,
    events((event, { context }) =>
      event.type === 'message' && event.message.type === 'append' && context.raft.role.type === 'follower'
        ? [{ ...event, message: { ...event.message, term: event.message.term + 1 } }]
        : undefined,
    ),
  ],
  ['ticks faster than time', /counts .* ticks/, core((raft) => ({ ticks: raft.ticks + 5 }))],
  [
    'a table that differs from the applied entries',
    /should be/,
    (step) => {
      const { lease } = step.context;
      const leases = new StringMap<Domain, Lease>();
      for (const [domain, each] of lease.leases) leases.set(domain, { ...each, version: each.version + 1 });
      return leases.size === 0 ? step : { ...step, context: { ...step.context, lease: { ...lease, leases } } };
    },
  ],
  [
    'a table that does not record its forgotten requests',
    /has forgotten/,
    (step) => {
      const { lease } = step.context;
      const requests = { ...lease.requests, forgotten: 0 as Revision };
      if (lease.requests.forgotten === 0) return step;
      return { ...step, context: { ...step.context, lease: { ...lease, requests } } };
    },
  ],
  [
    'a snapshot that lacks a change',
    /a snapshot lacks|the table has/,
    effects((effect) =>
      effect.type === 'saveSnapshot' && effect.snapshot.changes.put.length > 0
        ? [{ ...effect, snapshot: { ...effect.snapshot, changes: { ...effect.snapshot.changes, put: [] } } }]
        : undefined,
    ),
  ],
  [
    'a snapshot whose index is too high',
    /saves a snapshot at/,
    effects((effect) =>
      effect.type === 'saveSnapshot'
        ? [
            {
              ...effect,
              snapshot: {
                ...effect.snapshot,
                meta: { ...effect.snapshot.meta, index: effect.snapshot.meta.index + 1 },
              },
            },
          ]
        : undefined,
    ),
  ],
  ['a response to an unknown call', /which is not open/, answered((effect) => [{ ...effect, id: 1_000_000 }])],
  [
    'a duplicate response',
    /which is not open/,
    (() => {
      let last: Effect | undefined;
      return (step) => {
        const repeated = last;
        last = step.effects.find((effect) => effect.type === 'answer') ?? last;
        return repeated === undefined || step.context.raft.role.type !== 'leader' || repeated === last
          ? step
          : { ...step, effects: [...step.effects, repeated] };
      };
    })(),
  ],
  [
    'a grant of another token',
    /says that .* holds|differently from the leader/,
    answered((effect) => {
      if (effect.result.type !== 'answer' || effect.result.answer.type !== 'acquire') return undefined;
      const { outcome } = effect.result.answer;
      if (outcome.type !== 'granted') return undefined;
      const lease = { ...outcome.lease, token: (outcome.lease.token + 1) as Revision };
      const answer = { ...effect.result.answer, outcome: { type: 'granted' as const, lease } };
      return [{ ...effect, result: { ...effect.result, answer } }];
    }),
  ],
  [
    'an ended lease reported as live',
    /says that .* is live/,
    ledAnswer((effect) => {
      if (effect.result.type !== 'answer' || effect.result.answer.type !== 'renew') return undefined;
      const results = effect.result.answer.results.map(() => ({ type: 'live', ttlMs: 3_000 }) as const);
      if (effect.result.answer.results.every(({ type }) => type === 'live')) return undefined;
      return [{ ...effect, result: { ...effect.result, answer: { ...effect.result.answer, results } } }];
    }),
  ],
  ['a read that an older round confirms', /confirmed by round/, lateReads()],
  [
    'a client call that never arrived',
    /no call requested|which is not open|no client/,
    events((event) => (event.type === 'call' ? [] : undefined)),
  ],
  [
    'a forwarded call that never arrived',
    /which is not open|no call requested/,
    events((event) => (isForeign(event) ? [] : undefined)),
  ],
  [
    'a call forwarded to a node that is not the leader',
    /is not the leader/,
    effects((effect, { process }) =>
      effect.type === 'forward' ? [{ ...effect, to: process.member.node }] : undefined,
    ),
  ],
  [
    'a lease that expires too soon after a renewal',
    /early|ms after a renewal|ms are left/,
    events((event, { context: { lease, leadership } }) => {
      if (event.type !== 'tick' || leadership?.ready === undefined || lease.leases.size === 0) return undefined;
      const leases = [...lease.leases.values()].map(({ domain, token }) => ({ domain, token }));
      const more = {
        id: 1,
        term: leadership.term,
        timeoutMs: 1_000,
        holdMs: 0,
        principal: { name: 'x', authenticated: false },
      };
      const from = STRANGER.node;
      // The call is cancelled at once, so the checker expects no response.
      const gone = { type: 'forwardCancelled', from, id: more.id } as const;
      return [{ type: 'forwarded', from, ...more, call: { type: 'renew', leases } }, gone, event];
    }),
  ],
  [
    'a call that stays open after its leader steps down',
    /keeps call/,
    effects((effect) => (effect.type === 'forwardResult' && effect.result.type === 'notLeader' ? [] : undefined)),
  ],
  [
    'a missing response to a renewal whose leases have ended',
    /does not respond to renewal/,
    ledAnswer(({ result }) => {
      if (result.type !== 'answer' || result.answer.type !== 'renew') return undefined;
      return result.answer.results.every(({ type }) => type === 'ended') ? [] : undefined;
    }),
  ],
];

describe('the refinement check', () => {
  it.each([1, 2, 3, 4, 5, 6])('accepts what the product does under faults, seed %i', async (seed) => {
    const { error, violation: fault, at, steps, grants } = await runChaos(seed, 8_000);
    expect(error).toBeUndefined();
    expect(fault, `at ${at} ms`).toBeUndefined();
    expect(at).toBeGreaterThanOrEqual(8_000);
    expect(steps).toBeGreaterThan(300);
    expect(grants).toBeGreaterThan(0);
  });

  it.each(BAD)('rejects %s', async (_, text, tamper) => {
    let shown: Tampering | undefined;
    let fault: string | undefined;
    for (let seed = 1; seed <= 6 && fault === undefined; seed++) {
      const result = await runChaos(seed, 10_000, (relation) => (shown = new Tampering(relation, tamper)));
      fault = result.violation?.text;
    }
    expect(shown?.changed, 'steps that were shown otherwise').toBeGreaterThan(0);
    expect(fault).toMatch(text);
  });
});
