/** The child side of a worker process. It receives seeds from the parent, runs them in turn and sends the results. */
import type { RunOptions, RunResult } from '../result.js';

/** Selects the checkers that can fail a run. */
export type CheckerSet = NonNullable<RunOptions['checkers']>;

/** {@link RunOptions} in a form that can be sent between processes. */
export interface WireOptions extends Omit<RunOptions, 'without'> {
  readonly without?: readonly number[];
}

/** The parent's request to run one seed. */
export interface RunRequest {
  readonly seed: number;
  readonly options: WireOptions;
}

/** The child's response: the result of the run, or the error that `runSeed` rejected with. */
export type Reply =
  | { readonly type: 'result'; readonly result: RunResult }
  | { readonly type: 'broken'; readonly error: string };

/** Serves the parent until it disconnects. */
export function serve(runSeed: (seed: number, options: RunOptions) => Promise<RunResult>): void {
  const reply = (value: Reply): void => {
    process.send?.(value);
  };
  process.on('message', (message) => {
    const { seed, options } = message as RunRequest;
    const { without, ...rest } = options;
    runSeed(seed, without === undefined ? rest : { ...rest, without: new Set(without) }).then(
      (result) => {
        reply({ type: 'result', result });
      },
      (error: unknown) => {
        reply({ type: 'broken', error: error instanceof Error ? (error.stack ?? error.message) : String(error) });
      },
    );
  });
}
