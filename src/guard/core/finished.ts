import { isGenerator } from '../../base/generator.js';

/** Returns the result of the caller's work. Throws a TypeError for a generator, whose body would run outside the guard. */
export function finished<T>(result: T): T {
  if (!isGenerator(result)) return result;
  throw new TypeError(
    'the function returns a generator, whose body would run outside the guard; iterate it inside the function',
  );
}
