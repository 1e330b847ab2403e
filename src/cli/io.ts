import type { BearerOptions } from '../client/rpc/bearer-source.js';
import type { TlsOptions } from '../client/rpc/tls-files.js';
import type { Cluster } from './connection/cluster.js';

/** The exit codes that most commands share. */
export const EXIT = {
  /** Success. */
  ok: 0,
  /** Not granted, or not live. */
  no: 1,
  /** The command line or the configuration is invalid. Nothing was changed. */
  usage: 2,
  /** The cluster was unreachable or returned an error. */
  failed: 3,
} as const;

/** A command's access to the process and the network. Tests substitute their own implementation. */
export interface Io {
  /** Writes `text` and a newline to standard output. */
  out(text: string): void;
  /** Resolves when standard output has drained. Without this backpressure, a slow reader would fill the heap. */
  drained?(): Promise<void>;
  /** Writes `text` and a newline to standard error. */
  err(text: string): void;
  /** Redacts secrets from the command line. `err` applies it automatically; errors on standard output must call it. */
  readonly hideSecrets?: (message: string) => string;
  /** Whether to use colours: standard output is a terminal and NO_COLOR is not set. */
  readonly colour: boolean;
  /** The working directory. Relative paths and database drivers are resolved from it. */
  readonly folder: string;
  readonly environment: Readonly<Record<string, string | undefined>>;
  /** Prints a question, and returns the line that the user types. Undefined if standard input is not a terminal. */
  readonly ask?: ((question: string) => Promise<string>) | undefined;
  /** Opens a connection to the cluster. The caller must close it. `notice` replaces `err` for unreachable endpoints. */
  connect(
    endpoints: readonly string[],
    timeoutMs: number,
    tls?: TlsOptions,
    bearer?: BearerOptions,
    notice?: (text: string) => void,
  ): Cluster | Promise<Cluster>;
}
