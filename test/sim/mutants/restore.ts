import type { Mutant } from './mutant.js';

const SOURCE = 'docs/operations/backup.md';

/** Mutants of a restore from a backup. */
export const RESTORE_MUTANTS: readonly Mutant[] = [
  {
    name: 'restore-without-a-freeze',
    area: 'forming',
    file: 'src/bootstrap/agreement.ts',
    text: 'Math.max(options.holdMs, restored?.holdMs ?? 0)',
    replacement: 'options.holdMs',
    rule: "A restored cluster grants nothing until the old cluster's holders have passed their deadlines.",
    source: SOURCE,
  },
  {
    name: 'restore-behind-the-backup',
    area: 'forming',
    file: 'src/bootstrap/agreement.ts',
    text: '(restored && restoreProblem(',
    replacement: '(restored === undefined || clockUs > 0 ? undefined : restoreProblem(',
    rule: "A restore fails unless the clock or the floor is above the backup's revision.",
    source: SOURCE,
    code: 'FORM',
  },
  {
    name: 'different-backups-accepted',
    area: 'forming',
    file: 'src/storage/format/restore.ts',
    text: '.update(stateFields(state).seal())',
    replacement: '.update(state.cluster)',
    rule: 'All initial members start from the same restored state.',
    source: SOURCE,
  },
  {
    name: 'restored-state-at-the-empty-index',
    area: 'forming',
    file: 'src/storage/first-state.ts',
    text: '{ index: genesis.history.start + 1, term: genesis.startTerm + 1 }',
    replacement: '{ index: genesis.history.start, term: genesis.startTerm }',
    rule: 'A restored state counts as a compacted entry, so a member that is added later gets it as a snapshot.',
    source: 'docs/internals/storage.md',
  },
];
