import type { Mutant } from './mutant.js';

const LIVENESS = 'src/client/rpc/liveness.ts';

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
      { file: LIVENESS, text: 'this.#pace *= 2;', replacement: 'this.#pace = 1;' },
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
