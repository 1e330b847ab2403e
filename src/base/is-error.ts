/**
 * Whether `value` is an error, for values that a user's code or a driver has thrown. `Error.isError` alone misses an object
 * that only inherits from `Error.prototype`, as those of node-fetch 2 do. `instanceof` alone misses Node's own errors in Jest.
 */
export function isError(value: unknown): value is Error {
  return value instanceof Error || Error.isError(value);
}
