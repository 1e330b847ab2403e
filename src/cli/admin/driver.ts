import { createRequire } from 'node:module';
import { join } from 'node:path';
import { codeOf, ResourceError, driverMessage } from './resource-error.js';

/**
 * Loads a database driver as a program in `folder` would resolve it, so that each project keeps its own version. If the
 * project has none, it loads this package's copy. Throws a `ResourceError` (`NO_DRIVER`) if neither exists, or if the
 * driver fails to load.
 */
export function loadDriver(name: string, folder: string): unknown {
  return loadOneOf([name], folder).driver;
}

/** Like {@link loadDriver}, but loads the first installed package of `names` and also returns its name. */
export function loadOneOf<Name extends string>(
  names: readonly Name[],
  folder: string,
): { readonly name: Name; readonly driver: unknown } {
  const resolvers = [createRequire(join(folder, 'fencepost.js')), createRequire(import.meta.url)];
  let missing: unknown;
  for (const { require, name } of resolvers.flatMap((require) => names.map((name) => ({ require, name })))) {
    let path: string;
    try {
      path = require.resolve(name);
    } catch (error) {
      if (codeOf(error) !== 'MODULE_NOT_FOUND') throw unusableDriverError(name, error);
      missing = error;
      continue;
    }
    try {
      return { name, driver: require(path) };
    } catch (error) {
      throw unusableDriverError(name, error);
    }
  }
  throw new ResourceError(
    'NO_DRIVER',
    `the package ${names.join(' or ')} is not installed in ${folder}: run this command in a project that has it, or run npm install ${names[0] ?? ''}`,
    { cause: missing },
  );
}

/** Returns the error for a driver that is installed but does not work. */
export function unusableDriverError(name: string, cause: unknown): ResourceError {
  return new ResourceError('NO_DRIVER', `the package ${name} cannot be used: ${driverMessage(cause)}; reinstall it`, {
    cause,
  });
}
