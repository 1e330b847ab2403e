/** One protective rule that can be taken out of the production code, to see whether the simulator notices. */
import { HARM } from '../checkers/violations.js';
import type { Patch } from '../runner/patch.js';

/** Removes one condition or one effect; what is left compiles. */
export interface Switch extends Patch {
  /** Short, in words with hyphens. */
  readonly name: string;
  readonly area: 'raft' | 'lease' | 'client' | 'storage' | 'forming';
  /** The rule that is gone, as a sentence. */
  readonly rule: string;
  /** Where the rule comes from: a scenario of the catalogue, a paper's section, a design mark (F, S). */
  readonly source: string;
  /** The same effect is ensured at a second place too, which has to go with it. */
  readonly also?: readonly Patch[];
  /**
   * The one check that counts for it, in the place of all of `harm.ts`: where its source names one, or where the rule is a
   * promise of its own, like the order of a queue, of which those checks know nothing.
   */
  readonly code?:
    'LIVE' | 'FAIR' | 'FREE' | 'WAIT' | 'COOL' | 'REPLAY' | 'ORPHAN' | 'MEMBER' | 'FORM' | `WATCH_${string}`;
  /** Part of `--quick`, which `npm run test:all` runs. */
  readonly quick?: true;
}

/** Whether it is caught by a check that is none of `harm.ts`. */
export function isOwnPromise({ code }: Switch): boolean {
  return code !== undefined && !HARM.has(code);
}

/** Everything that a switch changes. */
export function patchesOf(each: Switch): readonly Patch[] {
  return [{ file: each.file, text: each.text, replacement: each.replacement }, ...(each.also ?? [])];
}
