/**
 * Reads the files that a node reloads while it runs. Reloading polls a file by path and compares its contents, because
 * file-system events miss a swapped symbolic link (Kubernetes) and many changes on mounted volumes.
 */
import { readFileSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { errorMessage } from '../base/error-message.js';

/** The interval at which the files are polled. A change takes effect after two polls. */
const POLL_MS = 500;

/** A file that a setting names. `name` is the setting and the path, for use in messages. */
export interface FileSetting {
  readonly name: string;
  readonly path: string;
}

/** The result of reading a {@link FileSetting}. */
export type FileContents = { readonly name: string } & ({ readonly text: string } | { readonly error: string });

/** Reads a file at startup. */
export function readNow({ name, path }: FileSetting): FileContents {
  try {
    return { name, text: readFileSync(path, 'utf8') };
  } catch (error) {
    return { name, error: errorMessage(error) };
  }
}

/** Reads asynchronously, so that a hung volume cannot block the heartbeats of a running node. */
export async function read({ name, path }: FileSetting): Promise<FileContents> {
  try {
    return { name, text: await readFile(path, 'utf8') };
  } catch (error) {
    return { name, error: errorMessage(error) };
  }
}

/** Polls `files` until the returned function is called. Does not keep the process alive. */
export function keepPolling(files: { poll(): Promise<void> }, failed: (error: unknown) => void): () => void {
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
