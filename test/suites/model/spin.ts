/** Runs the model checker. Spin turns the model into a C program that visits every state within the bounds. */
import { execFile } from 'node:child_process';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';

const run = promisify(execFile);
const MODEL = resolve(import.meta.dirname, 'lease.pml');

/** Preprocessor definitions for the model: bounds, and the names of mutants. */
export type Defines = Readonly<Record<string, number | true>>;

/** The result of a search. */
export interface Search {
  /** The violated invariant, or undefined if all invariants hold in every state. */
  readonly violated: string | undefined;
  /** The number of distinct states visited. */
  readonly states: number;
  /** The number of steps on the longest path. */
  readonly depth: number;
}

/** Returns the name of a required program that is not installed, or undefined. */
export async function missingTool(): Promise<string | undefined> {
  for (const [tool, version] of [
    ['spin', '-V'],
    ['gcc', '--version'],
  ] as const) {
    try {
      await run(tool, [version]);
    } catch {
      return tool;
    }
  }
  return undefined;
}

/**
 * Searches all states of the model. Throws if the search was not exhaustive, because a skipped state could hide a
 * violation.
 */
export async function search(defines: Defines, optimize: '-O0' | '-O2' = '-O0'): Promise<Search> {
  const directory = await mkdtemp(join(tmpdir(), 'fencepost-model-'));
  try {
    const flags = Object.entries(defines).map(([name, value]) => (value === true ? `-D${name}` : `-D${name}=${value}`));
    await run('spin', [...flags, '-a', MODEL], { cwd: directory });
    // The model has one process, so partial-order reduction is off. States are stored whole, so none can collide.
    await run('gcc', [optimize, '-w', '-DSAFETY', '-DNOREDUCE', '-DMEMLIM=4000', '-o', 'pan', 'pan.c'], {
      cwd: directory,
    });
    // -E accepts end states, which occur when terms or log run out. -n omits unreached code. -m limits the depth.
    const { stdout } = await run('./pan', ['-E', '-n', '-m10000'], { cwd: directory, maxBuffer: 1 << 24 }).catch(
      (error: unknown) => {
        // pan may exit with a nonzero code when an assertion fails.
        if (error instanceof Error && 'stdout' in error && typeof error.stdout === 'string') return error as never;
        throw error;
      },
    );
    return read(stdout);
  } finally {
    await rm(directory, { recursive: true });
  }
}

function read(output: string): Search {
  const violated = /assertion violated (\w+)/.exec(output)?.[1];
  const states = /(\d+) states, stored/.exec(output)?.[1];
  const depth = /depth reached (\d+)/.exec(output)?.[1];
  const errors = /errors: (\d+)/.exec(output)?.[1];
  const partial = /max search depth too small|out of memory|memory limit/.exec(output)?.[0];
  if (states === undefined || depth === undefined || errors === undefined || partial !== undefined) {
    throw new Error(`the search did not finish: ${partial ?? output.slice(-2_000)}`);
  }
  if ((errors === '0') !== (violated === undefined)) {
    throw new Error(`Spin reported an error that is not an assertion: ${output.slice(0, 2_000)}`);
  }
  if (violated === undefined && output.includes('Search not completed')) throw new Error('the search was aborted');
  return { violated, states: Number(states), depth: Number(depth) };
}
