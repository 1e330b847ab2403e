/** The configuration of the child processes of a chaos run. Each gets it as JSON in its first argument. */

/** For `worker.ts`. */
export interface WorkerConfig {
  readonly name: string;
  readonly seed: number;
  /** The addresses of this worker's proxies, one for each node. */
  readonly endpoints: readonly string[];
  /** The URL of the fenced resource. */
  readonly resource: string;
  /** The path of the worker's event log. */
  readonly eventLog: string;
  /** The root of the package whose client library the worker uses. */
  readonly package: string;
  /** The number of loops that use the client library. `callers` is the number that make plain gRPC calls. */
  readonly holders: number;
  readonly callers: number;
  /** The number of further callers that mix shared and exclusive leases. Only Porcupine checks their calls. */
  readonly sharers: number;
}

/** For `resource.ts`. */
export interface ResourceConfig {
  /** The address to listen on. */
  readonly host: string;
  readonly port: number;
  readonly directory: string;
  readonly eventLog: string;
  /** The root of the package whose guard the resource uses. */
  readonly package: string;
}

/** Clients switch to new domains this often, in milliseconds. That keeps each history short enough to check in full. */
export const EPOCH_MS = 15_000;

/** The prefix of the domains that have shared leases. */
export const SHARED_PREFIX = 'shared/';

/** The number of slots of every semaphore. */
export const POOL_SLOTS = 3;

/** Returns the number of the epoch that contains the time `at`. */
export function epochAt(at: number): number {
  return Math.floor(at / EPOCH_MS);
}

/** Parses the JSON in the first command-line argument. */
export function readChildConfig(): unknown {
  return JSON.parse(process.argv[2] ?? '{}');
}
