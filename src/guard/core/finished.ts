/** Detects work whose body would run outside the guard. */
import { isGenerator, isGeneratorFunction } from '../../base/generator.js';

let hasWarned = false;

/**
 * Returns the result of `work`. Throws a TypeError if `work` is a generator function, because none of its body has run.
 * Another function may have finished, and return a generator over the rows that it loaded. That causes one warning.
 */
export function finished<T>(work: unknown, result: T): T {
  if (!isGenerator(result)) return result;
  if (isGeneratorFunction(work)) rejectGenerator(result);
  if (!hasWarned) {
    hasWarned = true;
    process.emitWarning(
      'fencepost: guarded work returned a generator, whose body runs outside the guard. ' +
        'If the generator uses the resource, iterate it inside the work.',
    );
  }
  return result;
}

/** Throws a TypeError if `result` is a generator. */
export function rejectGenerator(result: unknown): void {
  if (!isGenerator(result)) return;
  throw new TypeError(
    'the function returns a generator, whose body would run outside the guard; iterate it inside the function',
  );
}
