/** One invocation of the benchmark: its options, its systems and its results. */
import { Results } from './results.js';
import { turnOrder } from './stats.js';

export class Session {
  results = new Results();
  /** @type {string[]} */
  failures = [];

  /**
   * @param {import('./options.js').Options} options
   * @param {import('./systems/index.js').Systems} systems
   */
  constructor(options, systems) {
    this.options = options;
    this.size = options.size;
    this.systems = systems;
  }

  /**
   * Gives each item one turn in each run. A turn that fails is reported, and the other turns continue.
   * @template {{ name: string }} T
   * @param {readonly T[]} items
   * @param {(item: T, run: number) => Promise<unknown>} turn
   * @param {number} maxRuns the limit of an expensive workload; `--runs` overrides it
   * @param {number} parts splits each run into this many shorter ones
   */
  async alternate(items, turn, maxRuns = Infinity, parts = 1) {
    const runs = parts * (this.options.runs ?? Math.min(this.size.runs, maxRuns));
    for (let run = 0; run < runs; run++) {
      for (const item of turnOrder(items, run)) {
        await this.attempt(`${item.name}, run ${run + 1} of ${runs}`, () => turn(item, run));
      }
    }
  }

  /**
   * Shows the progress on standard error, and records a failure instead of throwing it.
   * @param {string} what
   * @param {() => Promise<unknown>} work
   */
  async attempt(what, work) {
    console.error(`[${Math.round(process.uptime())} s] ${what}`);
    try {
      await work();
    } catch (error) {
      console.error(error);
      this.failures.push(`${what}: ${error}`);
    }
  }
}
