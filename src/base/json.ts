/** `JSON.stringify` throws on a `bigint`, and every token is one. These functions write tokens as decimal strings. */

/** A shallow copy of `value` in which each `bigint` is a string. */
export function stringifyBigints(value: object): Record<string, unknown> {
  return Object.fromEntries(
    Object.entries(value).map(([key, part]: [string, unknown]) => [
      key,
      typeof part === 'bigint' ? String(part) : part,
    ]),
  );
}

const TO_JSON: PropertyDescriptor = {
  configurable: true,
  writable: true,
  value(this: object): unknown {
    return stringifyBigints(this);
  },
};

/** Lets `JSON.stringify` write `value`. The method is not enumerable, so comparisons and copies do not see it. */
export function serializable<T extends object>(value: T): T {
  return Object.defineProperty(value, 'toJSON', TO_JSON);
}
