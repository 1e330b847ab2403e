import { appendFileSync } from 'node:fs';
import type { SerializedError } from 'vitest';
import type { Reporter, TestCase, TestModule, Vitest } from 'vitest/node';

/** If this variable is 1, as in `.ci/run`, a skipped test fails the run. */
const FORBID_SKIPS = 'FENCEPOST_FORBID_SKIPS';
/** If this variable names a file, as in `.ci/run`, it gets the wall seconds, CPU seconds and path of each test file. */
const DURATIONS = 'FENCEPOST_DURATIONS';
/** The number of files in the list of the slowest. */
const SLOWEST = 20;

/**
 * Prints `N passed, N failed, N skipped` as the last line of a run, after the slowest files and the failed and skipped
 * tests. A test that the filter of tags leaves out is not counted.
 *
 * It counts failures that the runner's own summary hides: a file that cannot be imported, a killed worker and a
 * rejection after the last test. It writes at process exit, so nothing comes after it.
 */
export default class Tally implements Reporter {
  #passed = 0;
  /** Starts at 1, so that a run that exits before `onTestRunEnd` counts as failed. */
  #failed = 1;
  /** One line for each failure. `.ci/run` repeats them at its end, far below the runner's own report. */
  #failures: string[] = [];
  #skipped: string[] = [];
  #slowest: string[] = [];
  #tagsFilter: readonly string[] = [];

  onInit({ config }: Vitest): void {
    this.#tagsFilter = config.tagsFilter ?? [];
    process.once('exit', (code) => {
      for (const line of [...this.#slowest, ...this.#failures, ...this.#skipped]) process.stdout.write(`${line}\n`);
      const forbidden = this.#skipped.length > 0 && process.env[FORBID_SKIPS] === '1';
      if (forbidden) {
        process.stdout.write(`Nothing may be skipped here (${FORBID_SKIPS}=1): provide what the tests above need.\n`);
        process.exitCode = 1;
      }
      // A run can fail without a failed test, for example in a global setup. That counts as one failure.
      const failed = code === 0 && !forbidden ? this.#failed : Math.max(1, this.#failed);
      process.stdout.write(`${this.#passed} passed, ${failed} failed, ${this.#skipped.length} skipped\n`);
    });
  }

  /** The runner prints errors only at the end, which can be an hour later. */
  onTestCaseResult(test: TestCase): void {
    const result = test.result();
    if (result.state === 'failed')
      process.stdout.write(`error in ${nameOf(test.module, test)}: ${firstLine(result.errors[0])}\n`);
  }

  onTestModuleEnd(module: TestModule): void {
    const record = process.env[DURATIONS];
    const { file, wall, cpu } = secondsOf(module);
    if (record !== undefined) appendFileSync(record, `${wall}\t${cpu}\t${file}\n`);
  }

  onTestRunEnd(modules: readonly TestModule[], errors: readonly SerializedError[]): void {
    this.#passed = 0;
    this.#failed = errors.length;
    this.#failures = errors.map((error) => `failed: outside of a test: ${firstLine(error)}`);
    this.#skipped = [];
    const slowestFirst = modules.map(secondsOf).sort((left, right) => Number(right.wall) - Number(left.wall));
    this.#slowest = slowestFirst.slice(0, SLOWEST).map(({ file, wall }) => `slowest: ${wall.padStart(6)} s ${file}`);
    for (const module of modules) {
      let failures = 0;
      for (const test of module.children.allTests()) {
        const result = test.result();
        if (result.state === 'passed') this.#passed++;
        else if (result.state === 'skipped') {
          if (!this.#tagsFilter.every((filter) => matches(filter, test.tags))) continue;
          this.#skipped.push(`skipped: ${nameOf(module, test)} (${result.note ?? 'no reason given'})`);
        } else {
          failures++;
          this.#failures.push(`failed: ${nameOf(module, test)}: ${firstLine(result.errors?.[0])}`);
        }
      }
      for (const suite of module.children.allSuites()) {
        const [error] = suite.errors();
        if (error === undefined) continue;
        failures++;
        this.#failures.push(`failed: ${module.relativeModuleId} > ${suite.fullName}: ${firstLine(error)}`);
      }
      const fine = module.state() === 'passed' || module.state() === 'skipped';
      if (failures === 0 && !fine) {
        failures = 1;
        this.#failures.push(`failed: ${module.relativeModuleId}: ${firstLine(module.errors()[0])}`);
      }
      this.#failed += failures;
    }
  }
}

/** Evaluates the filters that the scripts use, which have the forms `!TAG` and `TAG || TAG`. */
function matches(filter: string, tags: readonly string[]): boolean {
  if (filter.startsWith('!')) return !tags.includes(filter.slice(1));
  return filter.split(' || ').some((tag) => tags.includes(tag));
}

/** A file's times include its imports and hooks. Its CPU time is `?` if `cpu-time.setup.ts` could not measure it. */
function secondsOf(module: TestModule): { file: string; wall: string; cpu: string } {
  const format = (ms: number | undefined): string => (ms === undefined ? '?' : (ms / 1_000).toFixed(1));
  const { collectDuration, duration } = module.diagnostic();
  return { file: module.relativeModuleId, wall: format(collectDuration + duration), cpu: format(module.meta().cpuMs) };
}

function nameOf(module: TestModule, test: TestCase): string {
  return `${module.relativeModuleId} > ${test.fullName}`;
}

function firstLine(error: SerializedError | undefined): string {
  return error?.message.split('\n')[0] ?? 'no message';
}
