import type { Mutant } from './mutant.js';

const POLICY = 'src/client/rpc/connection-policy.ts';
const EXTENDED_POLL = 'src/replica/routing/extended-poll.ts';

/** Mutants of the rules that carry clients through a slow cluster or over a slow link. */
export const FLEET_MUTANTS: readonly Mutant[] = [
  {
    // A client checks at fixed ticks, and checks every endpoint at each tick once its own is slow. No node delays it.
    name: 'slow-node-checked-more',
    area: 'client',
    file: POLICY,
    text: 'Math.ceil(header.paceMs / TICK_MS)',
    replacement: '1',
    also: [
      {
        file: POLICY,
        text: 'if (at !== undefined) checks.push({ at, quiet });',
        replacement:
          'for (let next = at; next !== undefined; next = this.#startCheck(endpoint, isFirst ? 0 : this.#endpoints.length)) checks.push({ at: next, quiet });',
      },
      { file: 'src/server/admission/unary.ts', text: 'if (delayMs === 0)', replacement: 'if (delayMs >= 0)' },
    ],
    rule: 'Clients check their nodes at the pace that the nodes set, and no faster when a node is slow.',
    source: 'docs/internals/fleets.md',
    code: 'STORM',
  },
  {
    name: 'timeout-replaces-connection',
    area: 'client',
    file: POLICY,
    text: 'Math.max(silenceLimitMs, CROWDED_SILENCE_MS)',
    replacement: 'Math.min(silenceLimitMs, CROWDED_SILENCE_MS)',
    rule: 'In a large fleet, a timeout does not replace a connection.',
    source: 'docs/internals/fleets.md',
    code: 'STORM',
  },
  {
    name: 'slow-handshake-repeated',
    area: 'client',
    file: POLICY,
    text: 'stalledMs < endpoint.handshakeLimitMs',
    replacement: 'stalledMs < 0',
    rule: 'In a large fleet, the next call waits for a slow handshake, and starts no other.',
    source: 'docs/internals/fleets.md',
    code: 'STORM',
  },
  {
    name: 'handshake-abandoned-at-fixed-time',
    area: 'client',
    file: POLICY,
    text: 'if (stalledMs < endpoint.handshakeLimitMs)',
    replacement: 'if (stalledMs < CROWDED_SILENCE_MS)',
    rule: "A client's wait for a handshake grows until it outlasts the backlog of an overloaded node.",
    source: 'docs/internals/fleets.md',
    code: 'STORM',
  },
  {
    name: 'absent-waiter-granted',
    area: 'lease',
    file: 'src/replica/waiters/tracker.ts',
    text: 'slackMs(context, waiter) > 0',
    replacement: 'slackMs(context, waiter) < 0',
    rule: 'A new leader skips an inherited waiter with slack until that waiter calls.',
    source: 'docs/internals/waiters.md',
    code: 'UNUSED',
  },
  {
    name: 'old-poll-granted',
    area: 'lease',
    file: EXTENDED_POLL,
    text: 'time.nowMs - acceptedAt > call.ttlMs / 2',
    replacement: 'time.nowMs - acceptedAt > Infinity',
    rule: 'An extended poll returns no grant after half the TTL, because the safe deadline counts from its start.',
    source: 'docs/internals/fleets.md',
    code: 'WAIT',
  },
  {
    name: 'first-poll-extended',
    area: 'lease',
    file: EXTENDED_POLL,
    text: "known?.type === 'waiting' && slackMs",
    replacement: "known?.type !== 'waiting' || slackMs",
    rule: 'Only a repeated poll is extended, because a client may call only once.',
    source: 'docs/internals/fleets.md',
    code: 'WAIT',
  },
  {
    name: 'overdue-renewal-abandoned',
    area: 'client',
    file: 'src/client/rpc/retry.ts',
    text: 'LATE_FACTOR * dueMs',
    replacement: 'Math.min(LATE_FACTOR, 1) * dueMs',
    rule: 'An overdue renewal stays open during its retry, and its late response still counts.',
    source: 'docs/internals/fleets.md',
    code: 'KEEP',
  },
];
