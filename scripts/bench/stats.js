/** The statistics of the benchmark. */

/**
 * The smallest value that at least `share` of the values do not exceed. NaN if there are no values.
 * @param {readonly number[]} values
 * @param {number} share from 0 to 1
 */
export function quantile(values, share) {
  return Float64Array.from(values).sort()[Math.max(0, Math.ceil(values.length * share) - 1)] ?? NaN;
}

/**
 * The middle value, or the mean of the two middle values. NaN if there are no values.
 * @param {readonly number[]} values
 */
export function median(values) {
  const sorted = Float64Array.from(values).sort();
  const middle = (sorted.length - 1) / 2;
  return ((sorted[Math.floor(middle)] ?? NaN) + (sorted[Math.ceil(middle)] ?? NaN)) / 2;
}

/**
 * The median of the ratios within each run. A machine whose speed drifts affects both sides of a run alike, so this
 * varies less than the ratio of two medians. A run that lacks either side is left out.
 * @param {ReadonlyMap<number, number>} numerators by run
 * @param {ReadonlyMap<number, number>} denominators by run
 */
export function pairedRatio(numerators, denominators) {
  const ratios = [...numerators].map(([run, value]) => value / (denominators.get(run) ?? NaN));
  return median(ratios.filter((ratio) => !Number.isNaN(ratio)));
}

/**
 * The order of turns in a run. Every other run is reversed, so that a steady drift favours no system.
 * @template T
 * @param {readonly T[]} items
 * @param {number} run
 */
export function turnOrder(items, run) {
  return run % 2 === 0 ? [...items] : [...items].reverse();
}
