/**
 * Assertions stay on in production, because a lease service tolerates a stopped node but not an incorrect one.
 * A failed assertion is a bug in Fencepost, never a user error, and it ends the process.
 */

/** Thrown by {@link assert}. Code that catches it may only log it and end the process. */
export class AssertionFailed extends Error {
  override readonly name = 'AssertionFailed';
}

/**
 * Throws {@link AssertionFailed} unless `condition` holds. Pass a function for a message that contains values:
 * formatting a revision costs more than most of the checks. Even that function is allocated at each call, so code that
 * runs for every log entry throws a {@link violation} itself.
 */
export function assert(condition: boolean, message: string | (() => string)): asserts condition {
  if (!condition) throw new AssertionFailed(typeof message === 'string' ? message : message());
}

/**
 * A template tag that returns an {@link AssertionFailed}: `` throw violation`entry ${index} is missing` ``.
 *
 * An untagged template costs time even in a branch that never runs. If two messages contain the same number, V8's
 * optimiser formats it once, before both branches. A tag receives the number unformatted.
 */
export function violation(parts: TemplateStringsArray, ...values: readonly (string | number)[]): AssertionFailed {
  return new AssertionFailed(String.raw({ raw: parts }, ...values));
}

/** Marks a branch that the type checker has shown to be unreachable. */
export function unreachable(value: never): never {
  throw new AssertionFailed(`unreachable value: ${String(value)}`);
}
