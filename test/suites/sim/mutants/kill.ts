/** Decides whether a failed run kills a mutant. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { RunResult } from '../result.js';
import { root } from '../runner/bundle.js';
import { patchedFunction } from '../runner/patch.js';
import type { CheckerSet } from '../runner/worker.js';
import { patchesOf, type Mutant } from './mutant.js';

/** These codes mean that the run itself failed, not that it found a violation. They kill no mutant. */
const NOT_A_KILL = ['HUNG', 'DIED', 'BROKEN'];

/** The stack frames of `src/base/assert.ts`. They are matched by name, because a mutant's bundle has no source map. */
const ASSERTING = ['assert', 'unreachable', 'violation', 'AssertionFailed', 'RolledBack'];

/** Returns the names of the functions that a mutant changes, as stack traces show them. */
export function patchedFunctions(each: Mutant): ReadonlySet<string> {
  const names = patchesOf(each).map((patch) => patchedFunction(readFileSync(join(root, patch.file), 'utf8'), patch));
  return new Set(names.filter((name) => name !== undefined));
}

/**
 * Returns a label for the check that killed the mutant, or undefined if `result` is not a kill. A violation from any
 * enabled checker is a kill. A production assertion is a kill only outside the patched functions, because a real
 * mistake would not have a contradicting assertion right beside it. Other exceptions do not count, because a checker
 * may have thrown them.
 */
export function killedBy(result: RunResult, patched: ReadonlySet<string>, checkers: CheckerSet): string | undefined {
  const { failure } = result;
  if (failure === undefined || NOT_A_KILL.includes(failure.code)) return undefined;
  if (checkers === 'relation') return failure.by === 'relation' ? `relation ${failure.code}` : undefined;
  if (failure.by === 'check' && failure.code === 'NOCRASH') return undefined;
  if (failure.by !== 'assertion') return failure.by === 'check' ? failure.code : `relation ${failure.code}`;
  const where = thrownIn(failure.text);
  return where === undefined || patched.has(where) ? undefined : `assertion in ${where}`;
}

/** Returns the function that threw the error with this stack trace, or undefined if the text has no stack frames. */
export function thrownIn(stack: string): string | undefined {
  for (const [, name, place] of stack.matchAll(/^\s+at (?:async )?(?:new )?([\w.#$<>]+)(?: \[as \w+\])? \((.*)\)$/gm)) {
    if (name === undefined || place === undefined) continue;
    // The bundler appends a number to names that two files share. A method has its class name as a prefix.
    const bare = name.slice(name.lastIndexOf('.') + 1).replace(/\$\d+$/, '');
    // An anonymous callback, and the built-in function that calls it, count as the enclosing function.
    if (!ASSERTING.includes(bare) && bare !== '<anonymous>' && place !== '<anonymous>') return bare;
  }
  return undefined;
}
