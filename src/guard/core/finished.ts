/** Rejects work that has left a part of itself to run outside the guard. */
import { isGenerator } from '../../base/generator.js';
import { GuardError } from './guard-error.js';
import { hasMethod } from './has-method.js';

/** Returns the result of guarded work. Throws a {@link GuardError} if it is a generator, or an array with a promise. */
export function finished<T>(result: T): T {
  if (isGenerator(result))
    throw new GuardError(
      'UNSAFE_USE',
      'the function returns a generator, whose body would run outside the guard. Iterate it inside the function, and ' +
        'return an array',
    );
  if (Array.isArray(result) && result.some((each) => hasMethod(each, 'then'))) {
    // The guard is about to make their statements fail, and nobody else will get the promises.
    for (const each of result) if (each instanceof Promise) each.catch(() => undefined);
    throw new GuardError(
      'UNSAFE_USE',
      'the function returns an array of promises, which would finish outside the guard. Return Promise.all of the array',
    );
  }
  return result;
}
