import { HARM } from '../checkers/violations.js';
import type { Patch } from '../runner/patch.js';

/**
 * A patch that removes one safety rule from the production code, to test whether the simulator detects that. It removes
 * one condition or one effect, and the patched code must compile.
 */
export interface Mutant extends Patch {
  /** A short, unique name with hyphens between the words. It is the key in killing-seeds.json. */
  readonly name: string;
  readonly area: 'raft' | 'lease' | 'client' | 'storage' | 'forming';
  /** The rule that the mutant removes, as a sentence. */
  readonly rule: string;
  /** Where the rule is described: the Raft paper or thesis, an id in test/suites/scenario/catalogue.md, or a page of docs/. */
  readonly source: string;
  /** Further patches, for example when a second place enforces the same rule and must be removed as well. */
  readonly also?: readonly Patch[];
  /**
   * The only violation code that kills this mutant, instead of any code in `checkers/violations.ts`. Set it if the
   * source names a specific failure, or if the rule is a feature that those codes do not cover, such as queue order.
   */
  readonly code?:
    | 'ACCESS'
    | 'LIVE'
    | 'STORM'
    | 'KEEP'
    | 'GAP'
    | 'CHALLENGE'
    | 'VERDICT'
    | 'STUCK'
    | 'TOKEN'
    | 'OVERLAP'
    | 'FAIR'
    | 'FREE'
    | 'UNUSED'
    | 'WAIT'
    | 'FORGET'
    | 'COOL'
    | 'MINHOLD'
    | 'RUN'
    | 'REPLAY'
    | 'ORPHAN'
    | 'OVERTAKE'
    | 'MEMBER'
    | 'DIVERGED'
    | 'RETIRED'
    | 'REPAIR'
    | 'FORM'
    | 'SUCCESSOR'
    | 'IDLE'
    | 'DEFER'
    | 'ROLLBACK'
    | 'LOWER'
    | 'ADVANCE'
    | 'TAKEOVER'
    | 'GRACE'
    | 'NOBODY'
    | 'TENURE'
    | `WATCH_${string}`;
  /** Part of `--quick`, which `npm run test:all` runs. */
  readonly quick?: true;
}

/** Whether the mutant must be killed by a feature's own checker, whose code is not in `checkers/violations.ts`. */
export function needsOwnChecker({ code }: Mutant): boolean {
  return code !== undefined && !HARM.has(code);
}

/** Returns all patches of a mutant. */
export function patchesOf(each: Mutant): readonly Patch[] {
  return [{ file: each.file, text: each.text, replacement: each.replacement }, ...(each.also ?? [])];
}
