/** Returns `value` after a JSON round trip. Throws if it contains a bigint that `toJSON` does not convert. */
export function viaJson(value: unknown): unknown {
  return JSON.parse(JSON.stringify(value));
}
