/** `value` as a reader of JSON logs sees it. Throws if a bigint is in the way. */
export function viaJson(value: unknown): unknown {
  return JSON.parse(JSON.stringify(value));
}
