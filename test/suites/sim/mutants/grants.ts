import type { Mutant } from './mutant.js';

/** Mutants of the rules for request ids, grants and releases. */
export const GRANT_MUTANTS: readonly Mutant[] = [
  {
    name: 'known-id-not-looked-up',
    area: 'lease',
    file: 'src/core/lease/acquire.ts',
    text: 'if (found !== undefined) return repeatAcquire(state, command, found, effects);',
    replacement: "if (found?.type === 'waiting') return repeatAcquire(state, command, found, effects);",
    rule: 'A request with a known id gets a response from the state and is not executed again.',
    source: 'docs/guarantees.md',
    quick: true,
  },
  {
    name: 'forgotten-off',
    area: 'lease',
    file: 'src/core/lease/acquire.ts',
    text: 'if (command.seenRevision < forgotten) return',
    replacement: 'if (command.seenRevision < 0) return',
    rule: 'A request that may be a copy of an evicted one is rejected as too old.',
    source: 'docs/guarantees.md; docs/internals/leases.md',
  },
  {
    name: 'lease-drops-its-id',
    area: 'lease',
    file: 'src/core/lease/mutate.ts',
    text: `  markHolding(state.requests, requestId, domain);
`,
    replacement: `  if (token < 0) markHolding(state.requests, requestId, domain);
`,
    rule: 'The request id of a live lease is remembered.',
    source: 'docs/internals/leases.md',
  },
  {
    name: 'early-withdrawal-forgotten',
    area: 'lease',
    file: 'src/core/lease/release.ts',
    text: "    finishUngranted(state, command, undefined, 'withdrawn');\n",
    replacement: "    if (requestId.length === 0) finishUngranted(state, command, undefined, 'withdrawn');\n",
    rule: 'A request id that was withdrawn before its Acquire arrived is never granted.',
    source: 'docs/internals/leases.md',
  },
  {
    name: 'release-of-another-token',
    area: 'lease',
    file: 'src/core/lease/release.ts',
    text: `const lease = liveLease(state, command);
  if (lease !== undefined) {
    if (hasOtherOwner`,
    replacement: `const lease = state.leases.get(command.domain);
  if (lease !== undefined) {
    if (hasOtherOwner`,
    rule: 'A Release ends only the lease that it names, so a late copy is harmless.',
    source: 'docs/internals/tokens.md',
  },
  {
    name: 'held-domain-granted',
    area: 'lease',
    file: 'src/core/lease/slots.ts',
    text: 'return isTaken(state, name) ? undefined : name;',
    replacement: 'return state.coolDowns.has(name) || state.shared.has(name) ? undefined : name;',
    rule: 'A domain has at most one live lease.',
    source: 'scenario L4; docs/guarantees.md',
  },
  {
    name: 'hold-off',
    area: 'lease',
    file: 'src/core/lease/acquire.ts',
    text: 'if (target === undefined || state.grantsFrozen) return',
    replacement: 'if (target === undefined) return',
    rule: 'Nothing is granted during the grant freeze of a new incarnation.',
    source: 'docs/internals/tokens.md',
  },
  {
    name: 'hold-ends-at-once',
    area: 'lease',
    file: 'src/core/replica/expiry/tick.ts',
    text: 'freezeLeftMs(context) <= 0',
    replacement: 'freezeLeftMs(context) < Infinity',
    rule: 'The grant freeze lasts for the time given in Genesis, measured on the clock of a single leader.',
    source: 'docs/internals/tokens.md',
  },
];
