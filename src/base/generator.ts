/** Whether `value` is a generator or a generator function. The body of either runs only when it is iterated. */
export function isGenerator(value: unknown): boolean {
  // Unlike `util.types`, the tag also identifies a bound function and Babel's generators.
  return /^\[object (Async)?Generator(Function)?\]$/.test(Object.prototype.toString.call(value));
}
