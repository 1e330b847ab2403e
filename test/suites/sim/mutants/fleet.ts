import type { Mutant } from './mutant.js';

const LIVENESS = 'src/client/rpc/liveness.ts';
const EXTENDED_POLL = 'src/replica/routing/extended-poll.ts';

/** Mutants of the rules that carry clients through a slow cluster or over a slow link. */
export const FLEET_MUTANTS: readonly Mutant[] = [
  {
    // A client checks at fixed ticks, and checks every endpoint at each tick once its own is slow. No node delays it.
    name: 'slow-node-checked-more',
    area: 'client',
    file: LIVENESS,
    text: 'Math.ceil((header.paceMs ?? 0) / TICK_MS)',
    replacement: '1',
    also: [
      {
        file: LIVENESS,
        text: 'if (next !== undefined) this.#check(next, oldest.subject);',
        replacement: 'for (const each of candidates) if (!each.cancelCheck) this.#check(each, oldest.subject);',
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
    file: 'src/client/rpc/endpoint.ts',
    text: 'silenceMs < CROWDED_SILENCE_MS',
    replacement: 'silenceMs < Math.min(CROWDED_SILENCE_MS, 0)',
    rule: 'In a large fleet, a timeout does not replace a connection.',
    source: 'docs/internals/fleets.md',
    code: 'STORM',
  },
  {
    name: 'slow-handshake-repeated',
    area: 'client',
    file: 'src/client/rpc/connection.ts',
    text: 'CROWDED_SILENCE_MS - CONNECT_MS',
    replacement: 'Math.min(CROWDED_SILENCE_MS, 0)',
    rule: 'In a large fleet, the next call waits for a slow handshake, and starts no other.',
    source: 'docs/internals/fleets.md',
    code: 'STORM',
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
