import type { Mutant } from './mutant.js';

const SOURCE = 'docs/internals/leases.md';

/** Mutants of the command that resizes or deletes a semaphore. */
export const SEMAPHORE_MUTANTS: readonly Mutant[] = [
  {
    name: 'held-semaphore-shrinks',
    area: 'lease',
    file: 'src/lease/change-semaphore.ts',
    text: 'const idle = before.taken === 0 && ',
    replacement: "const idle = (before.taken === 0 || (action === 'shrink' && before.taken === 1)) && ",
    rule: 'Only a semaphore without leases and cool-downs loses slots.',
    source: SOURCE,
  },
  {
    name: 'semaphore-shrinks-in-freeze',
    area: 'lease',
    file: 'src/lease/change-semaphore.ts',
    text: ' && !state.holding;',
    replacement: ';',
    rule: 'No semaphore loses slots during a grant freeze.',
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
  {
    name: 'deleted-semaphore-stays-on-disk',
    area: 'lease',
    file: 'src/lease/records.ts',
    text: "    else if (stored) remove.push({ type: 'semaphore', domain });\n",
    replacement: '    else if (stored) continue;\n',
    rule: 'A snapshot removes the record of a deleted semaphore.',
    source: SOURCE,
  },
];
