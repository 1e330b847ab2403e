/**
 * Compares a run's CPU times with the recorded ones. Hosts differ in speed, so each measured time is first divided by the
 * host's factor. A change that slows all files alike therefore looks like a slower host.
 */

/** @typedef {Record<string, number>} Files the CPU seconds of each test file */
/** @typedef {Record<string, { seconds: number, files: Files }>} Run what each part took on this host */
/** @typedef {Record<string, { budget: number, files: Files }>} Budgets in seconds of the host of the first record */

/** A shorter time is mostly noise, and is not recorded. */
const MIN_SECONDS = 2;
/** A file has grown if it exceeds its record by both of these. */
const GROWTH_SECONDS = 5;
const GROWTH_FACTOR = 1.3;

/**
 * Returns the median of measured ÷ recorded time over the files, or undefined if the run has no recorded file.
 * @param {Budgets} budgets
 * @param {Run} run
 * @returns {number | undefined}
 */
export function hostFactor(budgets, run) {
  const ratios = Object.entries(run).flatMap(([part, { files }]) =>
    Object.entries(files).flatMap(([file, seconds]) => {
      const record = budgets[part]?.files[file];
      return record === undefined ? [] : [seconds / record];
    }),
  );
  return ratios.sort((left, right) => left - right)[Math.floor(ratios.length / 2)];
}

/**
 * @param {Budgets} budgets
 * @param {Run} run
 * @param {number | undefined} factor
 * @returns {string[]}
 */
export function reportLines(budgets, run, factor) {
  const lines = [
    factor === undefined
      ? 'CPU seconds and their budgets. This run has no recorded test file that would show the speed of this host.'
      : `CPU seconds and their budgets, corrected for this host, which takes ${factor.toFixed(2)} times the recorded time:`,
  ];
  for (const [part, { seconds, files }] of Object.entries(run)) {
    const { budget, files: records = {} } = budgets[part] ?? {};
    const cost = Math.round(seconds / (factor ?? 1));
    if (budget === undefined) {
      lines.push(`  ${part}: ${cost}, without a budget`);
      continue;
    }
    lines.push(`  ${part}: ${cost} of ${budget}${cost > budget ? ', OVER BUDGET' : ''}`);
    for (const [file, fileSeconds] of Object.entries(files)) {
      const [before, now] = [records[file] ?? 0, fileSeconds / (factor ?? 1)];
      if (now > before + GROWTH_SECONDS && now > before * GROWTH_FACTOR)
        lines.push(`    grew from ${Math.round(before)} to ${Math.round(now)}: ${file}`);
    }
  }
  return lines;
}

/**
 * Returns the budgets with the times of the run's files. The parts that the run lacks keep their records.
 * @param {Budgets} budgets
 * @param {Run} run
 * @param {number | undefined} factor
 * @returns {Budgets}
 */
export function recorded(budgets, run, factor) {
  const parts = Object.entries(budgets).map(([part, { budget, files }]) => {
    const measured = run[part]?.files;
    if (measured === undefined) return /** @type {const} */ ([part, { budget, files }]);
    const costs = Object.keys(measured)
      .sort()
      .map((file) => /** @type {const} */ ([file, Number(((measured[file] ?? 0) / (factor ?? 1)).toFixed(1))]));
    const worthRecording = costs.filter(([, seconds]) => seconds >= MIN_SECONDS);
    return /** @type {const} */ ([part, { budget, files: Object.fromEntries(worthRecording) }]);
  });
  return Object.fromEntries(parts);
}
