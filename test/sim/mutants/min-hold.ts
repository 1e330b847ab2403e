import type { Mutant } from './mutant.js';

const COMMON = { area: 'lease', source: 'docs/guarantees.md', code: 'MINHOLD' } as const;

/** Mutants of the minimum hold. */
export const MIN_HOLD_MUTANTS: readonly Mutant[] = [
  {
    ...COMMON,
    name: 'release-ignores-the-hold',
    file: 'src/lease/release.ts',
    text: 'closeFor(state, lease, holdLeftMs(lease, command), effects);',
    replacement: 'closeFor(state, lease, 0, effects);',
    rule: 'After a release, the domain stays closed for the rest of the minimum hold.',
  },
  {
    ...COMMON,
    name: 'expiry-ignores-the-hold',
    file: 'src/lease/release.ts',
    text: 'Math.max(lease.coolDownMs, holdLeftMs(lease, key))',
    replacement: 'lease.coolDownMs',
    rule: 'After an expiry, the domain stays closed for the rest of the minimum hold.',
  },
  {
    ...COMMON,
    name: 'checkpoint-drops-the-hold',
    file: 'src/lease/mutate.ts',
    text: 'withMinHold(changed, lease.minHoldMs)',
    replacement: 'withMinHold(changed, 0)',
    rule: 'A lease keeps its minimum hold when it is checkpointed.',
  },
  {
    ...COMMON,
    name: 'hold-counted-by-wall-clocks',
    file: 'src/replica/expiry/min-hold.ts',
    text: 'Math.floor(time.nowMs - since)',
    replacement: 'Math.floor(Math.max(time.nowMs - since, time.unixMs - lease.grantedAtUnixMs))',
    rule: "A new leader counts a hold on its own monotonic clock, not from the granting leader's wall-clock time.",
  },
  {
    ...COMMON,
    name: 'hold-from-a-snapshot-taken-as-served',
    file: 'src/replica/expiry/min-hold.ts',
    text: '?? minHolds.loadedAt ?? time.nowMs;',
    replacement: '?? -Infinity;',
    rule: 'A new leader that has a lease from a snapshot counts its hold from the load of that snapshot.',
  },
  {
    ...COMMON,
    name: 'hold-counted-from-the-start',
    file: 'src/replica/expiry/min-hold.ts',
    text: 'minHolds.grantedAt.get(lease.domain) ?? minHolds.loadedAt',
    replacement: 'minHolds.loadedAt',
    rule: 'A member counts a hold from the moment at which it applied the grant.',
  },
  {
    ...COMMON,
    name: 'hold-restarts-at-the-release',
    file: 'src/lease/release.ts',
    text: 'holdLeftMs(lease, command)',
    replacement: 'holdLeftMs(lease, {})',
    rule: 'The time for which a lease was live counts towards its minimum hold.',
  },
];
