/** Returns `record` with a minimum hold. Without one the field stays absent, so that most records keep their size. */
export function withMinHold<T extends object>(record: T, minHoldMs: number | undefined): T & { minHoldMs?: number } {
  return minHoldMs === undefined || minHoldMs === 0 ? record : { ...record, minHoldMs };
}
