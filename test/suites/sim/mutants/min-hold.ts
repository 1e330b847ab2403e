import type { Mutant } from './mutant.js';

const COMMON = { area: 'lease', source: 'docs/guarantees.md', code: 'MINHOLD' } as const;

/** Mutants of the minimum hold. */
export const MIN_HOLD_MUTANTS: readonly Mutant[] = [
  {
    ...COMMON,
    name: 'release-ignores-the-hold',
    file: 'src/core/lease/release.ts',
    text: 'closeFor(state, lease, holdLeftMs(lease, command), effects);',
    replacement: 'closeFor(state, lease, 0, effects);',
    rule: 'After a release, the domain stays closed for the rest of the minimum hold.',
  },
  {
    ...COMMON,
    name: 'expiry-ignores-the-hold',
    file: 'src/core/lease/release.ts',
    text: 'Math.max(lease.coolDownMs, holdLeftMs(lease, key))',
    replacement: 'lease.coolDownMs',
    rule: 'After an expiry, the domain stays closed for the rest of the minimum hold.',
  },
  {
    ...COMMON,
    name: 'checkpoint-drops-the-hold',
    file: 'src/core/lease/mutate.ts',
    text: ': changed, lease)',
    replacement: ': changed, { shared: lease.shared })',
    rule: 'A lease keeps its minimum hold when it is checkpointed.',
  },
  {
    ...COMMON,
    name: 'hold-counted-by-wall-clocks',
    file: 'src/core/replica/holds/elapsed.ts',
    text: 'elapsedMs(context, lease.domain)',
    replacement: 'Math.max(elapsedMs(context, lease.domain), context.time.unixMs - lease.grantedAtUnixMs)',
    rule: "A new leader counts a hold on its own monotonic clock, not from the granting leader's wall-clock time.",
  },
  {
    ...COMMON,
    name: 'hold-from-a-snapshot-taken-as-served',
    file: 'src/core/replica/holds/state.ts',
    text: 'if (minHoldMs !== undefined) starts.set(domain, -heldMs);',
    replacement: 'if (minHoldMs !== undefined) starts.set(domain, -heldMs - minHoldMs);',
    rule: 'A new leader that has a lease from a snapshot counts its hold from the load of that snapshot.',
  },
  {
    ...COMMON,
    name: 'hold-counted-from-the-start',
    file: 'src/core/replica/holds/elapsed.ts',
    text: 'starts.set(lease.domain, now)',
    replacement: 'starts.set(lease.domain, 0)',
    rule: 'A member counts a hold from the moment at which it applied the grant.',
  },
  {
    ...COMMON,
    name: 'hold-restarts-at-the-release',
    file: 'src/core/lease/release.ts',
    text: 'holdLeftMs(lease, command)',
    replacement: 'holdLeftMs(lease, {})',
    rule: 'The time for which a lease was live counts towards its minimum hold.',
  },
  {
    ...COMMON,
    name: 'checkpoint-of-an-earlier-hold',
    file: 'src/core/lease/checkpoint.ts',
    text: 'holdOf(state, domain)?.since === since',
    replacement: '(holdOf(state, domain)?.since ?? 0) >= since',
    rule: 'The checkpoint of a hold does not shorten the next hold of its domain.',
  },
  {
    ...COMMON,
    name: 'retry-ends-the-next-cool-down',
    file: 'src/core/lease/release.ts',
    text: ' || coolDown.since > command.token',
    replacement: '',
    rule: 'An operator ends only a cool-down that had begun when the operator looked.',
    code: 'COOL',
  },
];
