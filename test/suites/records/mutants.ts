/** A mutant quotes the source that it patches, so an edit of that source outdates it. Only a person can follow the edit. */
import { readFileSync } from 'node:fs';
import { patchesOf } from '../sim/mutants/mutant.js';
import { MUTANTS } from '../sim/mutants/mutants.js';
import { applyPatch } from '../sim/runner/patch.js';
import type { Mismatch } from './record.js';

export function staleMutants(): Mismatch[] {
  return MUTANTS.flatMap((mutant) => {
    const patched = new Map<string, string>();
    try {
      for (const patch of patchesOf(mutant))
        patched.set(patch.file, applyPatch(patched.get(patch.file) ?? readFileSync(patch.file, 'utf8'), patch));
      return [];
    } catch (error) {
      const problems = [String(error), `Edit the mutant ${mutant.name}, so that it removes the same rule again.`];
      return [{ file: 'test/suites/sim/mutants', problems }];
    }
  });
}
