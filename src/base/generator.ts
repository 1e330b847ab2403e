// Unlike `util.types`, the tags also identify a bound function and Babel's generators.

/** Whether `value` is a generator, whose body runs only while it is iterated. */
export function isGenerator(value: unknown): boolean {
  return /^\[object (Async)?Generator\]$/.test(Object.prototype.toString.call(value));
}

/** Whether `value` is a generator function. A call runs none of its body. */
export function isGeneratorFunction(value: unknown): boolean {
  return /^\[object (Async)?GeneratorFunction\]$/.test(Object.prototype.toString.call(value));
}
