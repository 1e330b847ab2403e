/** The parent side of the worker processes. A worker runs seeds of one bundle, with a timeout for each seed. */
import { type ChildProcess, fork } from 'node:child_process';
import type { RunResult } from '../result.js';
import { startHangTimer } from './hang-timer.js';
import type { RunRequest, Reply, WireOptions } from './worker.js';

/** A seed that takes longer than this counts as hung. The limit allows for a heavily loaded machine. */
export const HUNG_MS = 120_000;
/**
 * The heap limit of a worker, which ends a run that grows without bound. Do not lower it: with a smaller heap, V8 calls
 * its built-in functions in a slower way.
 */
const HEAP_MB = 2_048;
/** The number of characters to report from the end of a dead worker's stderr. */
const STDERR_TAIL_CHARS = 4_000;

/** One worker process. It starts on first use, and again after it has died. */
export class Worker {
  readonly #module: string;
  #child: ChildProcess | undefined;

  /** `module` is a bundle whose entry calls `serve`. */
  constructor(module: string) {
    this.#module = module;
  }

  /** Runs one seed. Never rejects: a run that hangs, throws or kills the process is returned as a failed run. */
  run(seed: number, options: WireOptions = {}, hungMs = HUNG_MS): Promise<RunResult> {
    const child = (this.#child ??= fork(this.#module, {
      // Runs allocate many short-lived objects. Every core has a worker, so none is free for parallel garbage
      // collection. A semi-space of 16 or 64 MB is slower than one of 32 MB. A run spreads its time over many
      // functions, so compiling each at its first call pays off.
      execArgv: [
        '--enable-source-maps',
        `--max-old-space-size=${HEAP_MB}`,
        '--min-semi-space-size=32',
        '--max-semi-space-size=32',
        '--no-allocation-site-pretenuring',
        '--single-threaded-gc',
        '--always-sparkplug',
        // The first use of each rare path recompiles its callers. These flags keep that cheap.
        '--no-concurrent-recompilation',
        '--no-turbo-loop-peeling',
        '--max-inlined-bytecode-size-cumulative=400',
        // A full collection discards the machine code of every closure without a live instance, so keep them rare.
        '--initial-old-space-size=512',
        '--heap-growing-percent=500',
        '--no-memory-reducer',
        '--no-flush-bytecode',
      ],
      stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
    }));
    return new Promise((resolve) => {
      let stderrTail = '';
      const listen = (data: Buffer): void => {
        stderrTail = (stderrTail + data.toString()).slice(-STDERR_TAIL_CHARS);
      };
      const end = (result: RunResult): void => {
        cancelTimer();
        child.off('message', onMessage);
        child.off('exit', died);
        child.stderr?.off('data', listen);
        resolve(result);
      };
      const onMessage = (message: unknown): void => {
        const reply = message as Reply;
        end(reply.type === 'result' ? reply.result : brokenRun(seed, 'BROKEN', reply.error));
      };
      const died = (code: number | null, signal: string | null): void => {
        this.#child = undefined;
        end(brokenRun(seed, 'DIED', `the process ended with ${code ?? signal ?? 'no exit code'}\n${stderrTail}`));
      };
      const cancelTimer = startHangTimer(child.pid, hungMs, () => {
        this.close();
        end(brokenRun(seed, 'HUNG', `no result within ${hungMs / 1_000} s`));
      });
      child.on('message', onMessage);
      child.on('exit', died);
      child.stderr?.on('data', listen);
      child.send({ seed, options } satisfies RunRequest);
    });
  }

  /** Kills the process. */
  close(): void {
    this.#child?.kill('SIGKILL');
    this.#child = undefined;
  }
}

/** Builds the result for a run that did not return one. */
function brokenRun(seed: number, code: string, text: string): RunResult {
  return {
    seed,
    failure: { code, text, by: 'check', at: 0 },
    digest: '',
    events: 0,
    grants: 0,
    counts: {},
    trace: [],
    faults: [],
  };
}

/**
 * Calls `work` for each item, with up to `jobs` calls in flight. Takes no further items once `work` returns false.
 * Rejects with the first error of `work`.
 */
export async function inParallel<T>(
  items: Iterable<T>,
  jobs: number,
  work: (item: T, job: number) => Promise<boolean>,
): Promise<void> {
  const source = items[Symbol.iterator]();
  let keepGoing = true;
  const one = async (job: number): Promise<void> => {
    while (keepGoing) {
      const next = source.next();
      if (next.done === true) return;
      if (!(await work(next.value, job))) keepGoing = false;
    }
  };
  await Promise.all(Array.from({ length: jobs }, (_, job) => one(job)));
}

/** Yields `count` consecutive integers, starting at `from`. */
export function* numbers(from: number, count: number): Iterable<number> {
  for (let i = 0; i < count; i++) yield from + i;
}
