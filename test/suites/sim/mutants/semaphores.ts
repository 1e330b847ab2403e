import type { Mutant } from './mutant.js';

const SOURCE = 'docs/internals/waiters.md';

/** Mutants of the command that resizes or deletes a semaphore. */
export const SEMAPHORE_MUTANTS: readonly Mutant[] = [
  {
    name: 'held-semaphore-loses-slots',
    area: 'lease',
    file: 'src/lease/change-semaphore.ts',
    text: 'const idle = before.taken === 0 && ',
    replacement: 'const idle = ',
    rule: 'Only a semaphore without leases and cool-downs loses slots.',
    source: SOURCE,
  },
  {
    name: 'growth-rejects-old-count',
    area: 'lease',
    file: 'src/lease/slots.ts',
    text: 'return !accepts(semaphore.semaphore, slots);',
    replacement: 'return semaphore.semaphore.slots !== slots;',
    rule: 'After growth, an acquire may still name the earlier number of slots.',
    source: SOURCE,
    code: 'REPLAY',
  },
];
