/** Work that can pause, so that it does not block the event loop. */

/** Yields the cost of each part, in approximate microseconds. */
export type Steps<Result> = Generator<number, Result, undefined>;

/** Does all the work at once. */
export function runToEnd<Result>(steps: Steps<Result>): Result {
  for (;;) {
    const step = steps.next();
    if (step.done === true) return step.value;
  }
}
