/** Returns CLOCK_MONOTONIC in fractional milliseconds. All processes of a machine share it, so times are comparable. */
export function now(): number {
  return Number(process.hrtime.bigint()) / 1e6;
}
