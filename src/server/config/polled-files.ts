/**
 * Reads the files that a node reloads while it runs. Reloading polls a file by path and compares its contents, because
 * file-system events miss a swapped symbolic link (Kubernetes) and many changes on mounted volumes.
 */
import { readFileSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { errorMessage } from '../../base/error-message.js';

/** The interval at which the files are polled. A change takes effect after two polls. */
const POLL_MS = 500;

/** A file that a setting names. `name` is the setting and the path, for use in messages. */
export interface FileSetting {
  readonly name: string;
  readonly path: string;
}

/** The result of reading a {@link FileSetting}. */
export type FileContents = { readonly name: string } & ({ readonly bytes: Buffer } | { readonly error: string });

/** Reads a file at startup. */
export function readNow({ name, path }: FileSetting): FileContents {
  try {
    return { name, bytes: readFileSync(path) };
  } catch (error) {
    return { name, error: errorMessage(error) };
  }
}

/** Reads asynchronously, so that a hung volume cannot block the heartbeats of a running node. */
export async function read({ name, path }: FileSetting): Promise<FileContents> {
  try {
    return { name, bytes: await readFile(path) };
  } catch (error) {
    return { name, error: errorMessage(error) };
  }
}

/** Files that a node reloads together. */
export interface PolledFiles {
  /** Defined while the files are invalid. Every principal may see it, so it leaves the details to the log. */
  readonly alarm: string | undefined;
  /** Reads the files, and loads them if they are new and valid. Unless they are `complete`, two polls must agree. */
  poll(complete?: boolean): Promise<void>;
}

/** Polls `files` until the returned function is called. Does not keep the process alive. */
export function keepPolling(files: PolledFiles, failed: (error: unknown) => void): () => void {
  // The timer restarts when a poll ends, so polls neither overlap nor run back to back.
  const timer = setTimeout(() => {
    files
      .poll()
      .finally(() => timer.refresh())
      .catch(failed);
  }, POLL_MS).unref();
  return () => {
    clearTimeout(timer);
  };
}
