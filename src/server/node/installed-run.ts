import { dirname, join } from 'node:path';
import { NO_RUN, RUNS_FILE, runsIn } from '../config/init-runs.js';
import {
  type FileContents,
  type FileSetting,
  keepPolling,
  type PolledFiles,
  read,
  readNow,
} from '../config/polled-files.js';
import type { Log } from '../log/log.js';

/** The run of `fencepost deploy` that wrote the folder of this node's configuration file. `health` compares the nodes. */
export class InstalledRun implements PolledFiles {
  readonly alarm = undefined;
  id: string;
  readonly #file: FileSetting;

  constructor(configPath: string) {
    this.#file = { name: RUNS_FILE, path: join(dirname(configPath), RUNS_FILE) };
    this.id = latestIn(readNow(this.#file));
  }

  /** Returns a function that stops. */
  watch(log: Log): () => void {
    return keepPolling(this, (error) => {
      log.error(`${RUNS_FILE} could not be checked`, { error: String(error) });
    });
  }

  async poll(): Promise<void> {
    this.id = latestIn(await read(this.#file));
  }
}

function latestIn(contents: FileContents): string {
  const runs = 'bytes' in contents ? runsIn(contents.bytes.toString()) : [];
  return runs.at(-1) ?? NO_RUN;
}
