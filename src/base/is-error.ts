/** Whether `value` is an error of any realm. In Jest, the errors of Node's own modules fail `instanceof Error`. */
export function isError(value: unknown): value is Error {
  return value instanceof Error || Object.prototype.toString.call(value) === '[object Error]';
}
