import type { Mutant } from './mutant.js';

const SOURCE = 'docs/limits.md';

/** Mutants of the replicated limits: how a change is applied, which requests it affects and how it is stored. */
export const LIMITS_MUTANTS: readonly Mutant[] = [
  {
    name: 'limits-entry-ignored',
    area: 'lease',
    file: 'src/lease/limits.ts',
    text: '  setLimits(state, after);\n',
    replacement: '  if (change.queue === -1) setLimits(state, after);\n',
    rule: 'A limits entry takes effect at its revision on every member.',
    source: SOURCE,
    code: 'REPLAY',
  },
  {
    name: 'limits-taken-when-proposed',
    area: 'lease',
    file: 'src/replica/leader/dispatch.ts',
    text: 'change: stateChange(call.change), by',
    replacement: 'change: { ...context.lease.limits, ...stateChange(call.change) }, by',
    rule: 'A change applies to the limits at the time of its entry, not to those that its proposer saw.',
    source: SOURCE,
    code: 'REPLAY',
  },
  {
    name: 'lowered-limit-blocks-who-waits',
    area: 'lease',
    file: 'src/lease/grant-next.ts',
    text: 'if (queue === undefined || state.holding) return;',
    replacement: 'if (queue === undefined || state.holding || queue.length > state.limits.queue) return;',
    rule: 'A waiter is granted in its turn, even if a limit was lowered after it was queued.',
    source: SOURCE,
    code: 'REPLAY',
  },
  {
    name: 'old-limit-kept-for-waiters',
    area: 'lease',
    file: 'src/lease/limits.ts',
    text: 'const after = { ...before, ...change };',
    replacement: 'const after = { ...before, ...change, waitersPerPrincipal: before.waitersPerPrincipal };',
    rule: 'Every limit that the entry names takes effect at its revision.',
    source: SOURCE,
    code: 'REPLAY',
  },
  {
    name: 'limits-of-genesis-after-a-snapshot',
    area: 'storage',
    file: 'src/replica/snapshot/transfer.ts',
    text: 'loadInSteps(incoming.summary, genesis.history,',
    replacement: 'loadInSteps({ ...incoming.summary, limits: genesis.limits }, genesis.history,',
    rule: 'An installed snapshot includes the current limits.',
    source: 'docs/limits.md; docs/internals/storage.md',
  },
  {
    name: 'limits-of-genesis-after-a-start',
    area: 'storage',
    file: 'src/replica/create-context.ts',
    text: 'createState(loaded.summary, genesis.history,',
    replacement: 'createState({ ...loaded.summary, limits: genesis.limits }, genesis.history,',
    rule: 'A restarted node loads the current limits from its state table.',
    source: 'docs/limits.md; docs/internals/storage.md',
  },
  {
    name: 'new-prefix-counted-from-nothing',
    area: 'lease',
    file: 'src/lease/quotas.ts',
    text: 'counts.prefixes.get(prefix) ?? below(state, prefix)',
    replacement:
      'counts.prefixes.get(prefix) ?? { leases: 0, coolDowns: 0, waiters: 0 * below(state, prefix).waiters }',
    rule: 'A new prefix quota also counts the leases and waiters that already exist under the prefix.',
    source: SOURCE,
    code: 'REPLAY',
  },
];
