/**
 * Divides the tenures of a block into families, which are the unit of pruning. A family is the narrowest pattern of
 * names that has a real share of the block. A flood thus forms its own family, and leaves its rare neighbours out.
 */
import type { TenureView } from '../../base/history.js';
import { totalWeight, weightOf, withoutSlot } from './tenure.js';

/** The pattern of all names. No domain contains a `*`. */
export const ANY_NAME = '**';

const MIN_SHARE = 1 / 32;
/** Longer tenures form families of their own, so a hung holder outlasts the flood of which it was a part. */
const LONG_MS = 10_000;
const ID = /\b[\da-f]{4,}\b|\d+/gi;

const masked = (name: string): string => name.replace(ID, '*');
const parentOf = (name: string): string => masked(name.slice(0, name.lastIndexOf('/') + 1));
const lastSegmentOf = (name: string): string => name.slice(name.lastIndexOf('/') + 1);
const firstTwoFoldersOf = (name: string): string => /^(?:[^/]+\/){0,2}/.exec(name)?.[0] ?? '';
const firstFolderOf = (name: string): string => /^[^/]+\//.exec(name)?.[0] ?? '';

/** From narrow to wide. Blocks store the patterns that they have lost, so a change needs a new format. */
const PATTERNS: readonly ((name: string) => string)[] = [
  (name) => name,
  masked,
  // Random ids of any alphabet usually have one length.
  (name) => `${parentOf(name)}*{${lastSegmentOf(name).length}}`,
  (name) => parentOf(name) + ANY_NAME,
  (name) => masked(firstTwoFoldersOf(name)) + ANY_NAME,
  (name) => masked(firstFolderOf(name)) + ANY_NAME,
  () => ANY_NAME,
];

/** Some tenures, and the sum of their weights. */
export interface Group {
  readonly tenures: TenureView[];
  weight: number;
}

/** Returns the tenures by family. A family's name is `long` or `short`, a space, and its pattern. */
export function familiesOf(tenures: readonly TenureView[]): Map<string, Group> {
  const least = totalWeight(tenures) * MIN_SHARE;
  const families = new Map<string, Group>();
  const byDuration: Record<'short' | 'long', TenureView[]> = { short: [], long: [] };
  for (const tenure of tenures) byDuration[durationOf(tenure)].push(tenure);
  for (const [duration, all] of Object.entries(byDuration)) {
    let rest = all;
    for (const patternOf of PATTERNS) {
      if (rest.length === 0) break;
      const candidates = byPattern(rest, patternOf);
      rest = [];
      for (const [pattern, group] of candidates) {
        if (pattern !== ANY_NAME && group.weight < least) rest.push(...group.tenures);
        else {
          const family = `${duration} ${pattern}`;
          const earlier = families.get(family) ?? { tenures: [], weight: 0 };
          families.set(family, {
            tenures: group.tenures.concat(earlier.tenures),
            weight: group.weight + earlier.weight,
          });
        }
      }
    }
  }
  return families;
}

function durationOf({ grantedAtUnixMs, endedAtUnixMs }: TenureView): 'short' | 'long' {
  const heldMs = endedAtUnixMs - grantedAtUnixMs;
  return heldMs >= LONG_MS ? 'long' : 'short';
}

function byPattern(tenures: readonly TenureView[], patternOf: (name: string) => string): Map<string, Group> {
  const groups = new Map<string, Group>();
  let previousDomain: string | undefined;
  let pattern = '';
  for (const tenure of tenures) {
    // The narrowest pattern puts the tenures of a name side by side, so a busy name needs each wider one only once.
    if (tenure.domain !== previousDomain) pattern = patternOf(withoutSlot(tenure.domain));
    previousDomain = tenure.domain;
    let group = groups.get(pattern);
    if (group === undefined) {
      group = { tenures: [], weight: 0 };
      groups.set(pattern, group);
    }
    group.tenures.push(tenure);
    group.weight += weightOf(tenure);
  }
  return groups;
}

/** Returns the pattern in a family's name. */
export function patternOfFamily(family: string): string {
  return family.slice(family.indexOf(' ') + 1);
}

/** Returns a test of whether a pattern may include `domain`, or if that is '', a domain under `prefix`. */
export function patternTest(domain: string, prefix: string): (pattern: string) => boolean {
  if (domain !== '') {
    const patterns = new Set(PATTERNS.map((patternOf) => patternOf(withoutSlot(domain))));
    return (pattern) => patterns.has(pattern);
  }
  const start = withoutSlot(prefix);
  return (pattern) => {
    if (pattern.startsWith(start)) return true;
    const wildcardAt = pattern.indexOf('*');
    return wildcardAt >= 0 && start.startsWith(pattern.slice(0, wildcardAt));
  };
}
